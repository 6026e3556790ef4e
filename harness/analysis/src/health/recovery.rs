//! Judges whether the system came back after the faults: its nodes serve, and it takes writes. A node may be excused, and a
//! cluster may need that node. So the trouble of the others is a finding only if no excused node can be its cause.

use checkers::health::NO_RECOVERY;
use history::Nanos;
use reports::number::list;

use super::{
    Excuses, Recovery, Stalled, Standstill, Unwell, Writes,
    excuses::Why,
    finding,
    nodes::{Outcome, UNPROVEN},
};

/// The smallest number of writes that must have failed for a finding.
const REFUSED: u32 = 3;

impl Outcome {
    /// Judges a node that does not serve. Returns the nodes that may be down.
    pub(super) fn no_recovery(
        &mut self,
        excuses: &Excuses<'_>,
        system: &str,
        unwell: &Unwell,
        recovery: &Recovery,
    ) -> Vec<String> {
        let node = &unwell.node;
        if let Some(why) = excuses.for_outage(unwell, recovery.until) {
            self.excuse(node, "does not serve", why);
            return vec![node.clone()];
        }
        // The health check of a cluster may name another node than the one that is at fault.
        let asked = excuses.health.writes.iter().flat_map(|it| &it.nodes);
        let has_served = |name: &str| {
            asked
                .clone()
                .any(|it| it.has_served && it.seen.node == name)
        };
        let mut others = excused(excuses, recovery.until);
        // If most nodes are damaged, the cluster may have lost something although they answer.
        if share(excuses, &others).is_le() {
            others.retain(|(other, _)| !has_served(other));
        }
        if !others.is_empty() {
            let is_innocent = has_served(node) || excuses.terms.excuses_are_shared;
            let what = format!("{node} does not serve");
            let mut down = self.shared(excuses, &what, others, is_innocent);
            down.extend((!has_served(node)).then(|| node.clone()));
            return down;
        }
        let waited = recovery.until.since(recovery.from).as_secs();
        let what = format!("{node} did not serve within {waited} s after the faults");
        if self.is_overloaded(&what, unwell.overload.as_deref()) {
            return Vec::new();
        }
        let source = match excuses.health.is_refusing {
            true => "It passed its health check, but every read failed",
            false => "The health check said",
        };
        let explanation = format!(
            "{waited} s after all faults had ended, {system} on {node} still did not serve, {}. {source}: “{}”. {}",
            excuses.terms.time_allowed(),
            unwell.answer,
            unwell.said.sentence()
        );
        self.findings.push(finding(
            (NO_RECOVERY, "recoverable"),
            &[node],
            format!("{node} does not serve after the faults"),
            explanation + &cure(excuses, &unwell.answer),
            (onset(excuses, recovery.from), recovery.until),
        ));
        Vec::from_iter((!excuses.terms.fails_on(NO_RECOVERY)).then(|| node.clone()))
    }

    /// Judges a system that has taken no write since the faults. The nodes `down` are known not to serve.
    pub(super) fn no_writes(
        &mut self,
        excuses: &Excuses<'_>,
        system: &str,
        writes: &Writes,
        down: &[String],
    ) {
        let refused: u32 = writes.nodes.iter().map(|asked| asked.refused).sum();
        let refusing = writes.nodes.iter().filter(|asked| asked.refused > 0);
        let Some(first) = refusing.min_by_key(|asked| !asked.has_served) else {
            let text = "the workload sent no write after the faults".to_owned();
            return self.doubt(UNPROVEN, text, "lower run.reads, or raise run.settle");
        };
        let Unwell {
            node, answer, said, ..
        } = &first.seen;
        let waited = writes.until.since(writes.from).as_secs();
        let what = format!("no write succeeded within {waited} s after the faults");
        let mut others = excused(excuses, writes.until);
        others.retain(|(other, _)| !down.contains(other));
        let is_down = |node: &String| (node.clone(), Why::Allowed(format!("{node} may be down")));
        others.extend(down.iter().map(is_down));
        if !others.is_empty() {
            self.shared(excuses, &what, others, false);
            return;
        }
        let is_everywhere = writes.nodes.iter().all(|asked| asked.refused > 0);
        if !writes.is_to_blame || !is_everywhere || refused < REFUSED {
            let text = format!("{what}; {node} said: “{answer}”");
            self.doubt(
                UNPROVEN,
                text,
                "find out why the writes failed, or raise run.settle",
            );
            return;
        }
        if self.is_overloaded(&what, writes.overload.as_deref()) || self.is_full(&what, writes) {
            return;
        }
        let explanation = format!(
            "After all faults had ended, {system} passed its health check, but {refused} writes in a row failed over {waited} s, \
             on every node, {}. {node} said: “{answer}”. {}",
            excuses.terms.time_allowed(),
            said.sentence()
        );
        let who = match writes.nodes.len() {
            1 => node,
            _ => "the cluster",
        };
        self.findings.push(finding(
            (NO_RECOVERY, "recoverable"),
            &Vec::from_iter((writes.nodes.len() == 1).then_some(node.as_str())),
            format!("{who} takes no writes after the faults"),
            explanation + &cure(excuses, answer),
            (onset(excuses, writes.from), writes.until),
        ));
    }

