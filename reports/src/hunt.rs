//! The result of a hunt, and its page: the bugs first, then what was tried. The page loads nothing and runs no script.

mod account;
mod covered;
mod evidence;
mod filesystems;
mod moments;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use askama::Template;
use chrono::{DateTime, Utc};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::{
    account::{Account, Unseen},
    covered::{Covered, Feature, LeftOut},
    evidence::{Evidence, Requirement},
    filesystems::{Trial, Trials},
    moments::{Moments, Strikes},
};
use crate::{
    across::{self, Ending, Files, Fingerprint, Overview, POLICY, bugs},
    escape::{PROSE, inert},
    number::{count, short_digests},
};

/// The name of the folder with the folders of all hunts.
pub const HUNTS: &str = "hunts";
/// The name of the folder in which the runs of hunts are, in place of the names of their faults.
pub const RUNS: &str = "hunt";
/// The file name of a hunt's page.
pub const PAGE: &str = "hunt.html";
/// The file name of the page that shows several hunts as one.
pub const MERGED_PAGE: &str = "merged.html";
/// The largest number of moments, of clusters and of each sort of lead that the page lists.
const MAX_ROWS: usize = 300;

/// What a hunt has done and found so far.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Hunt {
    /// The id of the hunt, which is the name of its folder.
    pub id: String,
    /// The name of the system.
    pub system: String,
    /// The version that the server reports.
    pub version: Option<String>,
    /// The release to which nodes are upgraded, if any.
    pub upgrade_to: Option<String>,
    /// The time at which the hunt began.
    pub started: DateTime<Utc>,
    /// The seed of the hunt's choices.
    pub seed: String,
    /// The part of a larger hunt, such as `1/4`.
    pub shard: Option<String>,
    /// The duration so far.
    pub seconds: f64,
    /// The exit code, if the hunt has ended.
    pub exit: Option<u8>,
    /// The bugs, and the other findings that are listed once.
    pub bugs: Vec<Bug>,
    /// The clusters of the search, in the order in which they ended. Those that repeat a bug are left out.
    pub clusters: Vec<Cluster>,
    /// For each moment that no earlier hunt had seen, the second at which this one saw it.
    pub discoveries: BTreeMap<String, f64>,
    /// Whether the user or an error ended the hunt before its time.
    pub stopped: bool,
    /// What was possible and what was done. Records of early releases lack it.
    pub covered: Option<Covered>,
    /// What the runs saw of the nodes without failing for it.
    pub leads: Vec<Lead>,
    /// The tries on real filesystems of the bugs that need a power failure, by their ids.
    pub filesystems: BTreeMap<String, Trials>,
    /// For the bugs that were found with shorter timers, the words that follow their rates, by their ids.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub paces: BTreeMap<String, String>,
    /// Whether all runs used the same servers, with the data that earlier runs left.
    pub reuses_nodes: bool,
    /// The harm and the cause of the bugs, by their ids.
    pub accounts: BTreeMap<String, Account>,
    /// The bugs of earlier hunts that this one has not seen.
    pub unseen: Vec<Unseen>,
}

/// Warnings of one kind about the nodes: like lines in their logs, or failures that were excused and have like last words.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Lead {
    /// What all the warnings of the group have in common.
    pub signature: String,
    /// The first of them: a line of a log, or the last words of a process.
    pub said: String,
    /// Why the failure was excused. A line in a log has no excuse.
    pub excuse: Option<String>,
    /// The number of lines or failures.
    pub times: u64,
    /// The number of clusters that showed them.
    pub seen: u64,
    /// The cluster that showed the first, in a few words.
    pub cluster: String,
    /// The folder of a run that shows it, within the folder of runs, if one was kept.
    pub run: Option<String>,
}

impl Lead {
    /// Adds this to its group in a list, or else to the end of the list. Returns true if the group is new.
    pub fn join(self, all: &mut Vec<Self>) -> bool {
        let is_like = |it: &&mut Self| {
            it.signature == self.signature && it.excuse.is_some() == self.excuse.is_some()
        };
        let Some(group) = all.iter_mut().find(is_like) else {
            all.push(self);
            return true;
        };
        group.times += self.times;
        group.seen += self.seen;
        group.run = group.run.take().or(self.run);
        false
    }
}

