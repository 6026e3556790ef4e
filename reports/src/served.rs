//! The HTML pages that need a running `schism serve`: a run in progress, parts of its history, and the list of its files.
//!
//! Each of the first two has static markup and one script. The content security policy of the page names the script by its hash. The script
//! may send requests only to the server that sent the page. It inserts the answers into the page as text, never as markup. All
//! links are relative, so the pages also work behind a proxy that adds a path prefix.

use askama::Template;
use history::Nanos;

use crate::html::hash;

const LIVE: &str = concat!(
    "\"use strict\";(() => {\n",
    include_str!("../templates/served/page.js"),
    include_str!("../templates/served/live.js"),
    "})();"
);

const HISTORY: &str = concat!(
    "\"use strict\";(() => {\n",
    include_str!("../templates/served/page.js"),
    include_str!("../templates/served/history.js"),
    "})();"
);

/// The facts about a run that are written into the HTML of its pages. The scripts fetch everything else from the server.
#[derive(Debug, Clone)]
pub struct Run {
    /// The id of the run, which is the name of its directory.
    pub id: String,
    /// The name of the test case, such as `register-etcd`. The directory two levels above the run's directory has this name.
    pub case: String,
    /// The kinds of fault, as in the name of the run's parent directory.
    pub faults: String,
    /// Whether the run has a report.
    pub report: bool,
    /// The duration of the run; zero if it is not known.
    pub duration: Nanos,
}

/// A page, with the policy that limits what it may do.
#[derive(Debug, Clone)]
pub struct Page {
    /// The page as HTML.
    pub html: String,
    /// The content security policy that a server must send with the page. The HTML also contains the policy.
    pub policy: String,
}

/// Returns the page that shows a run in progress. Once the run is over, the page shows the verdict and the end of the log.
pub fn live(run: &Run) -> Page {
    let policy = policy(LIVE);
    let page = LivePage {
        run,
        script: LIVE,
        policy: &policy,
    };
    Page {
        html: page.render().expect("the template writes to memory"),
        policy,
    }
}

/// Returns the page that shows parts of a run's history.
pub fn history(run: &Run) -> Page {
    let policy = policy(HISTORY);
    let page = HistoryPage {
        run,
        seconds: run.duration.0.div_ceil(1_000_000_000),
        script: HISTORY,
        policy: &policy,
    };
    Page {
        html: page.render().expect("the template writes to memory"),
        policy,
    }
}

/// A file of a run.
#[derive(Debug, Clone)]
pub struct File {
    /// Its path within the run.
    pub name: String,
    /// Its encoded path from the root of the server.
    pub address: String,
    /// Its size.
    pub bytes: u64,
}

/// Returns the page that lists the files of a run. It has the [policy](crate::across::POLICY) of the index.
pub fn files(run: &Run, files: &[File], has_more: bool) -> String {
    let page = FilesPage {
        run,
        files,
        has_more,
    };
    page.render().expect("the template writes to memory")
}

fn policy(script: &str) -> String {
    format!(
        "default-src 'none'; script-src {}; style-src 'unsafe-inline'; connect-src 'self'; base-uri 'none'; form-action 'none'",
        hash(script)
    )
}

#[derive(Template)]
#[template(path = "served/live.html")]
struct LivePage<'a> {
    run: &'a Run,
    script: &'static str,
    policy: &'a str,
}

#[derive(Template)]
#[template(path = "served/history.html")]
struct HistoryPage<'a> {
    run: &'a Run,
    seconds: u64,
    script: &'static str,
    policy: &'a str,
}

#[derive(Template)]
#[template(path = "served/files.html")]
struct FilesPage<'a> {
    run: &'a Run,
    files: &'a [File],
    has_more: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hostile_names_are_inert_and_the_policy_names_the_script_that_is_there() {
        let attacks: Vec<String> =
            serde_json::from_str(include_str!("../tests/hostile.json")).expect("a list of texts");
        for attack in attacks {
            let run = Run {
                id: attack.clone(),
                case: attack.clone(),
                faults: attack.clone(),
                report: true,
                duration: Nanos(1),
            };
            for page in [live(&run), history(&run)] {
                assert_eq!(page.html.matches("<script").count(), 1, "{attack}");
                assert_eq!(page.html.matches("<img").count(), 0, "{attack}");
                assert_eq!(page.html.matches("<svg onload").count(), 0, "{attack}");
                assert!(
                    page.html.contains(&page.policy),
                    "the HTML must contain the page's policy"
                );
                let (_, script) = page.html.split_once("<script>").expect("a script");
                let (script, _) = script.split_once("</script>").expect("its end");
                assert!(
                    page.policy.contains(&hash(script)),
                    "the policy must contain the hash of the page's script"
                );
            }
        }
    }

    #[test]
    fn no_script_turns_text_into_markup_or_code() {
        for script in [LIVE, HISTORY] {
            for bad in [
                "innerHTML",
                "outerHTML",
                "insertAdjacent",
                "document.write",
                "eval(",
                "Function(",
                "</",
            ] {
                assert!(!script.contains(bad), "{bad}");
            }
        }
    }
}
