//! `schism accept`: accepts bugs as known. This is the only command that writes `baseline.yaml`.

use std::io::BufRead;

use args::AcceptArgs;
use cause::Cause;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use reports::{
    across::{Accepted, Entry, Fingerprint, Index, Overview, Seen},
    escape::{PROSE, VALUE, inert},
    hunt::Bug,
};
use runner::store::Store;
use store::{
    publish::{baseline, baseline::Known, bugs, index, overview::Folder, rejudge},
    recorded::{causes, remains::CRASH},
};

/// Accepts the given findings, or removes one entry from the baseline. With `--review`, asks the user what to accept and remove.
pub(crate) fn accept(args: &AcceptArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let store = terminal.store()?;
    let mut editor = Editor {
        args,
        terminal,
        known: baseline::read(terminal.baseline())?,
        recorded: index::completed(&store, &mut index::Glances::new())?,
        store,
    };
    if args.review {
        editor.review()?;
    } else {
        let said = match &args.remove {
            Some(id) => editor.remove(&id.parse().map_err(Failure::usage)?)?,
            None => editor.add(&args.what)?,
        };
        editor.save()?;
        terminal.print(&said);
    }
    if editor.store.root().join(index::PAGE).exists()
        && let Err(failure) = index::render(&editor.store, &editor.known)
    {
        terminal.say(&format!("⚠ {}\n", failure.message));
    }
    Ok(Exit::Pass)
}

/// The baseline while it is changed.
struct Editor<'a> {
    args: &'a AcceptArgs,
    terminal: &'a Terminal,
    store: Store,
    known: Known,
    /// The index as it is stored: each finding has its own fingerprint.
    recorded: Index,
}

