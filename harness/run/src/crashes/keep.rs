//! Keeps trials. They are recorded in memory, and the few that matter become the folders of runs. Such a folder has all that is needed to
//! try its state again.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use agent::crashes::Filling;
use analysis::{crashes::Tally, record::Record};
use exit::Failure;
use output::ui::Ui;
use process::signals::Signals;
use runner::store::{HISTORY, META, RunDir, Store, run_suffix};
use store::recorded::{causes, logs, remains, server_settings};

use super::{
    Plan,
    crash::Crash,
    record::first_start,
    trial::{Attempt, End, Tried},
    trial_runner::TrialRunner,
    work_queue::WorkQueue,
};
use crate::{
    drive::{AnalyzedRun, circumstances},
    judge::judge,
    random,
};

/// The beginning of the name of a scratch folder.
const SCRATCH: &str = "schism-crashes-";
/// The age at which a scratch folder certainly has its lock.
const LOCKED: Duration = Duration::from_secs(10);

fn broken(path: &Path) -> impl FnOnce(io::Error) -> Failure {
    move |e| Failure::infrastructure(format!("{}: {e}", path.display()))
}

/// The folder for the records of trials.
pub(super) struct Scratch {
    dir: tempfile::TempDir,
    _lock: File,
}

impl Scratch {
    /// Makes the folder, and removes those that killed runs have left.
    pub(super) fn new() -> Result<Self, Failure> {
        let home = Some(PathBuf::from("/dev/shm"))
            .filter(|it| it.is_dir())
            .unwrap_or_else(std::env::temp_dir);
        for name in logs::entries(&home)
            .iter()
            .filter(|name| name.starts_with(SCRATCH))
        {
            let path = home.join(name);
            let is_old = fs::symlink_metadata(&path).is_ok_and(|it| {
                it.is_dir()
                    && it
                        .modified()
                        .is_ok_and(|at| at.elapsed().is_ok_and(|age| age > LOCKED))
            });
            if is_old && File::open(&path).is_ok_and(|it| it.try_lock().is_ok()) {
                // Another run may be doing the same.
                let _ = fs::remove_dir_all(path);
            }
        }
        let dir = tempfile::Builder::new()
            .prefix(SCRATCH)
            .tempdir_in(&home)
            .map_err(broken(&home))?;
        let lock = File::open(&dir).and_then(|it| it.lock().map(|()| it));
        Ok(Self {
            _lock: lock.map_err(broken(dir.path()))?,
            dir,
        })
    }

    /// Returns a new store in the folder.
    pub(super) fn store(&self) -> Result<Store, Failure> {
        Ok(Store::open(self.dir.path().join(random()?.to_string()))?)
    }
}

/// Offers the last trial of a runner to the work queue. If it is wanted, fetches the logs, and for a bug also the directories.
pub(super) fn offer(
    plan: &Plan<'_>,
    runner: &mut TrialRunner,
    work_queue: &WorkQueue,
    tried: Tried,
    fillings: Option<&[Filling]>,
) -> Result<(), Failure> {
    if !work_queue.lock().wants(&tried) {
        return Ok(());
    }
    let End::Failed(mark) = &tried.end else {
        logs::collect(&runner.cluster, &**runner.service.system(), &tried.dir);
        work_queue.lock().keep(tried);
        return Ok(());
    };
    let crash = tried.crash.as_ref().and_then(|it| it.faults.last());
    let after = crash.map_or("the recording".to_owned(), |it| format!("a {}", it.what));
    plan.ui.note(&reports::escape::inert(
        &format!("✗ {}, after {after}", tried.title),
        500,
    ));
    let sought = plan.options.cause.as_ref().zip(tried.diagnosis.as_ref());
    if plan.config.run.fail_fast && !mark.is_documented()
        || sought.is_some_and(|(cause, found)| cause.is(&found.cause))
    {
        work_queue.close();
        plan.stop.stop();
    }
    let saved = tried
        .crash
        .as_ref()
        .zip(fillings)
        .map_or(Ok(()), |(crash, fillings)| {
            runner.trial_nodes.fill(fillings, None)?;
            for (node, archives) in runner.trial_nodes.pack(remains::MOST)? {
                for (archive, number) in archives.into_iter().zip(1..) {
                    let path = tried.dir.file(&remains::name(&node, number))?;
                    remains::compress(archive, &path).map_err(broken(&path))?;
                }
            }
            tried
                .diagnosis
                .iter()
                .try_for_each(|it| tried.dir.write_json(causes::FILE, it))?;
            Ok(tried.dir.write_json(remains::CRASH, crash)?)
        });
    work_queue.lock().keep(tried);
    saved
}

