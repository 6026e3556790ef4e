//! A database system that schism can test, together with the clients for each supported workload.

use std::{any::Any, collections::BTreeMap, fmt, sync::Arc, time::Duration};

use checkers::Cause;
use control::{Node, System};
use runner::{BoxFuture, Clients};
use workloads::{Lacks, Workload};

use crate::{Caveat, FailurePolicy, Login, Unknown, WorkloadClient};

/// A system with its clients.
///
/// ```ignore
/// Service::new(Postgres::on(nodes))
///     .serves_with::<ListAppend>(&connector)
///     .promising::<ListAppend>("snapshot-isolation")
///     .serves_with::<Banks>(&connector)
/// ```
pub struct Service {
    system: Arc<dyn System>,
    entries: BTreeMap<&'static str, WorkloadEntry>,
    caveats: Vec<Caveat>,
    /// The texts of `caveats`.
    caveat_texts: Vec<String>,
    connects_within: Option<Duration>,
    failings: FailurePolicy,
    warnings: Vec<Cause>,
    /// The sets of workloads that use the same data. `None` if any two may.
    rivals: Option<Vec<Vec<&'static str>>>,
    exported: BTreeMap<&'static str, Option<String>>,
    /// The workloads that must not run here although the system has clients for them, each with the reason.
    withheld: BTreeMap<&'static str, String>,
    survey: Option<Box<Survey>>,
}

type Survey =
    dyn Fn(&'static str, Node) -> BoxFuture<'static, Result<Unknown, String>> + Send + Sync;

/// Opens the clients of a system that serves several workloads with one type of client. See [`Service::serves_with`].
pub trait Connector: Clone + Send + Sync + 'static {
    /// The client: usually [`AsClient`](crate::AsClient) around a type that implements the client trait of each workload.
    type Client;

    /// Opens a client for one node. `workload` is the name of the workload, with which a client keeps the data of different
    /// workloads apart. An error means that no operation was sent.
    fn connect(
        self,
        workload: &'static str,
        node: Node,
    ) -> impl Future<Output = Result<Self::Client, String>> + Send;
}

/// The clients for one workload, with the workload's type erased.
struct WorkloadEntry {
    promise: Option<&'static str>,
    /// A [`ClientFactory`] of the workload.
    factory: Box<dyn Any + Send + Sync>,
}

type Prepare<W> = dyn Fn(Node, <W as Workload>::Settings) -> BoxFuture<'static, Result<Lacks, String>>
    + Send
    + Sync;

type CatchUp<W> = dyn Fn(Node, <W as Workload>::Settings) -> BoxFuture<'static, ()> + Send + Sync;

/// The longest wait, before the first call, for replicas to catch up. If a node still lacks data after that, the run starts
/// anyway, and the checkers judge the results.
const CATCHING_UP: Duration = Duration::from_secs(10);

/// The clients for one workload, and the function that prepares the system for them.
pub struct ClientFactory<W: Workload> {
    /// The factory that opens the clients.
    pub clients: Clients<W::Op>,
    prepare: Arc<Prepare<W>>,
    catch_up: Arc<CatchUp<W>>,
}

impl<W: Workload> Clone for ClientFactory<W> {
    fn clone(&self) -> Self {
        Self {
            clients: self.clients.clone(),
            prepare: Arc::clone(&self.prepare),
            catch_up: Arc::clone(&self.catch_up),
        }
    }
}

impl<W: Workload> ClientFactory<W> {
    /// Prepares the system for the workload through this node; see [`WorkloadClient::prepare`].
    pub async fn prepare(&self, node: &Node, settings: &W::Settings) -> Result<Lacks, String> {
        (self.prepare)(node.clone(), settings.clone()).await
    }

    /// Waits until the prepared data has reached these nodes, but at most for `CATCHING_UP`; see [`WorkloadClient::lags`]. Returns
    /// immediately unless `WorkloadClient::AWAITS_REPLICAS` is true for the workload.
    pub async fn await_replicas(&self, nodes: &[Node], settings: &W::Settings) {
        let each = nodes
            .iter()
            .map(|node| (self.catch_up)(node.clone(), settings.clone()));
        let _ = tokio::time::timeout(CATCHING_UP, futures::future::join_all(each)).await;
    }
}

impl Service {
    /// Returns a service that serves no workload yet.
    pub fn new(system: impl System + 'static) -> Self {
        Self::of(Arc::new(system))
    }

    /// Returns a service that serves no workload yet, for a system that is already in an `Arc`.
    pub fn of(system: Arc<dyn System>) -> Self {
        Self {
            system,
            entries: BTreeMap::new(),
            caveats: Vec::new(),
            caveat_texts: Vec::new(),
            connects_within: None,
            failings: FailurePolicy::default(),
            warnings: Vec::new(),
            rivals: None,
            exported: BTreeMap::new(),
            withheld: BTreeMap::new(),
            survey: None,
        }
    }

