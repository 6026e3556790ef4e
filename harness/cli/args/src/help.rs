//! The layout of `schism --help`.

use clap::builder::Styles;

/// The commands by purpose, each with a summary that fits on one line.
const GROUPS: [(&str, &[(&str, &str)]); 6] = [
    (
        "Test a system",
        &[
            (
                "demo",
                "Show what schism does, in 20 seconds and without root",
            ),
            ("run", "Run a workload under faults, and check the history"),
            ("hunt", "Search a system for bugs within a time limit"),
            ("test", "Test your own node with Maelstrom's command line"),
        ],
    ),
    (
        "Set up",
        &[
            (
                "new",
                "Create an adapter, a configuration and a nightly workflow",
            ),
            ("adapter", "Try an adapter, or test how it reports outcomes"),
            ("doctor", "Report what this machine or the nodes lack"),
            ("lab", "Manage a cluster on this machine"),
            ("heal", "Undo the faults that a killed run has left"),
        ],
    ),
    (
        "Work on a finding",
        &[
            ("show", "Show a run, a finding or an operation"),
            ("explain", "Explain a code, such as stale-read"),
            (
                "repro",
                "Repeat a run, and count how often the violation appears",
            ),
            ("shrink", "Find the smallest run that shows the violation"),
            ("accept", "Mark a finding as known"),
        ],
    ),
    (
        "Keep runs",
        &[
            (
                "list",
                "List runs, or faults, cases, workloads, checkers and targets",
            ),
            ("serve", "Serve all runs to a browser"),
            ("compare", "Compare the findings and the speed of two runs"),
            ("merge", "Merge the runs of several machines"),
            ("report", "Regenerate the reports of runs"),
            ("index", "Regenerate the overview page of all runs"),
            ("gc", "Delete old runs"),
        ],
    ),
    (
        "Histories",
        &[
            (
                "check",
                "Check a recorded history, also one of another tool",
            ),
            (
                "import",
                "Convert another tool's history to schism's journal",
            ),
            (
                "export",
                "Convert a history to Jepsen's EDN or to schism's journal",
            ),
        ],
    ),
    (
        "Look up",
        &[
            ("config", "Show the configuration with all values resolved"),
            ("man", "Print a manual page"),
            ("schema", "Print the JSON Schema of an output"),
            ("completions", "Print a completion script for a shell"),
            ("help", "Print the help of a command"),
        ],
    ),
];

/// Returns the template of `schism --help`. Clap itself cannot put commands under headings.
pub(super) fn overview() -> String {
    let styles = Styles::default();
    let (heading, literal) = (styles.get_header(), styles.get_literal());
    let mut text = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
    for (title, commands) in GROUPS {
        text.push_str(&format!("\n{heading}{title}:{heading:#}\n"));
        for (name, about) in commands {
            text.push_str(&format!("  {literal}{name:<11}{literal:#}  {about}\n"));
        }
    }
    text + &format!("\n{heading}Options:{heading:#}\n{{options}}{{after-help}}")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::Cli;

    #[test]
    fn every_command_is_in_one_group() {
        let mut cli = Cli::command();
        cli.build();
        let shown = cli.get_subcommands().filter(|it| !it.is_hide_set());
        let mut shown = Vec::from_iter(shown.map(clap::Command::get_name));
        let grouped = GROUPS.iter().flat_map(|(_, commands)| *commands);
        let mut grouped = Vec::from_iter(grouped.map(|(name, _)| *name));
        shown.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, shown);
    }
}
