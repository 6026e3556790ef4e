//! Plans the injection of a fault. A plan lists the commands to run on each node. Planning looks up the leader if the fault needs
//! to know it, and leaves out nodes whose process is already affected by another fault.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use history::fault::{Facts, FaultId};
use rand::SeedableRng as _;
use rand_pcg::Pcg64;

use super::Injector;
use crate::{
    Conditions, FaultSpec,
    faults::{
        grouped::{self, Planner},
        silence,
    },
    plan::{Leaders, Plan, Skip, View},
    scope::Scopes,
};

/// The reason why a fault is not injected.
pub(super) enum Declined {
    /// Another fault is in its way.
    ForNow(String),
    /// It would not be injected without the other faults either.
    Anyway(String),
}

impl Injector {
    /// Plans a fault, and adds it to the list of faults in force. Both steps happen under one lock, so the plan of the next fault
    /// always takes this fault into account. Returns the plan, the effects of other faults that it assumes, and its facts.
    ///
    /// When a run is repeated, `before` can give the effects of the other faults that were in force in the original run. The
    /// fault is then planned as if those faults were in force now. `when` names the moment at which the fault strikes, if it has one.
    pub(super) fn decide(
        &self,
        fault: FaultId,
        spec: &FaultSpec,
        seed: u64,
        before: Option<&Conditions>,
        when: Option<String>,
    ) -> Result<(Arc<Plan>, Conditions, Facts), Declined> {
        let has_leader = self.system.primaries().is_some();
        let known = || self.wires.lock().server_ports();
        let drawn = spec.with_drawn_port(seed, self.cluster.nodes().len(), known);
        let spec = &drawn.map_err(|Skip(why)| Declined::Anyway(why))?;
        let (mut scopes, aim) = (Scopes::of(&self.cluster, &*self.system), spec.aim_for(seed));
        let is_flat = grouped::is_flat(spec.kind(), aim.as_deref(), &scopes);
        let wants = spec
            .fault()
            .wants_leader(self.cluster.nodes().len(), has_leader, seed);
        let leaders = match aim {
            Some(aim) if !is_flat && scopes.needs_leaders(&aim) => {
                scopes = self.scopes(&aim).map_err(Declined::Anyway)?;
                Leaders::Said(scopes.leaders.clone(), String::new())
            }
            None if !is_flat => self.leaders(),
            _ if wants => self.leaders(),
            _ => Leaders::NotAsked,
        };
        if let (FaultSpec::Upgrade(_) | FaultSpec::Maintenance(_), Some(upgrades)) =
            (spec, self.system.upgrades())
        {
            upgrades.survey(&self.cluster);
        }
        let client_port = |node: &control::Node| self.system.client_port(node);
        let mut state = self.registry.lock();
        if state.closed() {
            return Err(Declined::Anyway("the run is ending".into()));
        }
        if state.has(fault) {
            return Err(Declined::Anyway(format!("f{} is already active", fault.0)));
        }
        let busy = state.busy_for(spec.kind());
        let (apart, tight) = state.apart(&scopes.layout.quorums());
        let among = before.cloned().unwrap_or(Conditions { busy, apart, tight });
        let silent = self.is_silent && silence::KINDS.contains(&spec.kind());
        let plan_among = |among: &Conditions| {
            let view = View {
                fault,
                nodes: self.cluster.nodes(),
                control_addresses: &self.cluster.control_addresses,
                client_port: &client_port,
                net: self.net(),
                own_links: self.system.net().is_some(),
                processes: self.system.processes(),
                system: &*self.system,
                capabilities: &self.capabilities,
                has_leader,
                leaders: &leaders,
                busy: &among.busy,
                apart: &among.apart,
                tight: among.tight,
            };
            let planner = Planner {
                spec,
                scopes: &scopes,
                view: &view,
                seed,
            };
            let (mut plan, chores) = planner.plan()?;
            if silent {
                silence::add(&mut plan, &view)?;
            }
            Ok((plan, chores))
        };
        let (mut plan, chores) = plan_among(&among).map_err(|Skip(why)| {
            match !among.is_none() && plan_among(&Conditions::default()).is_ok() {
                true => Declined::ForNow(why),
                false => Declined::Anyway(why),
            }
        })?;
        if let Some((other, what)) = state.conflict(&plan) {
            return Err(Declined::ForNow(format!(
                "f{} still affects {what}",
                other.0
            )));
        }
        if self.has_residents && matches!(spec, FaultSpec::Kill(_) | FaultSpec::Pause(_)) {
            plan.probes.clear();
        }
        if let Some(when) = when {
            plan.what = format!("{}, {when}", plan.what);
        }
        let plan = Arc::new(plan);
        let facts = Facts {
            chores,
            silent,
            cut: plan.cut,
            clients: plan.clients(),
            only_clients: plan.hits_only_clients(),
            ports: plan.ports.clone(),
            lasts: plan.lasts,
            ..spec.facts(seed, None)
        };
        state.enter(fault, &plan, &facts);
        Ok((plan, among, facts))
    }

    /// Returns the groups, with the owner and the leaders if a target needs them. Waits up to `limits.leader` for missing leaders.
    pub(crate) fn scopes(&self, aim: &str) -> Result<Scopes, String> {
        let mut scopes = Scopes::of(&self.cluster, &*self.system);
        if let Some(owners) = self.system.owners().filter(|_| scopes.needs_owner(aim)) {
            let (workload, key) = (self.key_in_use)().ok_or("the clients have used no key yet")?;
            let said = owners.owners(&self.cluster, workload, &key);
            scopes.owners =
                Some(said.map_err(|e| format!("the owner of the key {key} is not known: {e}"))?);
        }
        let until = Instant::now() + self.limits.leader;
        while scopes.needs_leaders(aim) {
            scopes.leaders = self.leading();
            if scopes.nodes(aim, &mut Pcg64::seed_from_u64(0)).is_ok()
                || Instant::now() >= until
                || self.registry.closed()
            {
                break;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(scopes)
    }

    /// Asks the system repeatedly which nodes are leaders, until it names one, `limits.leader` has passed or the run is ending.
    pub(super) fn leaders(&self) -> Leaders {
        let Some(primaries) = self.system.primaries() else {
            return Leaders::NotAsked;
        };
        let until = Instant::now() + self.limits.leader;
        loop {
            let why = match primaries.primaries(&self.cluster) {
                Ok(leaders) if !leaders.is_empty() => {
                    let names = self.cluster.nodes().iter().map(|n| &n.name);
                    let said = names
                        .filter(|name| leaders.iter().any(|l| l.name == **name))
                        .cloned()
                        .collect();
                    return Leaders::Said(said, String::new());
                }
                Ok(_) => format!(", within {:?}", self.limits.leader),
                Err(error) => format!(": {error}"),
            };
            if Instant::now() >= until || self.registry.closed() {
                return Leaders::Said(Vec::new(), why);
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

/// Returns an empty plan, which is recorded for a fault that was not injected. The plan only says what was requested.
pub(super) fn nothing(spec: &FaultSpec) -> Plan {
    Plan::new(spec.kind(), spec.to_string())
}