    /// Returns whether a quota has kept all writes out, and then leaves the verdict open. One such answer is enough: the other
    /// nodes could not have taken a write either.
    fn is_full(&mut self, what: &str, writes: &Writes) -> bool {
        let mut each = writes.nodes.iter().map(|asked| &asked.seen);
        let full = each.find(|it| it.answer.split(':').next() == Some(kit::OVER_QUOTA.name));
        let Some(Unwell { node, answer, .. }) = full.filter(|_| !writes.taken) else {
            return false;
        };
        let text = format!("{what}; {node} said: “{answer}”");
        self.doubt(UNPROVEN, text, "raise that limit, or lower target.padding");
        true
    }

    /// Judges nodes that have taken no write while the others were absent.
    pub(super) fn standstill(
        &mut self,
        excuses: &Excuses<'_>,
        system: &str,
        standstill: &Standstill,
    ) {
        let Standstill { absent, writes } = standstill;
        let present = Vec::from_iter(writes.nodes.iter().map(|it| it.seen.node.clone()));
        let (present, waited) = (list(&present), writes.until.since(writes.from).as_secs());
        let Stalled {
            links,
            behind,
            is_cured,
        } = &excuses.health.stalled;
        let lack = behind
            .as_ref()
            .map_or("no write succeeded".to_owned(), |it| {
                format!("{it} did not catch up with the writes")
            });
        let what = match writes.nodes.is_empty() {
            true => "no write was sent, because no node was up".to_owned(),
            false => format!("{lack} on {present} within {waited} s"),
        };
        let mut each = writes.nodes.iter().map(|it| &it.seen);
        let may_be_down = each.any(|it| excuses.for_outage(it, writes.until).is_some());
        let first = writes
            .nodes
            .iter()
            .max_by_key(|it| (Some(&it.seen.node) == behind.as_ref(), it.refused));
        // A node that has left its group is neither there nor absent.
        let is_there = |node: &str| writes.nodes.iter().any(|it| it.seen.node == node);
        let layout = excuses
            .health
            .layout
            .keeping(|node| is_there(node) || absent.iter().any(|it| it == node));
        let is_majority = !may_be_down
            && match layout.groups() {
                [] => writes.nodes.len() > absent.len(),
                groups => groups.iter().all(|it| it.works_with(is_there)),
            };
        let Some(first) = first.filter(|it| (it.refused > 0 || behind.is_some()) && is_majority)
        else {
            let remedy =
                "demand a write only of a healthy majority, and with a workload that sends one";
            return self.doubt(UNPROVEN, what, remedy);
        };
        if self.is_overloaded(&what, writes.overload.as_deref()) || self.is_full(&what, writes) {
            return;
        }
        let (who, others) = match absent.is_empty() {
            true => ("the cluster", String::new()),
            false => (
                "a majority",
                format!(", while {} stayed down or cut off", list(absent)),
            ),
        };
        let Unwell {
            node, answer, said, ..
        } = &first.seen;
        let links = String::from_iter(
            links
                .iter()
                .map(|it| format!(" The network's fault was “{it}”.")),
        );
        let cure = if *is_cured {
            " It recovered as soon as that had ended."
        } else {
            ""
        };
        let answer =
            String::from_iter((!answer.is_empty()).then(|| format!(" {node} said: “{answer}”.")));
        let explanation = format!(
            "{system} ran on {present}, which could reach each other{others}. Yet {lack} within {waited} s, \
             {}.{links}{cure}{answer} {}",
            excuses.terms.time_allowed(),
            said.sentence()
        );
        self.findings.push(finding(
            (NO_RECOVERY, "recoverable"),
            behind.as_deref().as_slice(),
            behind
                .as_ref()
                .map_or(format!("{who} takes no writes"), |it| {
                    format!("{it} stays behind although it can reach the others")
                }),
            explanation,
            (writes.from, writes.until),
        ));
    }

