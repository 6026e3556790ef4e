//! Opens the clients with which a run calls a database through an adapter. An adapter is a file or a program, supplied by the
//! user, that knows how to call the database.

use std::{
    any::Any,
    collections::BTreeMap,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use control::{Node, System};
use futures::future::BoxFuture;
use history::{Codec, Key, Outcome, RegisterCall, RegisterReturn, ops::Anything};
use kit::{Client, Lacks, Service, Target, WorkloadClient};
use workloads::{Workload, own::Own};

use crate::{
    AdapterFile, Address, Means,
    call::{Asked, Call, Reading},
    garbage::Unreadable,
    http::{Herald, HttpClient},
    json_workload::JsonWorkload,
    stdio::{Opening, READY, StdioClient},
};

/// A factory for the clients of an adapter.
#[derive(Debug, Clone)]
pub struct AdapterTarget {
    file: Arc<AdapterFile>,
    addresses: Arc<BTreeMap<String, Address>>,
    /// The time limit of a call. If the adapter is a program, the program is told this limit, too.
    deadline: Duration,
    /// The directory for the error output of programs, with a file for each node.
    complaints: Complaints,
    /// The number that is added to every key, so that several runs use different keys. An adapter program gets the keys unchanged
    /// if it uses `space` (the next field) to keep runs apart.
    first_key: i64,
    /// The name that separates this run's data from the data of other runs.
    space: Arc<str>,
    /// The workloads that run beside the first one. Each has its own space and keys.
    beside: Arc<[&'static str]>,
    /// The server to which the addresses lead, if they are those of a relay.
    behind: Option<Address>,
}

/// The distance between the first keys of two workloads.
const KEYS_APART: i64 = 1 << 24;

/// The directory for the error output of programs. It may be set after the target is created, but must be set before any client
/// opens.
#[derive(Debug, Clone, Default)]
pub struct Complaints(Arc<OnceLock<PathBuf>>);

impl Complaints {
    /// Sets the directory. Does nothing if the directory is already set.
    pub fn keep_in(&self, directory: PathBuf) {
        let _ = self.0.set(directory);
    }
}

impl AdapterFile {
    /// Returns whether each client is a process of its own.
    pub fn has_programs(&self) -> bool {
        matches!(self.means, Means::Stdio(_)) && self.client().is_none() && !self.is_exclusive()
    }
}

impl AdapterTarget {
    /// Creates a target for nodes that serve at these addresses.
    pub fn new(
        file: Arc<AdapterFile>,
        addresses: impl IntoIterator<Item = (String, Address)>,
        deadline: Duration,
    ) -> Self {
        Self {
            file,
            addresses: Arc::new(addresses.into_iter().collect()),
            deadline,
            complaints: Complaints::default(),
            first_key: 0,
            space: unused_space().into(),
            beside: Arc::default(),
            behind: None,
        }
    }

    /// Returns the same target, but with keys that begin at this number instead of 0. This is for a server that may have
    /// other data, so the [`service`](Self::service) then lacks the workloads whose requests could reach that.
    pub fn keys_from(self, first_key: i64) -> Self {
        Self { first_key, ..self }
    }

    /// Returns the same target, but with this name to separate its data from the data of other runs. The name must begin with a
    /// letter and contain only letters and digits.
    pub fn in_space(self, name: &str) -> Self {
        Self {
            space: name.into(),
            ..self
        }
    }

    /// Returns the same target, but these workloads each get their own space and keys.
    pub fn beside(self, workloads: &[&'static str]) -> Self {
        Self {
            beside: workloads.into(),
            ..self
        }
    }

    /// Returns the same target, whose address is that of a relay to this server.
    pub(crate) fn relaying_to(self, server: &Address) -> Self {
        Self {
            behind: Some(server.clone()),
            ..self
        }
    }

    /// Returns the target with the space and the keys of a workload.
    fn of(&self, workload: &str) -> Self {
        let mut own = self.clone();
        if let Some((_, number)) = self.beside.iter().zip(1..).find(|it| *it.0 == workload) {
            own.space = format!("{}w{number}", self.space).into();
            own.first_key += number * KEYS_APART;
        }
        own
    }

    /// Returns the workloads that may use each other's data, because their requests have neither a space nor keys of their own.
    fn rivals(&self) -> Vec<&'static str> {
        // A program that has more than one workload also has spaces.
        let Means::Http { ops, .. } = &self.file.means else {
            return Vec::new();
        };
        let mut all = ops.workloads();
        all.retain(|it| !(ops.has_space(it) || ops.has_keys(it) && self.beside.contains(it)));
        all
    }

    /// Returns the same target, set up to keep the error output of programs in this directory.
    pub fn complaining_into(self, directory: PathBuf) -> Self {
        self.complaints.keep_in(directory);
        self
    }

    /// Returns a handle through which the directory for the error output of programs can be set later.
    pub fn complaints(&self) -> Complaints {
        self.complaints.clone()
    }

    /// Returns the name that separates this run's data from the data of other runs.
    pub fn space(&self) -> &str {
        &self.space
    }

    /// Opens a client for registers.
    pub(crate) async fn open(&self, node: &Node) -> Result<AdapterClient, String> {
        self.open_for(node, workloads::Registers::NAME).await
    }

    /// Opens a client for the workload with this name.
    pub async fn open_for(&self, node: &Node, workload: &str) -> Result<AdapterClient, String> {
        let address = self.addresses.get(&node.name).ok_or("no such node")?;
        let asks = match &self.file.means {
            Means::Http {
                ops,
                outcomes,
                timeout,
            } => {
                let outcomes = Arc::clone(outcomes);
                let what = (&**ops, workload);
                let dialer = self.file.transport.dialer.clone();
                let way = match self.behind.as_ref().filter(|_| dialer.is_encrypted()) {
                    Some(server) => (server, dialer.through(&address.host, address.port)),
                    None => (address, dialer),
                };
                let limits = (*timeout, self.deadline);
                let client = HttpClient::connect(way, what, &self.space, outcomes, limits).await?;
                Asks::Http(Box::new(client.keys_from(self.first_key)))
            }
            Means::Stdio(_) => Asks::Stdio(Box::new(self.program(node, Some(workload)).await?)),
        };
        Ok(AdapterClient {
            asks,
            first_key: self.first_key,
        })
    }

    /// Starts the program named in the adapter file.
    async fn program(&self, node: &Node, workload: Option<&str>) -> Result<StdioClient, String> {
        let Means::Stdio(words) = &self.file.means else {
            return Err("the adapter is not a program".to_owned());
        };
        // The workloads must be known before a node runs.
        let is_here = !self.file.is_on_node || workload.is_none();
        let (mut words, mut scratch) = (words.0.clone(), None);
        if is_here && self.file.is_library() {
            let data = match workload {
                Some(_) => std::env::temp_dir().join(format!("schism-{}", self.space)),
                None => scratch
                    .insert(tempfile::tempdir().map_err(|e| e.to_string())?)
                    .path()
                    .to_owned(),
            };
            std::fs::create_dir_all(&data).map_err(|e| format!("{}: {e}", data.display()))?;
            words
                .iter_mut()
                .for_each(|it| *it = it.replace(crate::library::DATA, &data.to_string_lossy()));
        }
        let opening = Opening {
            words: &words,
            is_library: self.file.is_library(),
            is_exclusive: self.file.is_exclusive(),
            directory: is_here.then_some(&self.file.dir),
            node: &node.name,
            address: self.addresses.get(&node.name).ok_or("no such node")?,
            nodes: &self.addresses,
            workload,
            space: &self.space,
            declared: self.file.declared(),
            options: &self.file.shared["options"],
            deadline: self.deadline,
            complaints: match workload {
                Some(_) => self.complaints.0.get().map(PathBuf::as_path),
                None => None,
            },
        };
        StdioClient::open(opening).await
    }

    /// Returns the names of the workloads that the adapter serves. If the adapter is a program, starts it to ask for the names.
    /// Returns `Err` if the program does not answer.
    pub async fn workloads(&self) -> Result<Vec<&'static str>, String> {
        if let Means::Http { ops, .. } = &self.file.means {
            return Ok(ops.workloads());
        }
        let (name, at) = self.addresses.first_key_value().ok_or("no such node")?;
        let program = self.program(&Node::new(name, &at.host), None).await?;
        let served = program.workloads();
        let known = self.file.known_workloads().map(|w| w.name);
        Ok(known.filter(|name| served.contains(name)).collect())
    }

    /// Creates a service from this system and the workloads that the adapter serves.
    pub fn service(self, system: Arc<dyn System>) -> Service {
        // An adapter program may be unable to answer until its node is running. If there is no answer, offer all workloads. Each
        // client checks its workload when it opens.
        let served = kit::block_on(self.workloads());
        let is_served = |name| {
            served
                .as_ref()
                .map_or(true, |served| served.contains(&name))
        };
        let mut service = Service::of(system)
            // The adapter may be a program, which needs time to start.
            .connecting_within(READY);
        if !self.file.is_exclusive() {
            service = service.keeping_apart(&[&self.rivals()]);
        }
        macro_rules! serve {
            ($($workload:ident),*) => {$(
                if is_served(workloads::$workload::NAME) {
                    service = self.serves::<workloads::$workload>(service, workloads::$workload::NAME);
                }
            )*};
        }
        workloads::every_workload!(serve);
        for JsonWorkload { name, .. } in self.file.declared() {
            service = match is_served(name) {
                true => self.serves::<Own>(service, name),
                false => service.withholding(name, format!(
                    "{}: its program does not list the workload {name}; it must answer `hello` with {{\"ready\":{{\"v\":2,\"ops\":[\"{name}\"]}}}}",
                    self.file.name
                )),
            };
        }
        service
    }

    fn serves<W: Workload>(&self, service: Service, name: &'static str) -> Service {
        if let Some(why) = self.file.refusal(name, self.first_key != 0) {
            return service.withholding(name, why);
        }
        let target = self.of(name);
        let service = service.serves_as::<W, _, _>(name, move |node: Node| {
            let target = target.clone();
            async move { target.open_for(&node, name).await }
        });
        match self.file.promises.get(name) {
            Some(promise) => service.promising::<W>(promise),
            None => service,
        }
    }
}

/// Opens clients for registers.
impl Target<history::Register> for AdapterTarget {
    type Client = AdapterClient;
    async fn connect(&self, node: &Node) -> Result<AdapterClient, String> {
        self.open(node).await
    }
}

/// Creates a random name that no other run has.
fn unused_space() -> String {
    format!("s{}", &control::token()[20..])
}

/// A client of one node.
#[derive(Debug)]
pub struct AdapterClient {
    asks: Asks,
    first_key: i64,
}

#[derive(Debug)]
enum Asks {
    Http(Box<HttpClient>),
    Stdio(Box<StdioClient>),
}

impl AdapterClient {
    /// Makes a call on a register, and returns the result in full detail. Waits until the call ends, without a time limit.
    pub(crate) async fn ask(&mut self, call: &RegisterCall) -> Asked<RegisterReturn> {
        self.call::<history::Register>(call).await
    }

    /// Makes a call of any type, and returns the result in full detail. Waits until the call ends, without a time limit.
    pub(crate) async fn call<O: Codec>(&mut self, call: &O::Call) -> Asked<O::Return> {
        let mut said = Call::of::<O>(call);
        let (asked, reading, unreadable) = match &mut self.asks {
            Asks::Http(client) => {
                shift(&mut said, self.first_key);
                (
                    client.ask(&said).await,
                    Reading::Lenient,
                    client.unreadable(said.f),
                )
            }
            Asks::Stdio(client) => {
                if !client.has_spaces() {
                    shift(&mut said, self.first_key);
                }
                (client.ask(&said).await, Reading::Strict, Unreadable::Auto)
            }
        };
        asked.to::<O>(call, reading, unreadable)
    }

    /// Returns whether the adapter supports calls with this name.
    pub(crate) fn offers(&self, f: &str) -> bool {
        match &self.asks {
            Asks::Http(client) => client.offers(f),
            Asks::Stdio(client) => client.offers(f),
        }
    }

    /// Has `herald` hear the name of each request of a transaction, just before it is sent.
    pub(crate) fn announce_to(&mut self, herald: impl Fn(&str) + Send + Sync + 'static) {
        if let Asks::Http(client) = &mut self.asks {
            client.herald = Some(Herald(Box::new(herald)));
        }
    }

    /// Returns the adapter's program, if it has one.
    pub(crate) fn program(&mut self) -> Option<&mut StdioClient> {
        match &mut self.asks {
            Asks::Http(_) => None,
            Asks::Stdio(client) => Some(client),
        }
    }
}

fn shift(call: &mut Call, by: i64) {
    if let Some(Key::Int(n)) = &mut call.key {
        *n += by;
    }
}

impl<O: Codec> Client<O> for AdapterClient {
    async fn invoke(&mut self, call: &O::Call) -> Outcome<O::Return> {
        self.call::<O>(call).await.outcome
    }

    fn choose<'a>(
        &'a mut self,
        call: &'a O::Call,
    ) -> Option<BoxFuture<'a, Result<O::Call, String>>> {
        let program = self.program().filter(|_| O::name(call) == Anything::NEXT)?;
        Some(Box::pin(async move {
            let chosen: Box<dyn Any> = Box::new(program.choose(&Call::of::<O>(call)).await?);
            let chosen = chosen.downcast();
            Ok(*chosen.expect("only a declared workload asks for the next call"))
        }))
    }
}

impl<W: Workload> WorkloadClient<W> for AdapterClient {
    async fn prepare(&mut self, settings: &W::Settings) -> Result<Lacks, String> {
        let settings = serde_json::to_value(settings).map_err(|e| e.to_string())?;
        match &mut self.asks {
            Asks::Http(client) => {
                client.prepare(&settings).await?;
                let missing = W::FUNCTIONS.iter().filter(|f| !client.offers(f));
                let lacks = Lacks::these(missing.copied());
                Ok(match client.has_one_object {
                    true => lacks.and(
                        "keys",
                        "a request has no {key}, so there is a single object",
                    ),
                    false => lacks,
                })
            }
            Asks::Stdio(client) => Ok(Lacks::these(client.prepare(settings).await?)),
        }
    }
}