/// One run of a hunt.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Cluster {
    /// The second of the hunt at which the run began.
    pub began: f64,
    /// The duration of the run.
    pub seconds: f64,
    /// What was drawn, in a few words.
    pub what: String,
    /// The name of the workload.
    #[serde(default)]
    pub workload: String,
    /// Those of its workloads that got no verdict, although the others did.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub undecided: BTreeSet<String>,
    /// How the run ended.
    pub verdict: Ending,
    /// The findings, the doubts or the error, in a few words.
    pub why: String,
    /// The number of faults that were injected.
    pub faults: u64,
    /// Their kinds, such as `kill`.
    #[serde(default)]
    pub kinds: BTreeSet<String>,
    /// The run's folder within the folder of runs, if it was kept.
    pub run: Option<String>,
}

/// Findings that probably have one cause.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Bug {
    /// The id, which later hunts keep. In a record without accounts, it stands for a symptom, and else for a cause.
    pub id: Fingerprint,
    /// The ids of the entries or symptoms that were joined with it.
    pub also: Vec<Fingerprint>,
    /// Whether the entry counts as a bug.
    pub standing: Standing,
    /// The code of the first finding.
    pub code: String,
    /// The title of the first finding.
    pub title: String,
    /// The explanation of the first finding.
    pub explanation: String,
    /// The documented behaviour that explains the finding, if any.
    pub caveat: Option<String>,
    /// The cluster that showed it first, in a few words.
    pub cluster: String,
    /// The second of the hunt at which it was first seen.
    pub first: f64,
    /// The number of clusters of the search that showed it.
    pub seen: u64,
    /// The number of fresh clusters on which it was tried again.
    pub tries: u32,
    /// How many of those showed it.
    pub hits: u32,
    /// The moments that bring it about.
    pub moments: Vec<String>,
    /// The folder of a run that shows it, within the folder of runs.
    pub run: String,
    /// The configuration that repeats it.
    pub recipe: Option<String>,
}

/// What an entry means for the verdict. The most serious comes first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// It is a bug, and not in the baseline.
    New,
    /// A slow machine may have caused it, and it has not appeared on a fresh cluster.
    Doubtful,
    /// The baseline accepts it.
    Known,
    /// The system's documentation allows it.
    Documented,
}

/// What was tried at each moment, in each way of striking.
pub type Map = BTreeMap<String, BTreeMap<String, Strikes>>;

/// For some entries of a hunt, the id of the bug to which they belong.
pub type Aliases = BTreeMap<Fingerprint, Fingerprint>;

impl Standing {
    /// Returns the standing as a label.
    pub fn word(self) -> &'static str {
        match self {
            Self::New => "bug",
            Self::Doubtful => "doubtful",
            Self::Known => "known bug",
            Self::Documented => "documented behaviour",
        }
    }
}

impl Bug {
    /// Returns how often the bug appeared again, in words.
    pub fn rate(&self) -> String {
        match (self.hits, self.tries) {
            (_, 0) => "not tried again".to_owned(),
            (0, tries) => format!("not confirmed: 0 of {tries} fresh clusters"),
            (hits, tries) => format!("confirmed on {hits} of {tries} fresh clusters"),
        }
    }
}

impl Hunt {
    /// Returns how often a bug appeared again, in words.
    pub fn rate(&self, bug: &Bug) -> String {
        match (bug.hits, bug.tries) {
            (hits, tries @ 1..) if self.reuses_nodes => {
                format!("seen again in {hits} of {tries} tries on the same servers and data")
            }
            _ => bug.rate() + self.paces.get(bug.id.as_str()).map_or("", String::as_str),
        }
    }

    /// Returns the number of entries with this standing.
    pub fn count(&self, standing: Standing) -> u64 {
        self.bugs.iter().filter(|b| b.standing == standing).count() as u64
    }

    /// Returns the tries of a bug on real filesystems, if it needs a power failure.
    pub fn trials(&self, bug: &Bug) -> Option<&Trials> {
        self.filesystems.get(bug.id.as_str())
    }

    /// Returns the bugs, the most serious first. Among equals, those that real filesystems show come first, and those of the simulated
    /// disk alone last.
    pub fn ranked(&self) -> Vec<&Bug> {
        let mut bugs = Vec::from_iter(&self.bugs);
        bugs.sort_by_key(|bug| {
            let is = |test: fn(&Trials) -> bool| self.trials(bug).is_some_and(test);
            (
                bug.standing,
                self.account(bug).map(|it| it.rank),
                !is(Trials::have_shown),
                is(Trials::are_in_vain),
            )
        });
        bugs
    }

