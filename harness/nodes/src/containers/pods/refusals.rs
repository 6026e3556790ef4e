//! Checks which of the requested faults a Kubernetes cluster and its pods allow. A fault that is not allowed is refused before
//! anything in the cluster is changed.

use control::Objection;
use exit::Failure;
use nemesis::{FaultSpec, Faults, Kind, Refusal};
use reports::escape::inert;

use super::{
    kubectl::{Kubectl, told},
    listing::{Part, Pod},
};
use crate::containers::irreversible::ENDING;

/// The container that has the tools for injecting faults into a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Tools {
    /// The container of the system itself.
    Own,
    /// A container that schism adds to the pod.
    Added {
        image: String,
        /// Whether the container needs settings of its own to run as root. Only root gets the right to change the packet filter.
        as_root: bool,
    },
}

/// The pods, and what the user wants to do with them.
pub(super) struct Wish<'a> {
    pub(super) kubectl: &'a Kubectl,
    pub(super) pods: &'a [Pod],
    /// The container of the system under test.
    pub(super) part: &'a Part,
    /// The image with tools for faults, if the user has named one.
    pub(super) image: Option<&'a str>,
    pub(super) faults: &'a Faults,
}

/// The reason why a fault is refused, and advice for the user.
type Reason = (String, String);

/// The faults that send signals from inside a pod.
const SIGNALLING: [Kind; 3] = [Kind::Pause, Kind::Kill, Kind::CrashLoop];
/// The faults that need tools in the pod.
const WITH_TOOLS: [Kind; 4] = [Kind::Partition, Kind::Pause, Kind::Kill, Kind::CrashLoop];

/// Returns the faults that the specification of a pod rules out. `part` is the container of the system under test.
pub(super) fn objections(pod: &Pod, part: &Part) -> Vec<Objection> {
    let (name, mut all) = (pod.name(), Vec::new());
    let mut object = |kinds: [Kind; 3], why: String, instead: &str| {
        all.push(Objection {
            faults: kinds.map(Kind::word).into(),
            why,
            instead: instead.to_owned(),
        });
    };
    if !pod.comes_back() {
        let why = format!("nothing recreates the pod {name} when it is deleted");
        object(ENDING, why, "manage the pods with a StatefulSet");
    }
    let claim = "give it a persistentVolumeClaim, or use partition";
    if !pod.keeps_data(part) {
        let why = format!(
            "the container {} of {name} writes to no volume that outlives the pod, so the pod would lose its data, and \
             the run would wrongly blame the system for the loss",
            part.name,
        );
        object(ENDING, why, claim);
    } else if let Some(path) = pod.fleeting_data() {
        let why = format!(
            "the pod {name} would lose the files in {}, whose volume ends with it",
            inert(path, 200)
        );
        object(ENDING, why, claim);
    }
    if !pod.shares_processes() {
        let why = format!(
            "the first process of a container can be neither paused nor killed from inside the pod {name}"
        );
        let instead =
            "set `shareProcessNamespace: true` in the pod template, or use partition and terminate";
        object(SIGNALLING, why, instead);
    }
    all
}

