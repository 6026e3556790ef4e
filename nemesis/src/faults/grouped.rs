//! Plans a fault in a cluster with groups, or for a target that names one. A fault itself knows only equal nodes. So it either sees one
//! group as its whole cluster, or gets the names of its nodes.

use control::{Group, Node};
use rand::{SeedableRng as _, seq::SliceRandom as _};
use rand_pcg::Pcg64;

use super::{choice, process, shapes};
use crate::{
    Aim, FaultSpec, Kind, Leaders, Place as _, Plan, Shape, Skip, View,
    scope::{ALL, BETWEEN, LEADER, OWNER, Scopes, Term, least},
};

/// A plan, with the chore of each of its nodes.
type Planned = Result<(Plan, Vec<String>), Skip>;

/// The faults that need data on their node.
const OF_DATA: [Kind; 6] = [
    Kind::Corrupt,
    Kind::Disk,
    Kind::Fill,
    Kind::LoseUnsynced,
    Kind::ReadOnly,
    Kind::Membership,
];

/// One injection that is being planned.
pub(crate) struct Planner<'a> {
    pub(crate) spec: &'a FaultSpec,
    pub(crate) scopes: &'a Scopes,
    pub(crate) view: &'a View<'a>,
    pub(crate) seed: u64,
}

/// Returns whether a kind of fault knows a word itself.
fn is_own(kind: Kind, word: &str) -> bool {
    match kind {
        Kind::Partition => Shape::read(word).nodes().is_none(),
        _ => Aim::read(word).nodes().is_none(),
    }
}

/// Returns whether a fault with this target can be planned without a look at the groups.
pub(crate) fn is_flat(kind: Kind, aim: Option<&str>, scopes: &Scopes) -> bool {
    let takes_all = matches!(kind, Kind::Wan | Kind::RollingRestart | Kind::Upgrade);
    match aim {
        _ if kind == Kind::MoveLeader && scopes.layout.groups().len() > 1 => false,
        None => scopes.is_one_group() || takes_all,
        // Among shards without copies, a minority can only be one of all nodes.
        Some(aim)
            if scopes
                .groups(None)
                .iter()
                .all(|it| it.nodes.len() < least(aim)) =>
        {
            is_own(kind, aim)
        }
        Some(aim) => scopes.is_one_group() && (is_own(kind, aim) || scopes.is_plain(aim)),
    }
}