    /// Returns the result in a few words: `2 bugs in etcd 3.4.23`.
    pub fn headline(&self) -> String {
        let bugs = match (self.count(Standing::New), self.count(Standing::Known)) {
            (0, 0) => "no bug found".to_owned(),
            (0, _) => "no new bug found".to_owned(),
            (n, _) => {
                let below = self
                    .bugs
                    .iter()
                    .filter(|it| it.standing == Standing::New && self.above(it).is_some());
                count(n - below.count() as u64, "bug", "bugs")
            }
        };
        let version = short_digests(self.version.as_deref().unwrap_or_default());
        let found = format!("{bugs} in {} {version}", self.system);
        let until = match self.count(Standing::New) {
            0 if self.stopped => " before the hunt was stopped",
            0 if !self.lacks().is_empty() => ", but too little was tested",
            _ => "",
        };
        let tour = match &self.covered {
            Some(it) if it.tour_ran_out => "; the budget ended before the smoke test did",
            Some(it) if it.tour_given_up => "; the smoke test was given up",
            _ => "",
        };
        inert(&format!("{}{until}{tour}", found.trim()), PROSE)
    }

    /// Returns the groups of excused failures, or else those of lines in logs.
    pub fn leads(&self, excused: bool) -> Vec<&Lead> {
        let all = self.leads.iter();
        all.filter(|it| it.excuse.is_some() == excused).collect()
    }

    /// Returns the work so far in one line: `12 clusters · 340 faults · struck at 54 of 61 file operations, none new for 20:00`.
    pub fn work(&self, map: &Map) -> String {
        let faults = count(self.faults(), "fault", "faults");
        let mut parts = vec![
            count(self.clusters.len() as u64, "cluster", "clusters"),
            faults + &self.among_faults(),
        ];
        if !map.is_empty() {
            let mut part = Moments::of(map).words();
            let quiet = self.seconds - self.discoveries.values().copied().fold(0.0, f64::max);
            if quiet >= 120.0 {
                part.push_str(&format!(", none new for {}", clock(quiet)));
            }
            parts.push(part);
        }
        parts.join(" · ")
    }

    /// Returns the hunt with the title and the standing that each of its bugs has today. `aliases` are those of [`across::Hunted`].
    pub(crate) fn today(&self, aliases: &Aliases, all: &Overview) -> Self {
        let mut hunt = self.clone();
        let entries = hunt.bugs.iter_mut();
        for entry in entries.filter(|it| it.standing != Standing::Documented) {
            let Some(bug) = all.bug(aliases.get(&entry.id).unwrap_or(&entry.id)) else {
                continue;
            };
            entry.standing = match entry.standing {
                _ if bug.standing.is_known() => Standing::Known,
                Standing::Known => Standing::New,
                other => other,
            };
            match hunt.accounts.get_mut(entry.id.as_str()) {
                Some(account) => account.sentence.clone_from(&bug.title),
                None => entry.title.clone_from(&bug.title),
            }
        }
        for old in &mut hunt.unseen {
            if let Some(bug) = old.id.parse().ok().and_then(|id| all.bug(&id)) {
                old.sentence.clone_from(&bug.title);
            }
        }
        hunt
    }

    /// Returns the page as the hunt itself knows it. It belongs in the hunt's [`folder`].
    pub fn page(&self, map: &Map) -> String {
        self.page_among(map, &Aliases::new(), &Overview::default(), Files::ALL)
    }

    /// Returns the page with what the whole folder of runs says about its bugs.
    pub fn page_among(
        &self,
        map: &Map,
        aliases: &Aliases,
        all: &Overview,
        files: Files<'_>,
    ) -> String {
        let hunt = &self.today(aliases, all);
        let bugs = hunt.listed();
        let mut ways = Vec::from_iter(map.values().flat_map(BTreeMap::keys));
        ways.sort();
        ways.dedup();
        let rows = map.iter().map(|(moment, tried)| Row {
            moment,
            bug: bugs.iter().find(|b| b.moments.contains(moment)).copied(),
            cells: Vec::from_iter(ways.iter().map(|way| tried.get(*way).copied())),
        });
        let mut rows = Vec::from_iter(rows);
        rows.sort_by_key(|row| (row.bug.is_none(), row.cells.iter().all(Option::is_none)));
        rows.truncate(MAX_ROWS);
        let page = Page {
            h: hunt,
            aliases,
            all,
            files,
            map,
            bugs,
            ways,
            rows,
        };
        page.render().expect("the template writes to memory")
    }

    /// Returns the number of faults that were tried. Each crash state is one.
    fn faults(&self) -> u64 {
        let live: u64 = self.clusters.iter().map(|cluster| cluster.faults).sum();
        live + self.covered.as_ref().map_or(0, |it| it.states)
    }

    /// Returns the words that follow that number.
    fn among_faults(&self) -> String {
        self.states().map_or(String::new(), |it| format!(" ({it})"))
    }
}

