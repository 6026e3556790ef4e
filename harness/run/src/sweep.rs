//! `schedule: sweep`: on one living cluster, the workload runs once for each combination of the clients' options, on new tables. Each turn
//! is an ordinary run in the same folder. The first that does not pass stays, and else the last.

use std::sync::Arc;

use clients::PREPARING;
use config::Sweep;
use exit::Failure;
use nemesis::{Capabilities, DeadMan, WatchedMoments};
use output::ui::Ui;
use reports::{Conclusion, number::count};
use serde_yaml::{Mapping, Value};
use store::recorded::logs;

use super::{
    drive::{self, AnalyzedRun, PreparedRun, Started},
    provision::PendingFacts,
};

/// Returns all combinations of the values. The one with this number comes first, so that a bug does not always hide the same ones.
fn combinations(sweep: &Sweep, first: u64) -> Vec<Mapping> {
    let mut all = vec![Mapping::new()];
    for (option, values) in sweep {
        let with = |others: &Mapping, value: &Value| {
            let own = (Value::from(option.as_str()), value.clone());
            Mapping::from_iter(others.clone().into_iter().chain([own]))
        };
        let longer = all
            .iter()
            .flat_map(|it| values.iter().map(move |value| with(it, value)));
        all = longer.collect();
    }
    let first = first % all.len() as u64;
    all.rotate_left(first as usize);
    all
}

/// Returns the recorded configuration of a run that has only this turn.
fn of_turn(yaml: &str, options: &Mapping) -> Option<String> {
    let mut whole: Mapping = serde_yaml::from_str(yaml).ok()?;
    whole.remove("schedule");
    let target = whole.get_mut("target")?;
    if target.is_string() {
        *target = Mapping::from_iter([("adapter".into(), target.clone())]).into();
    }
    target.as_mapping_mut()?.extend(options.clone());
    serde_yaml::to_string(&whole).ok()
}

/// Makes the turns on a system that has been started.
pub(super) fn run(
    first: &PreparedRun,
    sweep: &Sweep,
    ui: &Arc<Ui>,
) -> Result<AnalyzedRun, Failure> {
    let PreparedRun {
        dir,
        cluster,
        settings,
        ..
    } = first;
    let entry = registry::find(&first.config.target.adapter).expect("the target runs");
    let driven = analysis::named(first.config.workload.0)?.workload;
    let driven = driven.expect("the workload can be run").driven;
    control::interrupt::forbid();
    let (lasting, mut last) = (logs::entries(dir.path()), None);
    for (options, turn) in combinations(sweep, first.seed.derive("sweep").0)
        .iter()
        .zip(0..)
    {
        let mut config = first.config.clone();
        config.target.options.extend(options.clone());
        let service = entry.service(&config.target.options, cluster.nodes().to_vec());
        let service = service.expect("only built-in targets have options of clients")?;
        service.system().drop_tables(cluster).transpose()?;
        for name in logs::entries(dir.path())
            .iter()
            .filter(|it| !lasting.contains(it))
        {
            let path = dir.path().join(name);
            let removed = std::fs::remove_file(&path).or_else(|_| std::fs::remove_dir_all(&path));
            removed.map_err(|e| {
                Failure::infrastructure(format!("cannot remove {}: {e}", path.display()))
            })?;
        }
        let mut meta = first.meta.clone();
        meta.config = of_turn(&meta.config, options).expect("schism has written the configuration");
        PendingFacts::tell(&config, &service, &mut meta, ui);
        let ready = PreparedRun {
            lacks: driven.prepare(&service, settings, cluster.nodes(), PREPARING)?,
            beside: Vec::new(),
            config,
            seed: first.seed.nth(turn),
            meta,
            dir: dir.clone(),
            cluster: cluster.clone(),
            service,
            space: None,
            later: PendingFacts::default(),
            capabilities: Capabilities::default(),
            deadman: DeadMan::none(),
            mounts: Default::default(),
            logs_read: first.logs_read.clone(),
            asked: first.asked.clone(),
            settings: settings.clone(),
        };
        let concluded = drive::analyze(
            drive::workload(
                Started {
                    ready,
                    watched_moments: WatchedMoments::default(),
                    unprepared: None,
                },
                ui,
            )?,
            ui,
        )?;
        let report = &concluded.report;
        let (options, calls) = (serde_json::json!(options), report.stats.counts.total());
        ui.note(&format!(
            "{options}: {} in {}",
            report.conclusion.word(),
            count(calls, "operation", "operations")
        ));
        let is_fine =
            concluded.broken.is_empty() && concluded.failure.is_none() && !report.meta.interrupted;
        if report.conclusion != Conclusion::Pass || !is_fine {
            return Ok(concluded);
        }
        last = Some(concluded);
    }
    Ok(last.expect("there is a combination"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_combination_comes_once_and_is_recorded_as_a_plain_run() {
        let sweep = serde_yaml::from_str("{ a: [1, 2], b: [x, y, z] }").unwrap();
        let all = combinations(&sweep, 8);
        let words = Vec::from_iter(
            all.iter()
                .map(|it| format!("{}{}", it["a"].as_u64().unwrap(), it["b"].as_str().unwrap())),
        );
        assert_eq!(words, ["1z", "2x", "2y", "2z", "1x", "1y"]);
        let recorded = of_turn("{ target: postgres, schedule: { sweep: {} } }", &all[0]);
        assert_eq!(
            recorded.unwrap(),
            "target:\n  adapter: postgres\n  a: 1\n  b: z\n"
        );
    }
}