impl Planner<'_> {
    pub(crate) fn plan(&self) -> Planned {
        let (kind, aim) = (self.spec.kind(), self.spec.aim_for(self.seed));
        if is_flat(kind, aim.as_deref(), self.scopes) {
            return self.plan_in(self.view, self.spec, &[]);
        }
        // The fault makes its own choices with the seed itself.
        let rng = &mut Pcg64::seed_from_u64(!self.seed);
        let Some(aim) = aim else {
            return self.in_any(None, None, rng);
        };
        let stays_in_group = matches!(kind, Kind::Membership | Kind::MoveLeader);
        match self.scopes.term(&aim) {
            _ if aim.contains(['+', BETWEEN]) => self.by_names(&aim, rng),
            Term::Within(scope, None | Some(ALL)) if stays_in_group && scope != Some(OWNER) => {
                self.in_any(scope, None, rng)
            }
            Term::Within(_, Some(ALL)) => self.by_names(&aim, rng),
            _ if is_own(kind, &aim) => self.in_any(None, Some(&aim), rng),
            Term::Within(scope, Some(word)) if is_own(kind, word) => {
                self.in_any(scope, Some(word), rng)
            }
            Term::Within(scope, None) if kind == Kind::Maintenance && scope != Some(OWNER) => {
                self.in_any(scope, None, rng)
            }
            _ => self.by_names(&aim, rng),
        }
    }

    /// Lets the fault plan itself. A chore must have its destination among `to`, unless that is empty.
    fn plan_in(&self, view: &View<'_>, spec: &FaultSpec, to: &[Node]) -> Planned {
        match spec {
            FaultSpec::Maintenance(it) if to.is_empty() => {
                it.with_chores(view, self.seed, self.view.nodes, false)
            }
            FaultSpec::Maintenance(it) => it.with_chores(view, self.seed, to, true),
            FaultSpec::Partition(it) => {
                Ok((it.plan_within(view, self.view, self.seed)?, Vec::new()))
            }
            _ => Ok((spec.fault().plan(view, self.seed)?, Vec::new())),
        }
    }

    /// Plans the fault in one of the groups of a scope. Each node is as likely to be in it as any other.
    fn in_any(&self, scope: Option<&str>, word: Option<&str>, rng: &mut Pcg64) -> Planned {
        let mut groups = self.scopes.groups(scope);
        groups.retain(|it| {
            (it.keeps_data || !OF_DATA.contains(&self.spec.kind()))
                && (it.has_leader || word != Some(LEADER))
        });
        let mut lots = Vec::from_iter(groups.iter().flat_map(|it| vec![*it; it.nodes.len()]));
        lots.shuffle(rng);
        let mut planned = Err(Skip("no group can take this fault".to_owned()));
        for group in lots {
            planned =
                planned.or_else(|_| self.seeing(group, |view| self.in_group(view, word, rng)));
        }
        planned
    }

    fn in_group(&self, view: &View<'_>, word: Option<&str>, rng: &mut Pcg64) -> Planned {
        let size = view.nodes.len();
        let has_shapes = self.spec.kind() == Kind::Partition
            && !self.spec.hits_only_clients(self.view.nodes.len());
        let word = match (self.spec.kind(), word) {
            (Kind::Partition | Kind::Packets, Some(word)) => word.to_owned(),
            (_, None) if has_shapes && size > 1 => {
                choice::draw(&[], shapes::defaults(size, view.has_leader), rng).write()
            }
            (Kind::Partition | Kind::Packets, None) => {
                choice::draw(&[], process::defaults(view.has_leader), rng).write()
            }
            _ => return self.plan_in(view, &self.spec.aimed(word), &[]),
        };
        // A shape cuts only the links within its group. A single node loses those to the other groups too.
        let aim = Aim::read(&word);
        if has_shapes && !matches!(aim, Aim::One | Aim::Leader) {
            return self.plan_in(view, &self.spec.aimed([word]), &[]);
        }
        let nodes = choice::processes(view, &aim, rng, &mut Vec::new())?;
        let names = Vec::from_iter(nodes.iter().map(|it| it.name.as_str())).join("+");
        self.at(&word, &names, &[])
    }

    fn by_names(&self, aim: &str, rng: &mut Pcg64) -> Planned {
        let (near, far) = aim
            .split_once(BETWEEN)
            .map_or((aim, None), |it| (it.0, Some(it.1)));
        let mut names = self.scopes.nodes(near, rng).map_err(Skip)?;
        let Some(far) = far else {
            return self.at(aim, &names.join("+"), &[]);
        };
        let far = self.scopes.nodes(far, rng).map_err(Skip)?;
        if self.spec.kind() != Kind::Maintenance {
            return self.at(
                aim,
                &format!("{}{BETWEEN}{}", names.join("+"), far.join("+")),
                &[],
            );
        }
        let to = Vec::from_iter(
            self.view
                .nodes
                .iter()
                .filter(|it| far.contains(&it.name))
                .cloned(),
        );
        names.shuffle(rng);
        let none = Err(Skip(String::new()));
        names.iter().fold(none, |planned, name| {
            planned.or_else(|_| self.at(name, name, &to))
        })
    }

    /// Plans the fault for the nodes that `aim` has turned out to mean.
    fn at(&self, aim: &str, names: &str, to: &[Node]) -> Planned {
        let (spec, groups) = (self.spec.aimed([names]), self.scopes.layout.groups());
        let group = groups
            .iter()
            .find(|group| names.split('+').all(|it| group.has(it)));
        let (mut plan, chores) = match (spec.kind(), group) {
            (Kind::Membership | Kind::MoveLeader | Kind::Corrupt, Some(group)) => {
                self.seeing(group, |view| self.plan_in(view, &spec, to))?
            }
            (Kind::Membership | Kind::MoveLeader, None) => {
                return Err(Skip(format!("{names} are not in one group")));
            }
            _ => self.plan_in(self.view, &spec, to)?,
        };
        if spec.kind() == Kind::Partition
            && !plan.hits_only_clients()
            && self.scopes.names_leaders(aim)
        {
            plan.what = plan.what.replacen('}', "} (leader)", 1);
            plan.cut.isolates_leader = true;
        } else if self.scopes.needs_leaders(aim) {
            plan.what = format!("{} ({aim})", plan.what);
        }
        Ok((plan, chores))
    }

    /// Plans with a view that has only this group.
    fn seeing(&self, group: &Group, plan: impl FnOnce(&View<'_>) -> Planned) -> Planned {
        let (mut busy, mut apart) = (self.view.busy.clone(), self.view.apart.clone());
        busy.retain(|it, _| group.has(it));
        apart.retain(|it| group.has(it));
        let leaders = match self.view.leaders {
            Leaders::Said(all, why) if group.has_leader => Leaders::Said(
                all.iter().filter(|it| group.has(it)).cloned().collect(),
                why.clone(),
            ),
            _ => Leaders::NotAsked,
        };
        plan(&View {
            nodes: &group.among(self.view.nodes),
            has_leader: group.has_leader,
            leaders: &leaders,
            busy: &busy,
            apart: &apart,
            ..*self.view
        })
    }
}

/// Splits the names of a target such as `n1+n2~n3` into its two ends. Without [`BETWEEN`], there is only the first.
pub(super) fn ends(names: &[String]) -> (Vec<String>, Option<Vec<String>>) {
    let text = names.join("+");
    let mut each = text
        .split(BETWEEN)
        .map(|end| end.split('+').map(str::to_owned).collect());
    (each.next().unwrap_or_default(), each.next())
}