    /// Adds support for a workload whose clients `connector` opens.
    #[must_use]
    pub fn serves_with<W: Workload>(
        self,
        connector: &impl Connector<Client: WorkloadClient<W>>,
    ) -> Self {
        let connector = connector.clone();
        self.serves::<W, _, _>(move |node| connector.clone().connect(W::NAME, node))
    }

    /// Adds support for a workload. `connect` opens a client for one node. An error from `connect` means that no operation was
    /// sent.
    #[must_use]
    pub fn serves<W, C, F>(
        self,
        connect: impl Fn(Node) -> F + Clone + Send + Sync + 'static,
    ) -> Self
    where
        W: Workload,
        C: WorkloadClient<W>,
        F: Future<Output = Result<C, String>> + Send + 'static,
    {
        self.serves_as::<W, C, F>(W::NAME, connect)
    }

    /// Does the same for a workload that has its name from the user.
    #[must_use]
    pub fn serves_as<W, C, F>(
        mut self,
        name: &'static str,
        connect: impl Fn(Node) -> F + Clone + Send + Sync + 'static,
    ) -> Self
    where
        W: Workload,
        C: WorkloadClient<W>,
        F: Future<Output = Result<C, String>> + Send + 'static,
    {
        let clients = Clients::new(connect.clone());
        let open = connect.clone();
        let catch_up: Arc<CatchUp<W>> = Arc::new(move |node, settings| {
            if !C::AWAITS_REPLICAS {
                return Box::pin(async {});
            }
            let client = open(node);
            Box::pin(async move {
                let Ok(mut client) = client.await else { return };
                while client.lags(&settings).await {
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            })
        });
        let prepare: Arc<Prepare<W>> = Arc::new(move |node, settings| {
            let client = connect(node);
            Box::pin(async move { client.await?.prepare(&settings).await })
        });
        let entry = WorkloadEntry {
            promise: None,
            factory: Box::new(ClientFactory::<W> {
                clients,
                prepare,
                catch_up,
            }),
        };
        self.entries.insert(name, entry);
        self
    }

    /// Sets the property that the system, as currently configured, promises for a workload. `promise` must be in the workload's
    /// [`expects`](Workload::expects) list. The default is the first entry of that list.
    ///
    /// # Panics
    /// If the service does not serve the workload, or if `promise` is not in that list.
    #[must_use]
    pub fn promising<W: Workload>(mut self, promise: &str) -> Self {
        let known = W::expects().into_iter().find(|known| *known == promise);
        let entry = self.entries.get_mut(W::NAME);
        let entry = entry.expect("`serves` must be called before `promising`");
        entry.promise = Some(known.expect("the promise must be in `W::expects()`"));
        self
    }

    /// Says why a workload is not served here, although it would be elsewhere.
    #[must_use]
    pub fn withholding(mut self, workload: &'static str, why: String) -> Self {
        self.withheld.insert(workload, why);
        self
    }

    /// Returns the reasons that [`withholding`](Self::withholding) has given, by workload.
    pub fn withheld(&self) -> &BTreeMap<&'static str, String> {
        &self.withheld
    }

