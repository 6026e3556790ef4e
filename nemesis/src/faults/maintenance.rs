//! Runs routine maintenance on a healthy system, as an operator would: compacts away old versions of the data, or rewrites the
//! database. Meanwhile, the node may be slow or not answer, and clients may ask for a version that was just removed. A chore
//! that has an undo is a [fault of the user's own](super::own).

use control::{Chore, Command, Node, TELLS};
use rand::{SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use super::{
    choice,
    on_node::{effect, line, mark, same_login},
    own, process,
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

/// A script that does the maintenance. Its arguments are `MARK QUERY RUN TELLS`. `MARK` is the name of the fault on the node. `RUN` is the
/// maintenance command, and `QUERY` is a command that should print something different after the maintenance. The script first
/// runs `QUERY` and saves its output, and then runs `RUN`.
const APPLY: &str = r#"
dir=/run/schism/maintenance
mkdir -p "$dir" || exit 1
sh -c "$2" >"$dir/$1" || exit 1
schism_tells=$4 sh -c "$3"
"#;
/// A script that checks whether the maintenance had an effect. Its arguments are `MARK QUERY`, as for `APPLY`. The script runs
/// `QUERY` again, and compares the output with the output that `APPLY` saved.
const PROBE_SCRIPT: &str = r#"
note=/run/schism/maintenance/$1
now=$(sh -c "$2") || exit 1
if [ -e "$note" ] && [ "$now" != "$(cat "$note")" ]; then echo done; else echo "not done: $now"; fi
"#;
const UNDO: &str = r#"
dir=/run/schism/maintenance
rm -f "$dir/$1"
rmdir "$dir" /run/schism 2>/dev/null
exit 0
"#;

/// A fault that runs regular maintenance.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Maintenance {
    /// The possible targets; each injection chooses one. The default targets are a random node and the leader (if the system
    /// has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The possible maintenance tasks; each injection chooses one. An empty list allows every task that the system supports.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub chore: Vec<String>,
}

impl Fault for Maintenance {
    fn about(&self) -> About {
        About {
            does: "does what operators do from time to time: compacts history, defragments a database. An adapter's admin operation with `undo` is a fault of your own",
            needs: "root, a target that supports maintenance tasks, and that target's tools on the nodes",
            verified: "a value that the node reports, or its data on disk, has changed",
            healed: "by the admin operation's `undo`, after which its `look` must be as before; other admin operations have nothing to undo",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.aims(&self.at);
        case.root();
        case.administration();
        let Some(administration) = case.system.administration() else {
            return;
        };
        let known: Vec<String> = case
            .cluster
            .nodes()
            .iter()
            .flat_map(|node| administration.chores(node))
            .map(|chore| chore.name)
            .collect();
        if known.is_empty() {
            case.refuse(
                format!("{} needs no maintenance", case.system.name()),
                "leave it out",
            );
        }
        for chore in self.chore.iter().filter(|chore| !known.contains(chore)) {
            let mut known = known.clone();
            known.sort();
            known.dedup();
            case.refuse(
                format!("{} has no admin operation {chore:?}", case.system.name()),
                format!("use {}", known.join(" or ")),
            );
        }
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        Ok(self.with_chores(view, seed, view.nodes, false)?.0)
    }
}

impl Maintenance {
    /// Returns the fault that does this chore.
    pub fn of(chore: &str) -> Self {
        Self {
            chore: vec![chore.to_owned()],
            ..Self::default()
        }
    }

    pub(super) fn may_draw(&self, chore: &Chore) -> bool {
        self.chore.is_empty() || self.chore.contains(&chore.name)
    }

    /// Returns the plan, and the chore of each of its nodes. A chore that has a destination goes to one of `to`; with `must_go`, only such a chore is drawn.
    pub(crate) fn with_chores(
        &self,
        view: &View<'_>,
        seed: u64,
        to: &[Node],
        must_go: bool,
    ) -> Result<(Plan, Vec<String>), Skip> {
        let administration = view
            .system
            .administration()
            .ok_or_else(|| Skip("schism does not know how to administer this target".into()))?;
        let mut rng = Pcg64::seed_from_u64(seed);
        let aim = choice::draw(&self.at, process::defaults(view.has_leader), &mut rng);
        let mut notes = Vec::new();
        let chosen = choice::processes(view, &aim, &mut rng, &mut notes)?;
        let (mut actions, mut words, mut names) = (Vec::new(), Vec::new(), Vec::new());
        let mut lasts = false;
        for node in chosen {
            let mut chores = administration.chores(node);
            chores.retain(|chore| self.may_draw(chore));
            // A fault of the user's own is the same on all its nodes.
            chores.retain(|chore| match names.first() {
                Some(first) if lasts => chore.name == *first,
                Some(_) => administration.undo(node, chore).is_none(),
                None => true,
            });
            let ways = |name: &str| {
                Vec::from_iter(
                    to.iter()
                        .filter_map(|to| Some((to, administration.chore_to(name, node, to)?))),
                )
            };
            chores.retain(|chore| !must_go || !ways(&chore.name).is_empty());
            let chore = chores
                .choose(&mut rng)
                .ok_or_else(|| Skip(format!("there is no such admin operation on {node}")))?;
            let ways = ways(&chore.name);
            let way = ways.choose(&mut rng);
            let chore = way.map_or(chore, |it| &it.1);
            same_login(&[&chore.run, &chore.look, &Command::new(["true"]).root()])?;
            let (run, look) = (line(&chore.run)?, line(&chore.look)?);
            let mark = mark(view, node, seed);
            let script = |script: &str, words: &[&str]| {
                Command::script(script, [&[mark.as_str()], words].concat()).root()
            };
            let probe = script(PROBE_SCRIPT, &[&look]).idempotent();
            names.push(chore.name.clone());
            words.push(format!(
                "{} {node}{}",
                chore.name,
                String::from_iter(way.map(|it| format!(" to {}", it.0)))
            ));
            if let Some(undo) = administration.undo(node, chore) {
                lasts = true;
                actions.push(own::action(view, node, (chore, &undo), &mark)?);
                continue;
            }
            actions.push(Action {
                node: node.name.clone(),
                apply: script(APPLY, &[&look, &run, TELLS])
                    .deadline(chore.run.deadline + chore.look.deadline),
                undo: script(UNDO, &[]).idempotent(),
                probe: effect(node, probe, Expect::Prints("done".into()), Expect::Anything),
            });
        }
        let plan = Plan {
            nodes: actions.iter().map(|action| action.node.clone()).collect(),
            actions,
            notes,
            lasts,
            ..Plan::new(Kind::Maintenance, words.join(", "))
        };
        Ok((plan, names))
    }
}