impl Wish<'_> {
    /// Returns whether the faults include one of these kinds.
    fn has(&self, kinds: &[Kind]) -> bool {
        let mut tracks = self.faults.0.iter();
        tracks.any(|track| kinds.contains(&track.fault.kind()))
    }

    /// Checks all faults. If any of them needs tools in the pod, returns the container that has these tools. If some faults are
    /// impossible, returns an error that names them all.
    pub(super) fn check(&self) -> Result<Option<Tools>, Failure> {
        let mut refused = Vec::new();
        let mut refuse = |kinds: &[Kind], (why, instead): Reason| {
            let all = self
                .faults
                .kinds()
                .into_iter()
                .filter(|kind| kinds.contains(kind));
            refused.extend(all.map(|fault| Refusal {
                fault,
                why: why.clone(),
                instead: instead.clone(),
            }));
        };
        if self.has(&ENDING) && !self.kubectl.may("delete", None)? {
            let why = format!(
                "kubectl is not allowed to delete pods in {}",
                self.kubectl.place
            );
            let instead = "ask for a role that allows it, or use partition";
            refuse(&ENDING, (why, instead.to_owned()));
        }
        let clients =
            |fault: &FaultSpec| matches!(fault, FaultSpec::Partition(p) if !p.clients.are_spared());
        if self.faults.0.iter().any(|track| clients(&track.fault)) {
            let why = "clients cannot be cut off from pods".to_owned();
            refuse(&[Kind::Partition], (why, "leave `clients` out".to_owned()));
        }
        let each = self.pods.iter().map(|pod| objections(pod, self.part));
        for it in each.rev().max_by_key(Vec::len).unwrap_or_default() {
            let required = self
                .faults
                .0
                .iter()
                .filter(|it| !it.optional)
                .map(|it| it.fault.kind());
            let kinds = Vec::from_iter(required.filter(|kind| it.faults.contains(&kind.word())));
            refuse(&kinds, (it.why, it.instead));
        }
        let mut tools = None;
        if self.has(&WITH_TOOLS) {
            match self.tools()? {
                Ok(found) => tools = Some(found),
                Err(reason) => refuse(&WITH_TOOLS, reason),
            }
        }
        if refused.is_empty() {
            return Ok(tools);
        }
        let list: String = refused.iter().map(|r| format!("\n  {r}")).collect();
        Err(Failure::usage(format!(
            "the pods in {} do not allow these faults; nothing was changed:{list}",
            self.kubectl.place
        )))
    }

    /// Finds the container with the tools for faults, or the reason why there is none.
    fn tools(&self) -> Result<Result<Tools, Reason>, Failure> {
        if !self.kubectl.may("create", Some("exec"))? {
            return Ok(Err((
                format!(
                    "kubectl is not allowed to run commands in pods in {}",
                    self.kubectl.place
                ),
                "ask for a role that allows `create pods/exec`, or use terminate".to_owned(),
            )));
        }
        let mut lacking = None;
        for pod in self.pods {
            let look = [
                "exec",
                pod.name(),
                "-c",
                &self.part.name,
                "--",
                "nft",
                "list",
                "tables",
            ];
            let said = self.kubectl.ask(look)?;
            if !said.success() {
                lacking = Some((pod.name(), told(&said)));
                break;
            }
        }
        let (Some((pod, why)), image) = (lacking, self.image) else {
            return Ok(Ok(Tools::Own));
        };
        let Some(image) = image else {
            return Ok(Err((
                format!(
                    "the container {} of {pod} lacks the tools for this fault ({why})",
                    self.part.name
                ),
                "specify an image that has nft, bash and the usual shell tools, such as `--debug-image nicolaka/netshoot`".to_owned(),
            )));
        };
        if !self.kubectl.may("patch", Some("ephemeralcontainers"))? {
            return Ok(Err((
                format!(
                    "kubectl is not allowed to add containers to pods in {}",
                    self.kubectl.place
                ),
                "ask for a role that allows `patch pods/ephemeralcontainers`, or use terminate"
                    .to_owned(),
            )));
        }
        let rootless = self.pods.iter().find(|pod| pod.avoids_root());
        if let Some(pod) = rootless
            && !self
                .kubectl
                .ask(["debug", "--help"])?
                .text()
                .contains("--custom")
        {
            return Ok(Err((
                format!(
                    "the pod {} does not run as root, and this kubectl cannot add a container that does",
                    pod.name()
                ),
                "install a kubectl whose `debug` has the option `--custom`, or use terminate"
                    .to_owned(),
            )));
        }
        Ok(Ok(Tools::Added {
            image: image.to_owned(),
            as_root: rootless.is_some(),
        }))
    }
}
