//! `schism doctor`: reports which prerequisites of a run are missing, and how to get them. It checks the same things as
//! `schism run` does before it deploys.

use args::{DoctorArgs, Loudness, Progress, RunArgs};
use config::Config;
use control::{Cluster, Command, Node, Remote, RemoteExt, System};
use exit::{Exit, Failure};
use nodes::{
    cluster::{access::Reached, needs, ownership},
    containers,
};
use output::{terminal::Terminal, ui::Ui};
use process::current_exe::ourselves;
use registry::{RegisteredTarget, TargetKind};
use reports::escape::inert;
use run::provision;
use store::publish::broken_run;

/// The largest number of characters in a line that quotes the output of a node.
const LONGEST: usize = 600;

/// Checks what a run needs, and prints the results. If the arguments describe a particular run, a missing prerequisite
/// results in exit code 4.
pub(crate) fn doctor(args: &DoctorArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let mut page = Page {
        terminal,
        worst: Exit::Pass,
    };
    let has_nodes = !args.node.is_empty() || args.lab.is_some();
    if args.what.is_none() && !has_nodes && args.faults.is_none() && args.set.is_empty() {
        page.this_machine();
        return Ok(Exit::Pass);
    }
    let said = RunArgs {
        what: args.what.iter().cloned().collect(),
        lab: args.lab.clone(),
        faults: args.faults.clone(),
        node: args.node.clone(),
        ssh_user: args.ssh_user.clone(),
        ssh_key: args.ssh_key.clone(),
        known_hosts: args.known_hosts.clone(),
        set: args.set.clone(),
        ..RunArgs::default()
    };
    let (config, _) = Config::resolve(&said)?;
    let entry = registry::find(&config.target.adapter)
        .ok_or_else(|| Failure::usage(registry::unknown(&config.target.adapter)))?;
    if !entry.needs_cluster() {
        provision::only_here(&config, entry.name)?;
    }
    provision::roles::admit(&config)?;
    if config.cluster.supervised.is_some() {
        page.supervised(entry, &config)?;
        return Ok(page.worst);
    }
    if config.cluster.nodes.is_empty() {
        match entry.needs_cluster() {
            true if config.cluster.has_containers() => {
                match containers::answers(&config, provision::usual_port(entry, &config)?) {
                    Ok(engine) => {
                        page.good(engine, "answers, and its containers can be used as nodes")
                    }
                    Err(failure) => {
                        page.bad("the containers cannot be used as nodes", &failure.message)
                    }
                }
            }
            true if config.nodes.takes_only_calls => page.good(
                &registry::name_of(&config.target.adapter),
                "already running; to check its adapter: schism adapter test",
            ),
            true => page.lab(entry, &config)?,
            false => page.good(entry.name, "can run on this machine as it is"),
        }
        return Ok(page.worst);
    }
    page.hosts(entry, &config)?;
    Ok(page.worst)
}

struct Page<'a> {
    terminal: &'a Terminal,
    worst: Exit,
}