    /// Judges trouble that the excused nodes `others` may have caused, and returns their names. No cluster must outlive half of its
    /// nodes. If they are fewer, nothing shows who is at fault, unless the caller knows.
    fn shared(
        &mut self,
        excuses: &Excuses<'_>,
        what: &str,
        others: Vec<(String, Why)>,
        is_theirs: bool,
    ) -> Vec<String> {
        let names = Vec::from_iter(others.iter().map(|(name, _)| name.clone()));
        if !is_theirs && share(excuses, &others).is_lt() {
            let text = format!(
                "{what}; the cause may be {}, whose failure is expected",
                names.join(" and ")
            );
            self.doubt(
                UNPROVEN,
                text,
                "run it again without the faults that damage files",
            );
        }
        for (name, why) in others {
            self.excuse(&name, "does not serve", why);
        }
        names
    }
}

/// Compares the excused nodes with half of the group that has the largest share of them.
fn share(excuses: &Excuses<'_>, nodes: &[(String, Why)]) -> std::cmp::Ordering {
    let groups = excuses.health.quorums();
    let each = groups.iter().map(|group| {
        (2 * nodes.iter().filter(|it| group.contains(&it.0)).count()).cmp(&group.len())
    });
    each.max()
        .unwrap_or((2 * nodes.len()).cmp(&excuses.terms.nodes))
}

/// Returns the time at which an outage began: with the fault that has caused it, if a restart has shown that.
fn onset(excuses: &Excuses<'_>, seen: Nanos) -> Nanos {
    excuses.health.cured.as_ref().map_or(seen, |it| it.2)
}

/// Says that a restart has ended an outage in which clients got this answer, and how to allow that.
fn cure(excuses: &Excuses<'_>, answer: &str) -> String {
    let Some((nodes, kind, _)) = &excuses.health.cured else {
        return String::new();
    };
    let phrases = answer
        .split(|c: char| !c.is_alphabetic() && c != ' ')
        .map(str::trim);
    let says = phrases
        .max_by_key(|it| it.len())
        .filter(|it| !it.is_empty());
    format!(
        " A restart of {} cured this. If the system is meant to wait for one after the fault `{kind}`, add to its adapter: \
         excuses: [{{ covers: outage, after: [{kind}],{} why: it must be restarted after an error }}]",
        list(nodes),
        String::from_iter(says.map(|it| format!(" says: '{it}',")))
    )
}

/// Returns the nodes that have a reason not to serve at this time.
fn excused(excuses: &Excuses<'_>, at: Nanos) -> Vec<(String, Why)> {
    let health = excuses.health;
    let mut nodes = Vec::from_iter(
        health
            .writes
            .iter()
            .flat_map(|it| &it.nodes)
            .map(|it| it.seen.clone()),
    );
    for node in health.excused.iter().flat_map(|fault| &fault.nodes) {
        if nodes.iter().all(|known| known.node != *node) {
            nodes.push(Unwell::named(node));
        }
    }
    let why = |it: Unwell| Some((it.node.clone(), excuses.for_outage(&it, at)?));
    nodes.into_iter().filter_map(why).collect()
}
