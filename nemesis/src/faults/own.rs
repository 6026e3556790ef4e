//! A fault of the user's own: a chore that has an undo. Nobody knows what it does to its node, so it is treated like a failing disk. No
//! other fault takes the node's process meanwhile, that process may end, and healing starts it again.

use control::{Chore, Command, Excused, Node, System, TELLS};

use super::on_node::{effect, line, same_login};
use crate::{
    Allowance, Lasts, Maintenance,
    plan::{Action, Expect, Skip, View},
};

/// The beginning of each script, whose first arguments are `MARK LOOK`. `same` says whether the look prints what it did before the fault.
const COMMON: &str = r#"
dir=/run/schism/maintenance
note=$dir/$1 look=$2
same() { now=$(sh -c "$look") && answers=yes && [ "$now" = "$(cat "$note")" ]; }
"#;
/// Further arguments: `RUN TELLS`.
const APPLY: &str = r#"
mkdir -p "$dir" || exit 1
before=$(sh -c "$look") || { echo "its look has failed before its run" >&2; exit 1; }
printf %s "$before" >"$note" || exit 1
schism_tells=$4 sh -c "$3"
"#;
const PROBE: &str = r#"
if [ ! -e "$note" ] || same; then echo "look is as before"; else echo "look has changed"; fi
"#;
/// Further arguments: `UNDO START`. The note may be gone after a reboot while the fault is not, so the undo runs in any case. A look that
/// fails may need the server that does not start.
const UNDO: &str = r#"
sh -c "$3" || { echo "its undo has exited with status $?" >&2; exit 1; }
sh -c "$4"
started=$? n=0
while [ -e "$note" ]; do
  answers=
  same && break
  [ $started = 0 ] || [ -n "$answers" ] || exit $started
  [ $((n += 1)) -le 20 ] || { echo "after its undo, its look prints [$now] and not [$(cat "$note")]" >&2; exit 1; }
  sleep 0.25
done
rm -f "$note"
rmdir "$dir" /run/schism 2>/dev/null
exit $started
"#;

/// Returns the action of such a fault on a node. `mark` is its name there.
pub(super) fn action(
    view: &View<'_>,
    node: &Node,
    (chore, undo): (&Chore, &Command),
    mark: &str,
) -> Result<Action, Skip> {
    same_login(&[&chore.run, undo])?;
    let look = line(&chore.look)?;
    let script = |script: &str, words: &[&str]| {
        let words = [&[mark, look.as_str()], words].concat();
        Command::script(&format!("{COMMON}{script}"), words).root()
    };
    let start = view.processes.map(|it| it.start(node));
    let deadline = start
        .iter()
        .map(|it| it.deadline)
        .fold(undo.deadline, Ord::max);
    let start = start.as_ref().map(line).transpose()?.unwrap_or_default();
    let prints = |words: &str| Expect::Prints(words.to_owned());
    Ok(Action {
        node: node.name.clone(),
        apply: script(APPLY, &[&line(&chore.run)?, TELLS])
            .deadline(chore.run.deadline + chore.look.deadline),
        undo: script(UNDO, &[&line(undo)?, &start])
            .idempotent()
            .deadline(deadline),
        probe: effect(
            node,
            script(PROBE, &[]).idempotent(),
            prints("look has changed"),
            prints("look is as before"),
        ),
    })
}

/// Returns what such a fault excuses.
pub(crate) fn allowance() -> Allowance {
    Allowance {
        covers: Excused::Exit,
        lasts: Lasts::Fault,
        why: "a process may stop under a fault of your own".to_owned(),
    }
}

impl Maintenance {
    /// Returns whether each chore that an injection may draw on these nodes has an undo. Returns `None` if only some have, or if there
    /// is no chore.
    pub fn lasts(&self, nodes: &[Node], system: &dyn System) -> Option<bool> {
        let tools = system.administration()?;
        let all = nodes.iter().flat_map(|node| {
            let meant = tools
                .chores(node)
                .into_iter()
                .filter(|it| self.may_draw(it));
            meant.map(move |it| tools.undo(node, &it).is_some())
        });
        let all = Vec::from_iter(all);
        all.first()
            .copied()
            .filter(|first| all.iter().all(|it| it == first))
    }
}