/// Tries the state that the folder of an earlier run has.
pub(super) fn again(
    plan: &mut Plan<'_>,
    runner: &mut TrialRunner,
    state: &Path,
    dir: &RunDir,
) -> Result<WorkQueue, Failure> {
    let refused = |file: &str, why: &dyn std::fmt::Display| {
        Failure::usage(format!(
            "schedule.crashes.state: {}: {why}; name the folder of a run that has found a bug in a crash state",
            state.join(file).display()
        ))
    };
    let read = |file: &str| fs::read(state.join(file)).map_err(|e| refused(file, &e));
    let mut crash =
        serde_json::from_slice(&read(remains::CRASH)?).map_err(|e| refused(remains::CRASH, &e))?;
    migrate::crash(&mut crash);
    let crash: Crash = serde_json::from_value(crash).map_err(|e| refused(remains::CRASH, &e))?;
    if !remains::are_whole(state) {
        return Err(Failure::usage(format!(
            "schedule.crashes.state: {} lacks the volumes that had your own files; repeat that run with `schism repro`",
            state.display()
        )));
    }
    let (was, is) = (Record::read(state)?.meta, &plan.meta);
    if (&was.target, &was.workload, &was.nodes, &was.seed)
        != (&is.target, &is.workload, &is.nodes, &is.seed)
    {
        return Err(Failure::usage(format!(
            "schedule.crashes.state: {} needs the target {}, the workload {}, --lab {} and --seed {}",
            state.display(),
            was.target,
            was.workload,
            was.nodes.len(),
            was.seed.unwrap_or_default()
        )));
    }
    let (places, mut fillings) = (runner.trial_nodes.places(), Vec::new());
    for of_node in places.chunk_by(|one, other| one.0 == other.0) {
        for ((node, _), number) in of_node.iter().zip(1..) {
            let name = remains::name(node, number);
            let tar = zstd::decode_all(&read(&name)?[..]).map_err(|e| refused(&name, &e))?;
            fillings.push(Filling::archived(tar));
        }
    }
    let journal = read(HISTORY)?;
    first_start(plan, runner, dir)?;
    plan.ui.phase("states", Duration::ZERO);
    let attempt = Attempt {
        fillings,
        crash,
        twin: None,
        journal: &journal,
        records: false,
        gate: &|_, _| None,
    };
    let (tried, work_queue) = (runner.try_state(plan, &attempt)?, WorkQueue::new(plan));
    plan.go_on()?;
    work_queue.lock().tally.states = 1;
    let limit = "these directories were written by the program of that run, so they show a fix of its recovery, but none of how it writes; \
                 `schism shrink` on that run writes a file that records anew";
    work_queue.lock().tally.notes.push(limit.to_owned());
    work_queue.lock().count(&tried.end);
    offer(plan, runner, &work_queue, tried, Some(&attempt.fillings))?;
    Ok(work_queue)
}

/// Makes the first bug the run `dir`, and each further bug a run beside it. Without a bug, the run is the example.
pub(super) fn conclude(
    work_queue: WorkQueue,
    dir: RunDir,
    runs: &Path,
    signals: &Signals,
    ui: &Arc<Ui>,
) -> Result<AnalyzedRun, Failure> {
    let mut shared = work_queue.lock();
    let (mut tally, mut kept) = (shared.tally.clone(), std::mem::take(&mut shared.bugs));
    kept.sort_by_key(|bug| {
        (
            matches!(&bug.end, End::Failed(mark) if mark.is_documented()),
            bug.diagnosis
                .as_ref()
                .is_some_and(|it| it.cause.first_start),
        )
    });
    kept.extend(shared.example.take().filter(|_| kept.is_empty()));
    ui.note(&tally.words());
    tally.notes.iter().for_each(|note| ui.note(note));
    ui.phase("check", Duration::ZERO);
    let (store, mut dirs) = (Store::open(runs)?, vec![dir.clone()]);
    let name = |up: usize| {
        dir.path()
            .ancestors()
            .nth(up)
            .and_then(Path::file_name)
            .unwrap_or_default()
            .to_string_lossy()
    };
    for _ in 1..kept.len() {
        let now = chrono::Utc::now();
        let other = store.create(&name(2), &name(1), now, &run_suffix(now, random()?))?;
        if let Some(settings) = server_settings::read(dir.path()) {
            other.write_text(server_settings::FILE, &settings)?;
        }
        dirs.push(other);
    }
    store.make_latest(&dir)?;
    tally.others = dirs[1..].iter().map(RunDir::id).collect();
    let (mut judged, mut unwritten) = (Vec::new(), Vec::new());
    for (tried, dir) in kept.iter().zip(dirs) {
        if !tried.dir.path().join(META).exists() {
            return Err(Failure::infrastructure(format!(
                "the state got no verdict: {:?}",
                tried.end
            )));
        }
        let mut meta = Record::read(tried.dir.path())?.meta;
        meta.run = dir.id();
        copy(tried.dir.path(), dir.path()).map_err(broken(dir.path()))?;
        dir.write_json(META, &meta)?;
        dir.write_json(Tally::FILE, &tally)?;
        tally.others.clear();
        let (report, error) = judge(&dir, circumstances(&dir, meta)?, signals)?;
        unwritten.extend(error);
        judged.push((dir, report));
    }
    let (dir, report) = judged.remove(0);
    Ok(AnalyzedRun {
        report,
        broken: unwritten,
        unhealed: false,
        failure: None,
        dir,
        others: judged,
    })
}

/// Copies the record of a trial.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for name in logs::entries(from)
        .iter()
        .filter(|name| *name != runner::store::STATE)
    {
        match from.join(name) {
            inner if inner.is_dir() => copy(&inner, &to.join(name))?,
            file => drop(fs::copy(file, to.join(name))?),
        }
    }
    Ok(())
}
