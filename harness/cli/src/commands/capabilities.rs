//! Finds out what each target can do, from what its product and its system declare. `schism list targets` shows the result, and
//! so does the page `docs/reference/capabilities.md`.

use control::{Node, System};
use kit::{Attaching, Service, Source};
use registry::{RegisteredTarget, placeholders};
use serde::Serialize;
use serde_yaml::Mapping;

/// The sizes of cluster that are looked at. Some capabilities need several nodes, and others a single one.
const SIZES: [usize; 4] = [3, 5, 6, 1];

/// What a target can do with its default options.
#[derive(Serialize)]
pub(super) struct Capabilities {
    /// The registries from which `target.version` is fetched.
    versions: Vec<&'static str>,
    binaries: bool,
    settings: bool,
    tiny: Vec<Tiny>,
    chores: Vec<String>,
    move_leader: bool,
    membership: bool,
    upgrade: bool,
    at: bool,
    tls: bool,
    client_certificate: bool,
    password: bool,
    /// The schemes of the system's URLs.
    url: Vec<&'static str>,
}

#[derive(Serialize)]
struct Tiny {
    setting: &'static str,
    value: &'static str,
    causes: &'static str,
}

/// Returns the items without repetitions, in their order.
fn distinct<T: PartialEq>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut all = Vec::new();
    for item in items {
        if !all.contains(&item) {
            all.push(item);
        }
    }
    all
}

/// Returns the target on each size of cluster that it accepts. No node is contacted.
fn clusters(target: &RegisteredTarget, options: &Mapping) -> Vec<(Service, Vec<Node>)> {
    let on = |size| {
        let nodes = placeholders(size);
        Some((target.service(options, nodes.clone())?.ok()?, nodes))
    };
    SIZES.into_iter().filter_map(on).collect()
}

fn moves_leader(system: &dyn System, nodes: &[Node]) -> bool {
    let (Some(operator), [one, .., other]) = (system.administration(), nodes) else {
        return false;
    };
    operator.move_leader(one, other).is_some() && operator.leads(one).is_some()
}

impl Capabilities {
    pub(super) fn of(target: &RegisteredTarget) -> Self {
        let mut options = target.default_options();
        let usual = clusters(target, &options);
        let systems = || {
            usual
                .iter()
                .map(|(service, nodes)| (&**service.system(), nodes))
        };
        let chores = systems().flat_map(|(system, nodes)| {
            let operator = system.administration();
            nodes
                .iter()
                .filter_map(move |node| Some(operator?.chores(node)))
        });
        let software = target.software();
        let sources = software.iter().flat_map(|software| software.sources);
        let tiny = software.iter().flat_map(|software| software.tiny);
        let attaching = target.attaching().unwrap_or(Attaching::PLAIN);
        options.insert("upgrade_to".into(), "latest".into());
        let mut upgraded = clusters(target, &options).into_iter();
        Self {
            versions: distinct(sources.map(Source::registry)),
            binaries: target.option_names().contains(&"binaries"),
            settings: software.is_some(),
            tiny: Vec::from_iter(tiny.map(|tiny| Tiny {
                setting: tiny.name,
                value: tiny.value,
                causes: tiny.causes,
            })),
            chores: distinct(chores.flatten().map(|chore| chore.name)),
            move_leader: systems().any(|(system, nodes)| moves_leader(system, nodes)),
            membership: systems().any(|(system, _)| system.membership().is_some()),
            upgrade: upgraded.any(|(service, _)| service.system().upgrades().is_some()),
            at: target.attaching().is_some(),
            tls: attaching.tls,
            client_certificate: attaching.certificate,
            password: attaching.password,
            url: attaching.schemes.iter().map(|scheme| scheme.0).collect(),
        }
    }

    /// Returns the name of each capability, with a few words on it if the target has it. The words may be empty.
    fn cells(&self) -> [(&'static str, Option<String>); 13] {
        let has = |has: bool| has.then(String::new);
        let count = |n: usize| (n > 0).then(|| n.to_string());
        let all = |words: &[&str]| (!words.is_empty()).then(|| words.join(", "));
        [
            ("versions", all(&self.versions)),
            ("own binaries", has(self.binaries)),
            ("any setting", has(self.settings)),
            ("tiny values", count(self.tiny.len())),
            ("admin operations", count(self.chores.len())),
            ("move-leader", has(self.move_leader)),
            ("membership", has(self.membership)),
            ("upgrade", has(self.upgrade)),
            ("--at", has(self.at)),
            ("TLS", has(self.tls)),
            ("client certificate", has(self.client_certificate)),
            ("password", has(self.password)),
            ("URL", all(&self.url)),
        ]
    }

    /// Returns the capabilities in one line, or `None` if the target has none.
    pub(super) fn line(&self) -> Option<String> {
        let had = self
            .cells()
            .into_iter()
            .filter_map(|(name, more)| match more? {
                more if more.is_empty() => Some(name.to_owned()),
                more => Some(format!("{name} ({more})")),
            });
        Some(Vec::from_iter(had).join(", ")).filter(|line| !line.is_empty())
    }

    /// Returns a line for each tiny value.
    pub(super) fn tiny(&self) -> Vec<String> {
        let line = |tiny: &Tiny| format!("{}={}: {}", tiny.setting, tiny.value, tiny.causes);
        self.tiny.iter().map(line).collect()
    }

    /// Returns the names of the chores, or `None` if the target has none.
    pub(super) fn chores(&self) -> Option<String> {
        (!self.chores.is_empty()).then(|| self.chores.join(", "))
    }
}

#[cfg(all(test, feature = "all"))]
mod tests {
    use super::*;

    #[test]
    fn the_reference_page_has_the_capabilities_of_every_target() {
        let targets = registry::targets().iter();
        let targets = targets.filter(|target| target.needs_cluster());
        let mut all = Vec::from_iter(targets.map(|target| (target.name, Capabilities::of(target))));
        all.sort_by_key(|(name, _)| *name);
        let names = all[0].1.cells().map(|(name, _)| name);
        let mut page = format!(
            "What each target can do with its default options, on a cluster of a suitable size. [Versions and \
             settings](versions.md)\nand [Logins, TLS and URLs](servers.md) explain the columns. `schism list targets \
             NAME` shows the same.\n\n| target | {} |\n|---|{}\n",
            names.join(" | "),
            "---|".repeat(names.len())
        );
        for (name, can) in &all {
            let cells = can.cells().map(|(_, cell)| match cell {
                Some(more) if more.is_empty() => "✓".to_owned(),
                more => more.unwrap_or_default(),
            });
            page.push_str(&format!("| {name} | {} |\n", cells.join(" | ")));
        }
        for (name, can) in all
            .iter()
            .filter(|(_, can)| can.tiny.len() + can.chores.len() > 0)
        {
            page.push_str(&format!("\n## {name}\n"));
            if let Some(chores) = can.chores() {
                page.push_str(&format!("\nAdmin operations: {chores}.\n"));
            }
            if !can.tiny.is_empty() {
                page.push_str("\n| setting | tiny value | makes common |\n|---|---|---|\n");
            }
            for Tiny {
                setting,
                value,
                causes,
            } in &can.tiny
            {
                page.push_str(&format!("| `{setting}` | `{value}` | {causes} |\n"));
            }
        }
        crate::reference_pages::generated::assert_page(
            "capabilities.md",
            "What each target can do",
            &page,
        );
    }
}
