//! Makes a configuration that repeats a recorded run, and writes it briefly: only what differs from the defaults, with one line for each
//! section and for each fault.

use std::{path::Path, time::Duration};

use analysis::record::{FAULTS, UNDO_LOG, fault_events, lines};
use cause::{Cause, need::TORN};
use config::{CRASHES, Config, Layers, Origin, STORY, Schedule};
use exit::Failure;
use files::duration::Time;
use history::Nanos;
use nemesis::{
    Line, Trigger,
    story::{Step, StepRecord, Verb},
};
use reports::{
    RunMeta,
    escape::{VALUE, inert},
};
use runner::store::RunDir;
use serde_json::json;
use serde_yaml::Value;

/// The origin that is recorded for each value that comes from the record of the repeated run.
const RECORD: Origin = Origin::Flag("the run's record");
/// The least time limit for a run that looks for the cause of a crash state. It usually ends long before.
const SEEKING: Time = Time(Duration::from_secs(180));
/// How long a repeated run goes on after the last thing that it must do.
const MARGIN: Duration = Duration::from_secs(1);

/// Returns the configuration of a run, with a script of the faults that it injected in place of its schedule. For a crash
/// state, the configuration names its cause instead, or else the run's own folder, and for a story it lists the steps.
pub fn scripted(dir: &RunDir, meta: &RunMeta, mut layers: Layers) -> Result<Layers, Failure> {
    let config = layers.config()?;
    if let Some(found) =
        super::causes::diagnosis(dir.path()).filter(|_| config.schedule.crashes().is_some())
    {
        return seek(&mut layers, &found.cause).map(|()| layers);
    }
    match config.schedule {
        Schedule::Crashes(_)
            if dir.path().join(super::remains::CRASH).exists()
                && super::remains::are_whole(dir.path()) =>
        {
            let state = serde_json::json!({ CRASHES: { "state": dir.path() } });
            let state = serde_yaml::to_value(state).map_err(|e| Failure::usage(e.to_string()))?;
            layers.set("schedule", state, RECORD)?;
        }
        Schedule::Crashes(_) => {}
        Schedule::Story(_) => {
            let told: Vec<StepRecord> = lines(&dir.path().join(StepRecord::FILE))?;
            let steps = Vec::from_iter(told.into_iter().map(|it| it.step));
            set_story(&mut layers, &steps)?;
        }
        Schedule::Live(_) | Schedule::Sweep(_) => return with_script(dir, meta, &config, layers),
    }
    Ok(layers)
}

/// Lets the schedule `crashes` record anew, and look for a cause. Crashes of other sorts are left out, because they may show other bugs.
pub fn seek(layers: &mut Layers, cause: &Cause) -> Result<(), Failure> {
    let (config, mut faults) = (layers.config()?, json!({}));
    for need in cause.needs.iter().filter(|it| it.is_crash()) {
        faults[need.fault.word()] = match need.takes.iter().all(|it| it.starts_with("write ")) {
            _ if need.takes.is_empty() || faults.get(need.fault.word()).is_some() => json!({}),
            true if need.how == TORN => json!({ "survive": [TORN] }),
            true => json!({ "survive": ["prefix"] }),
            false => json!({ "survive": ["no-names"] }),
        };
    }
    let record = config.schedule.crashes().map(|it| it.record);
    for (path, value) in [
        (
            "schedule",
            json!({ CRASHES: { "record": record, "rounds": 2, "cause": cause } }),
        ),
        ("faults", faults),
        ("run.time", json!(config.run.time.max(SEEKING))),
        ("run.fail_fast", json!(false)),
    ] {
        layers.set(
            path,
            serde_yaml::to_value(value).map_err(|e| Failure::usage(e.to_string()))?,
            RECORD,
        )?;
    }
    Ok(())
}

fn with_script(
    dir: &RunDir,
    meta: &RunMeta,
    config: &Config,
    mut layers: Layers,
) -> Result<Layers, Failure> {
    let ledger = dir.path().join(UNDO_LOG);
    // The repeated run makes its own audit.
    let mut steps = fault_events(&dir.path().join(FAULTS))?;
    steps.retain(|it| it.origin == history::fault::Origin::Schedule);
    let lines = match ledger.exists() {
        true => nemesis::script(&ledger, &steps)?,
        false => Vec::new(),
    };
    // Keep only the faults that began before the planned end of the run, because no line of a script may begin later.
    let within = |line: &Line| line.at.is_some_and(|at| at < config.run.time);
    let lines: Vec<Line> = lines.into_iter().filter(within).collect();
    let mut time = config.run.time.0;
    // A search ends at the first broken node, often long before its planned end.
    if let (Some(_), Some(worked)) = (config.schedule.search(), meta.phases.workload) {
        time = time.min(Duration::from_secs(
            worked.until.since(Nanos(0)).as_secs() + 1,
        ));
        time = lines
            .iter()
            .filter_map(|line| line.at)
            .fold(time, |time, at| time.max(at.0 + MARGIN));
    }
    time = time.max(awaited_until(&lines));
    set_script(&mut layers, &lines)?;
    if time != config.run.time.0 {
        layers.set("run.time", Time(time).to_string().into(), RECORD)?;
    }
    Ok(layers)
}