    /// Has `ask` find out which commands for a workload the server of a node does not know. It is for servers that may be clones.
    #[must_use]
    pub fn surveying<F>(
        mut self,
        ask: impl Fn(&'static str, Node) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<Unknown, String>> + Send + 'static,
    {
        self.survey = Some(Box::new(move |workload, node| {
            Box::pin(ask(workload, node))
        }));
        self
    }

    /// Asks a node what [`surveying`](Self::surveying) says.
    pub async fn survey(&self, workload: &'static str, node: &Node) -> Result<Unknown, String> {
        match &self.survey {
            Some(ask) => ask(workload, node.clone()).await,
            None => Ok(Unknown::default()),
        }
    }

    /// Says that each workload has its own data, so that several can run at once. The workloads in one set of `rivals` are the
    /// exception: they use the same data.
    #[must_use]
    pub fn keeping_apart(mut self, rivals: &[&[&'static str]]) -> Self {
        self.rivals = Some(rivals.iter().map(|it| it.to_vec()).collect());
        self
    }

    /// Returns whether two workloads can run at once; see [`keeping_apart`](Self::keeping_apart).
    pub fn keeps_apart(&self, one: &str, other: &str) -> bool {
        let has_both = |set: &Vec<&str>| set.contains(&one) && set.contains(&other);
        (self.rivals.as_ref()).is_some_and(|all| !all.iter().any(has_both))
    }

    /// Adds documented behaviour that can explain findings. A report shows it only beside the findings that meet its conditions.
    #[must_use]
    pub fn explaining(mut self, caveat: Caveat) -> Self {
        self.caveat_texts.push(caveat.text.clone());
        self.caveats.push(caveat);
        self
    }

    /// Says why the settings of the running servers could not be read, if there is a reason. Promises and caveats are then a guess.
    #[must_use]
    pub fn unaware(mut self, why: Option<String>) -> Self {
        self.warnings.extend(why.map(|why| Cause {
            code: "settings-unread".to_owned(),
            text: format!("the servers' settings could not be read, so the consistency model and the documented behaviour may not fit them: {why}"),
            remedy: "let this user read the settings, or compare a finding with them yourself".to_owned(), }));
        self
    }

    /// Adds what the reader of each report should know, although it changes no verdict.
    pub fn warn(&mut self, what: Cause) {
        self.warnings.push(what);
    }

    /// Returns what [`warn`](Self::warn) has added.
    pub fn warnings(&self) -> &[Cause] {
        &self.warnings
    }

    /// Removes all caveats.
    #[must_use]
    pub fn unexplained(mut self) -> Self {
        (self.caveats, self.caveat_texts) = Default::default();
        self
    }

    /// Takes the promises, caveats and warnings of a service that was made later for the same servers.
    pub fn learn(&mut self, later: Self) {
        for (workload, entry) in &mut self.entries {
            entry.promise = later.promise(workload);
        }
        (self.caveats, self.caveat_texts, self.warnings) =
            (later.caveats, later.caveat_texts, later.warnings);
    }

    /// Gives clients this much time to connect. This is for clients that do more than open a connection before they are ready.
    #[must_use]
    pub fn connecting_within(mut self, time: Duration) -> Self {
        self.connects_within = Some(time);
        self
    }

    /// Sets environment variables for a user's own program (the workload `command`), such as those that the system's tools read.
    /// `None` removes a variable that would mislead them. If a variable is named twice, the first value stays.
    #[must_use]
    pub fn exporting(
        mut self,
        variables: impl IntoIterator<Item = (&'static str, Option<String>)>,
    ) -> Self {
        for (name, value) in variables {
            self.exported.entry(name).or_insert(value);
        }
        self
    }

    /// [Exports](Self::exporting) what this login has as `DB_USER` and `DB_PASSWORD`.
    #[must_use]
    pub fn exporting_login(self, login: &Login) -> Self {
        let password = login.password.as_ref().map(|it| it.reveal().to_owned());
        let both = [("DB_USER", login.user.clone()), ("DB_PASSWORD", password)];
        self.exporting(both.into_iter().filter(|it| it.1.is_some()))
    }

    /// Returns the variables that [`exporting`](Self::exporting) has set. They may have secrets.
    pub fn exported(&self) -> &BTreeMap<&'static str, Option<String>> {
        &self.exported
    }

    /// Replaces the system, for example with a wrapper that adds behaviour to it.
    #[must_use]
    pub fn on(mut self, system: Arc<dyn System>) -> Self {
        self.system = system;
        self
    }

    /// Sets what [`Product::failings`](crate::Product::failings) has said. Schism calls this function.
    #[must_use]
    pub fn failing(mut self, failings: FailurePolicy) -> Self {
        self.failings = failings;
        self
    }

    /// Returns how the nodes may fail, according to the product and to the system.
    pub fn failings(&self) -> FailurePolicy {
        let mut all = self.failings.clone();
        all.recovers_within = all.recovers_within.max(self.system.recovers_within());
        all.excusing(self.system.excuses())
            .suspecting(self.system.leads())
    }

    /// Returns the system.
    pub fn system(&self) -> &Arc<dyn System> {
        &self.system
    }

    /// Returns the names of the workloads that the system serves, in alphabetical order.
    pub fn workloads(&self) -> Vec<&'static str> {
        self.entries.keys().copied().collect()
    }

    /// Returns the clients for a workload; `None` if the system does not serve it.
    pub fn client_factory<W: Workload>(&self) -> Option<&ClientFactory<W>> {
        self.client_factory_as(W::NAME)
    }

    /// Does the same for a workload that has its name from the user.
    pub fn client_factory_as<W: Workload>(&self, name: &str) -> Option<&ClientFactory<W>> {
        self.entries.get(name)?.factory.downcast_ref()
    }

    /// Returns the promise for the workload with this name, if one was set.
    pub fn promise(&self, workload: &str) -> Option<&'static str> {
        self.entries.get(workload)?.promise
    }

    /// Returns the information that the reader of a report must know before blaming the system for an error.
    pub fn caveats(&self) -> &[String] {
        &self.caveat_texts
    }

    /// Returns the caveats with their conditions.
    pub fn explanations(&self) -> &[Caveat] {
        &self.caveats
    }

    /// Returns the time limit for a client to connect, if `connecting_within` has set one.
    pub fn connects_within(&self) -> Option<Duration> {
        self.connects_within
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let serves = self.workloads();
        write!(f, "{} ({})", self.system.name(), serves.join(", "))
    }
}