/// Returns the folder of a hunt, within the folder of runs.
pub fn folder(id: &str) -> String {
    format!("{HUNTS}/{id}")
}

/// Formats seconds as `12:05` or `1:00:30`.
pub fn clock(seconds: f64) -> String {
    let whole = Duration::try_from_secs_f64(seconds).map_or(0, |time| time.as_secs());
    match (whole / 3600, whole / 60 % 60, whole % 60) {
        (0, minutes, seconds) => format!("{minutes}:{seconds:02}"),
        (hours, minutes, seconds) => format!("{hours}:{minutes:02}:{seconds:02}"),
    }
}

struct Row<'a> {
    moment: &'a str,
    bug: Option<&'a Bug>,
    cells: Vec<Option<Strikes>>,
}

#[derive(Template)]
#[template(path = "hunt.html")]
struct Page<'a> {
    h: &'a Hunt,
    aliases: &'a Aliases,
    all: &'a Overview,
    files: Files<'a>,
    map: &'a Map,
    bugs: Vec<&'a Bug>,
    ways: Vec<&'a String>,
    rows: Vec<Row<'a>>,
}

/// The functions that the template calls.
impl Page<'_> {
    fn class(&self) -> &'static str {
        match (self.h.count(Standing::New), self.h.exit) {
            (1.., _) => "fail",
            (0, Some(0 | 1)) if !self.h.stopped && self.h.lacks().is_empty() => "pass",
            _ => "unknown",
        }
    }

    fn tone(&self, bug: &Bug) -> &'static str {
        match bug.standing {
            Standing::New => "fail",
            Standing::Doubtful => "unknown",
            Standing::Known => "known",
            Standing::Documented => "allowed",
        }
    }

    fn is_reported(&self, bug: &Bug) -> bool {
        bug.standing != Standing::Documented
    }

    /// Returns what the whole folder of runs says about an entry.
    fn whole(&self, entry: &Bug) -> Option<&across::Bug> {
        let id = self.aliases.get(&entry.id).unwrap_or(&entry.id);
        self.all.bug(id).filter(|_| self.is_reported(entry))
    }

    /// Returns the commands for an entry, each after what it does.
    fn commands(&self, entry: &Bug) -> Vec<(String, String)> {
        let rate = inert(&self.h.rate(entry), PROSE);
        let repeat = entry
            .recipe
            .iter()
            .map(|_| bugs::repeating(&entry.id, &rate));
        match (self.whole(entry), entry.standing) {
            (Some(bug), _) => bug.commands(),
            (_, Standing::Documented | Standing::Known) => Vec::new(),
            _ => repeat.chain([bugs::accepting(&entry.id)]).collect(),
        }
    }

    /// Returns the folder and the text of the file that repeats an entry's bug.
    fn recipe<'b>(&'b self, entry: &'b Bug) -> Option<(&'b str, &'b str)> {
        match self.whole(entry).and_then(|it| it.recipe.as_ref()) {
            Some(recipe) => Some((&recipe.run, &recipe.text)),
            None => Some((&entry.run, entry.recipe.as_ref()?)),
        }
    }

    /// Returns the addresses of an entry's files, each after its label.
    fn links(&self, entry: &Bug) -> Vec<(&'static str, String)> {
        let home = self.recipe(entry).map_or(&*entry.run, |it| it.0);
        let all = [
            ("bug.md", self.link(home, "bug.md")),
            (
                "schism.yaml",
                self.recipe(entry).and(self.link(home, "schism.yaml")),
            ),
            ("report of the run", self.link(&entry.run, "report.html")),
        ];
        all.into_iter()
            .filter_map(|it| Some((it.0, it.1?)))
            .collect()
    }

    fn tiles(&self) -> Vec<(String, String)> {
        let faults = format!("faults{}", self.h.among_faults());
        let mut tiles = vec![
            (clock(self.h.seconds), "spent".to_owned()),
            (self.h.clusters.len().to_string(), "clusters".to_owned()),
            (self.h.faults().to_string(), faults),
        ];
        let moments = Moments::of(self.map).tiles().into_iter();
        tiles.extend(moments.map(|(number, what)| (number, what.to_owned())));
        tiles
    }

    /// Returns whether there is more to list than one bug, whose card says it all.
    fn has_overview(&self) -> bool {
        self.bugs.len() > 1 || !self.h.unseen.is_empty()
    }

    /// Returns the lines about the faults that were not possible, or else the other lines of the coverage.
    fn coverage(&self, impossible: bool) -> Vec<(&'static str, String)> {
        let mut lines = self.h.coverage(self.map);
        lines.retain(|it| (it.0 == covered::IMPOSSIBLE) == impossible);
        lines
    }

    fn text(&self, text: &str) -> String {
        inert(text, PROSE)
    }

    fn lines(&self, text: &str) -> String {
        crate::escape::inert_lines(text, crate::escape::DOCUMENT)
    }

    fn clock(&self, seconds: &f64) -> String {
        clock(*seconds)
    }

    /// Returns the address of a file of a run, if it exists.
    fn link(&self, run: &str, file: &str) -> Option<String> {
        self.files.find(run, file).map(|it| format!("../../{it}"))
    }

    /// Returns the address of the report of a run that was kept.
    fn report(&self, run: &Option<String>) -> Option<String> {
        self.link(run.as_ref()?, "report.html")
    }

    fn clusters(&self) -> impl Iterator<Item = &Cluster> {
        self.h.clusters.iter().rev().take(MAX_ROWS)
    }

    /// Returns the sections of leads that are not empty: the id, the heading, the introduction and the groups of each.
    fn leads(&self) -> Vec<(&'static str, &'static str, &'static str, Vec<&Lead>)> {
        let mut all = vec![
            (
                "leads",
                "Suspicious log lines",
                "Lines in the logs that suggest a bug, and failures that you have made warnings. They fail no run.",
                self.h.leads(false),
            ),
            (
                "excused",
                "Expected failures",
                "Nodes that ended or did not serve, where a fault or the system's design allows it. Check that their words fit the expected failure.",
                self.h.leads(true),
            ),
        ];
        all.retain(|section| !section.3.is_empty());
        all
    }

    fn known_before(&self) -> usize {
        self.map.len().saturating_sub(self.h.discoveries.len())
    }

    /// Returns the horizontal position of a second of the hunt, from 0 to 100.
    fn x(&self, second: &f64) -> String {
        let share = second / self.h.seconds.max(1.0);
        format!("{:.2}", share.clamp(0.0, 1.0) * 100.0)
    }

    /// Returns the steps of the curve of moments, in a square of 100.
    fn curve(&self) -> String {
        let y = |n: usize| 100.0 - 100.0 * n as f64 / self.map.len().max(1) as f64;
        let mut seconds = Vec::from_iter(self.h.discoveries.values().copied());
        seconds.sort_by(f64::total_cmp);
        let steps = seconds.iter().zip(self.known_before() + 1..);
        let steps = steps.map(|(second, n)| format!("H{}V{:.2}", self.x(second), y(n)));
        let (first, steps) = (y(self.known_before()), String::from_iter(steps));
        format!("M0 {first:.2}{steps}H100")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_has_bugs_first_and_takes_no_markup_or_links_from_a_record() {
        let bug = |standing, title: &str| Bug {
            id: Fingerprint::new("x", "", title, []),
            also: Vec::new(),
            standing,
            code: "crashed".to_owned(),
            title: title.to_owned(),
            explanation: "<script>\u{202e}".to_owned(),
            caveat: None,
            cluster: String::new(),
            first: 1.0,
            seen: 1,
            tries: 5,
            hits: 4,
            moments: Vec::new(),
            run: "../../etc/\"x".to_owned(),
            recipe: Some("</pre><script>".to_owned()),
        };
        let hunt = Hunt {
            bugs: vec![
                bug(Standing::Documented, "meant"),
                bug(Standing::New, "bad"),
            ],
            leads: Vec::from_iter([None, Some("<script>".to_owned())].map(|excuse| Lead {
                said: "<script>\u{202e}".to_owned(),
                run: Some("../../etc".to_owned()),
                excuse,
                ..Lead::default()
            })),
            ..Hunt::default()
        };
        let ways = BTreeMap::from([(
            "kill".to_owned(),
            Strikes {
                not_reached: 2,
                ..Strikes::default()
            },
        )]);
        let page = hunt.page(&Map::from([("<script>".to_owned(), ways)]));
        let at = |text| page.find(text).unwrap();
        assert!(at(">bad<") < at(">meant<") && at(">meant<") < at("id=\"moments\""));
        assert!(at(">meant<") < at("id=\"leads\"") && at("id=\"leads\"") < at("id=\"excused\""));
        assert!(page.contains("4 of 5") && page.contains("not reached 2"));
        assert!(
            ["repro", "accept"].iter().all(|it| {
                page.contains(&format!("<code>schism {it} {}</code>", hunt.bugs[1].id))
            })
        );
        for bad in ["<script", "\u{202e}", "../../../"] {
            assert!(!page.contains(bad), "{bad}");
        }
    }
}