impl Page<'_> {
    fn good(&mut self, what: &str, detail: &str) {
        self.terminal.print(&format!("✔ {what}: {detail}\n"));
    }

    fn bad(&mut self, what: &str, fix: &str) {
        self.worst = self.worst.worst(Exit::Infrastructure);
        let what = inert(what, LONGEST);
        self.terminal.print(&format!("✘ {what}\n    → {fix}\n"));
    }

    /// Prints which runs are possible on this machine without any other hosts.
    fn this_machine(&mut self) {
        self.good(
            "schism demo, schism run embedded",
            "possible, with no prerequisites",
        );
        if self.has_all_for_lab(true) {
            self.good("schism run etcd --lab 5", "possible on this machine");
        }
        self.terminal
            .print("  your own hosts: schism doctor etcd --node db1 --node db2 --node db3\n");
    }

    /// Prints what this machine lacks for a lab (a cluster on one machine). Returns whether the machine has all that a lab needs.
    fn has_all_for_lab(&mut self, partitions: bool) -> bool {
        let missing = needs::of_lab(partitions);
        for m in &missing {
            self.bad(
                &format!("a lab on this machine lacks {} ({})", m.what, m.why),
                &m.fix,
            );
        }
        missing.is_empty()
    }

    /// Checks that this machine can host a lab. If the configuration asks for a lab, also checks that the configured faults are
    /// possible in that lab. Installs nothing.
    fn lab(&mut self, entry: &RegisteredTarget, config: &Config) -> Result<(), Failure> {
        let possible = self.has_all_for_lab(needs::partitions(config));
        if config.nodes.runs_images && possible {
            let ui = Ui::new(self.terminal, Progress::None, Loudness::Usual, false);
            let found = provision::provision(entry, config, &ui)?;
            self.good("a lab", "possible on this machine");
            return self.faults_of(config, &found.cluster, &**found.service.system());
        }
        self.server(entry, config, "this machine", needs::is_here)?;
        if !possible {
            return Ok(());
        }
        self.good("a lab", "possible on this machine");
        if config.cluster.lab.is_some() {
            let ui = Ui::new(self.terminal, Progress::None, Loudness::Quiet, false);
            let (access, _lab) = provision::nodes(config, &ui, || Ok(()))?;
            self.faults(entry, config, &access.connect()?)?;
        }
        Ok(())
    }

    fn hosts(&mut self, entry: &RegisteredTarget, config: &Config) -> Result<(), Failure> {
        let mut access = provision::hosts(config)?;
        let Reached {
            mut cluster,
            failures,
        } = access.reach()?;
        for e in &failures {
            self.bad(&format!("{}: no access", e.node()), &e.to_string());
        }
        let mut usable = failures.is_empty();
        for node in cluster.nodes() {
            usable &= self.host(entry, config, &**cluster.remote(&node.name))?;
        }
        if !usable {
            return Ok(());
        }
        if let Some(line) = provision::locate(&mut access, &cluster, config)? {
            self.good("addresses", &line);
            cluster = access.connect()?;
        }
        self.faults(entry, config, &cluster)
    }

    /// Checks that the server's process can be found on each host, and that the configured faults are possible there.
    fn supervised(&mut self, entry: &RegisteredTarget, config: &Config) -> Result<(), Failure> {
        let ui = Ui::new(self.terminal, Progress::None, Loudness::Usual, false);
        match provision::provision(entry, &config.only_looking(), &ui) {
            Ok(found) => {
                self.good("the servers", "run, and their processes were found");
                self.faults_of(config, &found.cluster, &**found.service.system())
            }
            Err(failure) if failure.exit == Exit::Usage => Err(failure),
            Err(failure) => {
                self.bad(
                    "the servers cannot be used",
                    &inert(&failure.message, LONGEST),
                );
                Ok(())
            }
        }
    }

    /// Checks one host. Returns whether commands can run there as root.
    fn host(
        &mut self,
        entry: &RegisteredTarget,
        config: &Config,
        remote: &dyn Remote,
    ) -> Result<bool, Failure> {
        let node = &remote.node().name;
        self.good(node, "reached over SSH, host key known");
        match needs::tools(remote) {
            Ok(None) => self.good(node, "shell tools"),
            Ok(Some(tools)) => self.bad(&format!("{node} lacks {tools}"), needs::GET_TOOLS),
            Err(e) => self.bad(&e.to_string(), needs::GET_TOOLS),
        }
        let root = remote.run(&Command::new(["true"]).root().idempotent());
        match &root {
            Ok(_) => self.good(node, "root"),
            Err(control::Error::Sudo { reason, .. }) => {
                self.bad(&format!("{node}: no root access"), reason)
            }
            Err(e) => self.bad(&format!("{node}: no root access"), &e.to_string()),
        }
        let has = |program: &str| needs::is_on(remote, program);
        match ["nft", "iptables"].into_iter().find(|filter| has(filter)) {
            Some(filter) => self.good(node, &format!("packet filter: {filter}")),
            None if needs::partitions(config) => self.bad(
                &format!("{node}: no packet filter"),
                "install nftables or iptables: partitions need one",
            ),
            None => {}
        }
        self.server(entry, config, node, has)?;
        Ok(root.is_ok())
    }

    /// Checks that a machine has the system under test, or that a run can install it.
    fn server(
        &mut self,
        entry: &RegisteredTarget,
        config: &Config,
        machine: &str,
        has: impl Fn(&str) -> bool,
    ) -> Result<(), Failure> {
        // The program that a system needs may depend on the number of nodes, but not on their addresses, so any address will do.
        let names = broken_run::names(config).into_iter();
        let nodes: Vec<Node> = names
            .zip(registry::placeholders(usize::from(u8::MAX)))
            .map(|(name, it)| Node::new(name, it.address))
            .collect();
        let own = entry.kind == TargetKind::Adapter;
        let programs = match own {
            true => provision::programs(config, &nodes, machine)?,
            false => provision::system(entry, config, &nodes)?
                .server()
                .map(str::to_owned)
                .into_iter()
                .collect(),
        };
        if programs.is_empty() {
            self.terminal.print(&format!(
                "  {machine}: did not check for {}; a run fetches it if it is missing\n",
                entry.name
            ));
        }
        for program in programs {
            match has(&program) {
                true => self.good(machine, &program),
                false if own => self.bad(
                    &format!("{machine}: no {program}"),
                    "install it there, or give its full path in the adapter's file",
                ),
                false if has("apt-get") => self.good(
                    machine,
                    &format!("no {program} yet; a run installs it with apt-get"),
                ),
                false => self.bad(
                    &format!("{machine}: no {program}, and no apt-get to install it"),
                    &format!("put the program {program} on the PATH"),
                ),
            }
        }
        Ok(())
    }

    /// Checks whether the configured faults are possible on the nodes. A run makes the same check.
    fn faults(
        &mut self,
        entry: &RegisteredTarget,
        config: &Config,
        cluster: &Cluster,
    ) -> Result<(), Failure> {
        let system = provision::system(entry, config, cluster.nodes())?;
        let mut cluster =
            provision::described(provision::grouped(cluster.clone(), &*system), config)?;
        if let Err(failure) = provision::check_clients(&mut cluster, config, &*system) {
            let (what, fix) = failure
                .message
                .split_once('\n')
                .unwrap_or((&failure.message, ""));
            self.bad(what, fix);
        }
        if ownership::is_in_question(config)
            && let Err(failure) = ownership::vacant(&cluster, &*system)
        {
            let mut lines = failure.message.lines();
            let fix = lines.next_back().unwrap_or_default();
            self.bad(&Vec::from_iter(lines).join("; "), fix);
        }
        self.faults_of(config, &cluster, &*system)
    }

    fn faults_of(
        &mut self,
        config: &Config,
        cluster: &Cluster,
        system: &dyn System,
    ) -> Result<(), Failure> {
        match nemesis::preflight(&config.faults, cluster, system, &ourselves()?) {
            Ok(prepared) => {
                for kind in prepared.faults.kinds() {
                    self.good(kind.word(), "possible on these nodes");
                }
                for refusal in prepared.left_out {
                    self.terminal.print(&format!(
                        "  skipped: {}\n",
                        inert(&refusal.to_string(), LONGEST)
                    ));
                }
            }
            Err(refusals) => {
                for refusal in refusals {
                    self.bad(
                        &format!("{}: {}", refusal.fault, refusal.why),
                        &refusal.instead,
                    );
                }
            }
        }
        Ok(())
    }
}