impl Editor<'_> {
    fn save(&self) -> Result<(), Failure> {
        baseline::write(self.terminal.baseline(), &self.known)
    }

    /// Returns the folder of runs under the baseline as it is now.
    fn overview(&self) -> Result<Overview, Failure> {
        Ok(Folder::read(&self.store, self.recorded.clone(), &self.known)?.overview)
    }

    fn remove(&mut self, id: &Fingerprint) -> Result<String, Failure> {
        match self.known.entries.remove(id) {
            true => Ok(format!("removed: {id}\n")),
            false => Err(Failure::usage(format!(
                "{} has no entry {id}",
                self.terminal.baseline().display()
            ))),
        }
    }

    /// Accepts what the argument names: the bug of a hunt or of a run, all findings of a run, or one of them. Returns what to print.
    fn add(&mut self, what: &str) -> Result<String, Failure> {
        if let Some((record, bug)) = hunt::find(what, &self.store, self.terminal) {
            return Ok(self.add_of_hunt(&record.hunt, &bug, record.causes.get(&bug.id)));
        }
        if let Ok(id) = what.parse::<Fingerprint>() {
            return self.add_by_id(&id);
        }
        let (run, number) = rejudge::split(what);
        let dir = self.store.resolve(run)?;
        // Each run with crash states finds its causes, so it can be held against one.
        let is_of_states = number.is_none() && dir.path().join(CRASH).exists();
        if let Some(found) =
            causes::diagnosis(dir.path()).filter(|it| it.cause.tested && is_of_states)
        {
            let report = rejudge::run(&dir, self.terminal)?.report;
            let (id, sentence) = (
                found.cause.id(&report.meta.target),
                report.headline.unwrap_or_default(),
            );
            let entry = Accepted {
                setup: Some(report.meta.setup).filter(|it| !it.is_empty()),
                ..self.entry(&id, &report.meta.target, &sentence)
            };
            self.enter(entry, Some(found.cause));
            return Ok(format!("accepted: {id}  {sentence}\n"));
        }
        let entry = self
            .recorded
            .entries
            .iter()
            .find(|it| it.id == dir.id())
            .cloned()
            .ok_or_else(|| {
                Failure::usage(format!(
                    "{run} is not in the index; rebuild it with `schism index --rebuild`"
                ))
            })?;
        let chosen = Vec::from_iter(
            entry
                .findings
                .iter()
                .filter(|it| number.is_none_or(|number| number == it.number)),
        );
        if chosen.is_empty() {
            return Err(Failure::usage(format!(
                "{what} matches no finding; the number of findings in {} is {}",
                entry.id,
                entry.findings.len()
            )));
        }
        let each = chosen.into_iter();
        each.map(|found| self.add_of_run(&entry, found, None))
            .collect()
    }

    fn add_of_hunt(
        &mut self,
        hunt: &reports::hunt::Hunt,
        bug: &Bug,
        cause: Option<&Cause>,
    ) -> String {
        let setup = bugs::setup_of(bug, &self.recorded);
        for id in [&bug.id]
            .into_iter()
            .chain(bug.also.iter().filter(|_| cause.is_none()))
        {
            let entry = Accepted {
                setup: setup.clone(),
                ..self.entry(id, &hunt.system, hunt.sentence(bug))
            };
            self.enter(entry, cause.cloned());
        }
        match cause {
            None => self.terminal.say(&format!("{}\n", hunt::too_wide(&bug.id))),
            Some(it) if it.is_narrow() => {}
            Some(_) => self.terminal.say("this cause is wide: it covers any flaw that does the same harm after such faults\n"),
        }
        let all = self.overview().unwrap_or_default();
        let is_apart = |it: &&Bug| all.bug(&it.id).is_none_or(|it| it.id != bug.id);
        for other in hunt.below(bug).into_iter().filter(is_apart) {
            self.terminal.say(&format!(
                "not accepted: {}, which is only perhaps the same\n",
                other.id
            ));
        }
        format!(
            "accepted: {}  {}\n",
            bug.id,
            inert(hunt.sentence(bug), PROSE)
        )
    }

    /// Accepts the bug with this id, or else that of the first finding with this fingerprint.
    fn add_by_id(&mut self, id: &Fingerprint) -> Result<String, Failure> {
        let first = |index: &Index| {
            index.entries.iter().enumerate().find_map(|(run, it)| {
                Some((
                    run,
                    it.findings.iter().position(|it| it.fingerprint == *id)?,
                ))
            })
        };
        let (run, at) = first(&self.overview()?.index)
            .or_else(|| first(&self.recorded))
            .ok_or_else(|| {
                Failure::usage(format!(
                    "no run has a finding {id}; `schism index` lists all findings. For a finding of a CI job, first unpack \
                     its artifact into the folder of runs"
                ))
            })?;
        let run = self.recorded.entries[run].clone();
        self.add_of_run(&run, &run.findings[at], Some(id))
    }

    /// Accepts the bug of a finding. Unless an `id` is given, the entry has the finding's fingerprint, if no other bug has that.
    fn add_of_run(
        &mut self,
        run: &Entry,
        found: &Seen,
        id: Option<&Fingerprint>,
    ) -> Result<String, Failure> {
        let identity = bugs::identity(found);
        let mut id = id.unwrap_or(&found.fingerprint).clone();
        while let Some(own) = identity.iter().find(|own| {
            self.known
                .causes
                .get(&id)
                .is_some_and(|it| own.contradicts(it))
        }) {
            id = own.cause.id(id.as_str());
        }
        let entry = Accepted {
            target: Some(run.target.clone()),
            setup: Some(bugs::setup(run)),
            ..self.entry(&id, &run.case, &found.title)
        };
        // An entry that is accepted again keeps its cause, which experiments may have shown.
        let cause = self
            .known
            .causes
            .get(&id)
            .cloned()
            .or(identity.map(|it| it.cause));
        self.enter(entry, cause);
        Ok(format!("accepted: {}\n", told(&self.overview()?, &id)))
    }

    fn enter(&mut self, entry: Accepted, cause: Option<Cause>) {
        self.known
            .causes
            .extend(cause.map(|it| (entry.fingerprint.clone(), it)));
        self.known.entries.accept(entry);
    }

    fn entry(&self, id: &Fingerprint, case: &str, title: &str) -> Accepted {
        let args = self.args;
        Accepted {
            fingerprint: id.clone(),
            case: case.to_owned(),
            target: None,
            setup: None,
            title: title.to_owned(),
            issue: args.issue.as_deref().map(|text| inert(text, VALUE)),
            owner: args.owner.as_deref().map(|text| inert(text, VALUE)),
            since: baseline::today(),
            expires: args.expires,
            max_rate: args.max_rate,
        }
    }

    /// Asks whether to accept each open bug that is not yet accepted, then whether to remove each outdated entry of the baseline.
    /// A bug is open if it appeared in the newest run that could have shown it.
    ///
    /// Each answer is saved at once. The end of the input counts as `q` (quit).
    fn review(&mut self) -> Result<(), Failure> {
        let (today, all, terminal) = (baseline::today(), self.overview()?, self.terminal);
        let mut answers = std::io::stdin().lock().lines();
        let mut ask = |question: String| -> char {
            terminal.say(&format!("{question} [y/n/q] "));
            let answer = answers.next().and_then(Result::ok).unwrap_or_default();
            answer.trim().chars().next().unwrap_or('q')
        };
        let is_open = |id| all.board.find(id).is_none_or(|it| it.quiet == 0);
        let failing = all.bugs.iter().filter(|it| it.fails() && it.seen.is_some());
        for bug in failing.filter(|it| it.gone.is_none() && is_open(&it.id)) {
            match ask(format!("accept {}?", told(&all, &bug.id))) {
                'y' => self.add(bug.id.as_str())?,
                'n' => continue,
                _ => return Ok(()),
            };
            self.save()?;
        }
        let stale = self.known.stale(today, &all.board).into_iter();
        for (id, why) in Vec::from_iter(
            stale.map(|(it, why)| (it.fingerprint.clone(), format!("{}: {why}", it.title))),
        ) {
            match ask(format!("remove {id}  {why}?")) {
                'y' => self.remove(&id)?,
                'n' => continue,
                _ => return Ok(()),
            };
            self.save()?;
        }
        Ok(())
    }
}

/// Returns the id and the title of a bug, and its rate if runs have one.
fn told(all: &Overview, id: &Fingerprint) -> String {
    let title = all.bug(id).map_or("", |it| &it.title);
    let row = all.board.find(id).filter(|it| it.rate.of > 0);
    let rate = row.map(|it| format!(" ({}), seen in {}", it.case, it.rate.text()));
    format!("{id}  {title}{}", rate.unwrap_or_default())
}