/// Sets the script of faults, and removes all other faults.
pub fn set_script(layers: &mut Layers, lines: &[Line]) -> Result<(), Failure> {
    let lines = serde_yaml::to_value(lines).map_err(|e| Failure::usage(e.to_string()))?;
    let schedule = Value::Mapping([(Value::from("script"), lines)].into_iter().collect());
    layers.set("schedule", schedule, RECORD)
}

/// Makes the schedule a story with these steps. They were recorded, and another cluster may elect other leaders, so none is demanded.
pub fn set_story(layers: &mut Layers, steps: &[Step]) -> Result<(), Failure> {
    layers.set("run.optional_steps", true.into(), RECORD)?;
    let key = (layers.config()?.schedule.story()).and_then(|it| it.with_steps(steps).key());
    let mut steps = Value::from_iter(steps.iter().map(Step::to_string));
    if let Some(key) = key {
        steps = Value::Mapping([(key.into(), steps)].into_iter().collect());
    }
    layers.set(
        "schedule",
        Value::Mapping([(STORY.into(), steps)].into_iter().collect()),
        RECORD,
    )
}

/// Returns the time by which each fault that waits for a moment has ended, even if the moment comes late.
pub fn awaited_until(lines: &[Line]) -> Duration {
    let ends = lines.iter().filter_map(|line| {
        let within = line.on.and_then(Trigger::cue)?.within().unwrap_or_default();
        Some(line.at.unwrap_or_default().0 + within.0 + line.lasting?.max + MARGIN)
    });
    Duration::from_secs(ends.max().unwrap_or_default().as_secs_f64().ceil() as u64)
}

/// Returns the lines for the file of a bug. Its faults strike even if a fix has removed their moments.
pub fn outliving_a_fix(lines: &[Line]) -> Vec<Line> {
    let mut lines = lines.to_vec();
    for line in &mut lines {
        if let Some(Trigger::Moment(cue)) = &mut line.on {
            *cue = cue.anyway();
        }
    }
    lines
}

/// Formats a configuration whose script has these lines. Its paths are relative to `file`.
pub fn text(layers: &Layers, lines: &[Line], file: &Path) -> Result<String, Failure> {
    let mut changed = layers.for_file(file).changed();
    // The defaults of an adapter are known only by its whole path.
    if let (Some(options), own) = (changed["target"].as_mapping_mut(), layers.changed()) {
        options.retain(|key, _| own["target"].get(key).is_some());
    }
    let schedule = layers.config()?.schedule;
    let (mut text, crashes) = (String::new(), schedule.crashes().is_some());
    let story = schedule
        .story()
        .and_then(|it| Some((it.key(), it.steps()?)));
    // The options of an injected fault are not in its step.
    let injects = (story.iter().flat_map(|it| it.1)).any(|it| matches!(it.verb, Verb::Inject(_)));
    for (key, value) in changed.as_mapping().into_iter().flatten() {
        if crashes || (injects || key != "faults") && key != "schedule" {
            text.push_str(&format!("{}: {}\n", flow(key), flow(value)));
        }
    }
    if let Some((key, steps)) = story {
        let (key, indent) = key.map_or((String::new(), ""), |it| (format!("    {it}:\n"), "  "));
        let steps = steps
            .iter()
            .map(|step| format!("{indent}    - {}\n", flow(&step.to_string().into())));
        return Ok(text + "schedule:\n  story:\n" + &key + &String::from_iter(steps));
    }
    text.push_str(match lines.is_empty() {
        true if crashes => "",
        true => "faults: none\n",
        false => "schedule:\n  script:\n",
    });
    for line in &outliving_a_fix(lines) {
        let was = line
            .was
            .as_ref()
            .map(|it| format!("  # {}", inert(it, VALUE)));
        let line = serde_yaml::to_value(Line {
            was: None,
            ..line.clone()
        });
        let line = line.map_err(|e| Failure::usage(e.to_string()))?;
        text.push_str(&format!(
            "    - {}{}\n",
            flow(&line),
            was.unwrap_or_default()
        ));
    }
    Ok(text)
}

/// Formats a value as YAML on one line.
fn flow(value: &Value) -> String {
    match value {
        Value::Mapping(map) if !map.is_empty() => {
            let entries = map.iter().map(|(k, v)| format!("{}: {}", flow(k), flow(v)));
            format!("{{ {} }}", Vec::from_iter(entries).join(", "))
        }
        Value::Sequence(all) => format!("[{}]", Vec::from_iter(all.iter().map(flow)).join(", ")),
        Value::String(text) if is_plain(text) => text.clone(),
        // JSON is valid YAML.
        other => serde_json::to_string(other).unwrap_or_default(),
    }
}

/// Returns true if a text needs no quotes.
fn is_plain(text: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./+ ".contains(c);
    text.starts_with(char::is_alphanumeric)
        && text.chars().all(plain)
        && serde_yaml::from_str::<Value>(text).is_ok_and(|read| read == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_on_one_line_reads_back_the_same() {
        let text =
            "{ a.b: '15.20', c: [1, 'true', 'x, y', '#', 3s, {}], d: null, e: '', f: '0x1f' }";
        let value: Value = serde_yaml::from_str(text).unwrap();
        assert_eq!(serde_yaml::from_str::<Value>(&flow(&value)).unwrap(), value);
        assert!(flow(&value).contains(" 3s,"));
    }
}
