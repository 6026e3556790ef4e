//! `schism man`: prints or writes the manual pages. The pages of the commands are generated from the same texts as `--help`. A test
//! in this file generates the reference page `cli.md` from these texts, too.

mod adapter;
mod adapter_keys;
#[cfg(test)]
mod documents;
mod file;

use std::{
    io::{self, IsTerminal as _, Write as _},
    process::{Command, Stdio},
};

use args::{Cli, ManArgs};
use clap::CommandFactory;
use exit::{Exit, Failure};
use output::terminal::Terminal;

/// The name of the manual page about the configuration file.
const FILE: &str = "schism.yaml";
/// The name of the manual page about an adapter's file.
const ADAPTER: &str = "adapter.yaml";

/// Prints a page, or writes all pages to a folder.
pub(crate) fn man(args: &ManArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let pages = pages()?;
    if let Some(folder) = &args.out {
        let failed = |e| Failure::usage(format!("cannot write to {}: {e}", folder.display()));
        std::fs::create_dir_all(folder).map_err(failed)?;
        for (name, text) in &pages {
            let section = if name == FILE || name == ADAPTER {
                5
            } else {
                1
            };
            std::fs::write(folder.join(format!("{name}.{section}")), text).map_err(failed)?;
        }
        terminal.print(&format!(
            "wrote {} pages to {}\n",
            pages.len(),
            folder.display()
        ));
        return Ok(Exit::Pass);
    }
    let wanted = match &args.command {
        Some(page) if page == FILE || page == ADAPTER => page.clone(),
        Some(command) => format!("schism-{command}"),
        None => "schism".to_owned(),
    };
    match pages.iter().find(|(name, _)| *name == wanted) {
        Some((_, text)) if io::stdout().is_terminal() && view(text) => {}
        Some((_, text)) => terminal.print(text),
        None => return Err(Failure::usage(format!("no manual page {wanted}(1)"))),
    }
    Ok(Exit::Pass)
}

/// Shows a page in the viewer for manual pages. Returns false if the viewer is missing or fails.
fn view(page: &str) -> bool {
    let viewer = Command::new("man")
        .args(["-l", "-"])
        .stdin(Stdio::piped())
        .spawn();
    let Ok(mut viewer) = viewer else {
        return false;
    };
    if let Some(mut input) = viewer.stdin.take() {
        // Ignore write errors: the user may quit the viewer before the whole page has been written to the pipe.
        let _ = input.write_all(page.as_bytes());
    }
    viewer.wait().is_ok_and(|status| status.success())
}

/// Returns all commands that are not hidden, with the names of their pages.
fn commands() -> Vec<(String, clap::Command)> {
    let mut root = Cli::command();
    root.build();
    let subs = root.get_subcommands().filter(|c| !c.is_hide_set());
    let subs = subs.filter(|c| c.get_name() != "help");
    let subs: Vec<_> = subs
        .map(|c| (format!("schism-{}", c.get_name()), c.clone()))
        .collect();
    std::iter::once(("schism".to_owned(), root))
        .chain(subs)
        .collect()
}

fn pages() -> Result<Vec<(String, String)>, Failure> {
    let page = |(name, command): (String, clap::Command)| {
        let mut text = Vec::new();
        let named = command.version(env!("CARGO_PKG_VERSION"));
        clap_mangen::Man::new(named)
            .render(&mut text)
            .map_err(|e| Failure::infrastructure(format!("cannot write a page: {e}")))?;
        Ok((name, String::from_utf8_lossy(&text).into_owned()))
    };
    let files = [(FILE, file::page()), (ADAPTER, adapter::page())];
    let files = files.map(|(name, text)| Ok((name.to_owned(), text)));
    commands().into_iter().map(page).chain(files).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the help texts of all commands. Only the first has the global options.
    fn reference() -> String {
        let mut page = String::from(
            "What `schism COMMAND --help` says. Every command also takes the options of `schism` itself.\n",
        );
        for (name, mut command) in commands() {
            if name != "schism" {
                command = command.mut_args(|arg| match arg.is_global_set() {
                    true => arg.hide(true),
                    false => arg,
                });
            }
            let help = command.term_width(100).render_long_help().to_string();
            let lines: Vec<&str> = help.lines().map(str::trim_end).collect();
            let title = name.replacen('-', " ", 1);
            page.push_str(&format!(
                "\n## {title}\n\n```text\n{}\n```\n",
                lines.join("\n").trim()
            ));
        }
        page
    }

    #[test]
    fn the_reference_page_is_what_help_says() {
        crate::reference_pages::generated::assert_page("cli.md", "The command line", &reference());
    }

    #[test]
    fn every_command_has_a_page_that_says_what_it_does() {
        let pages = pages().unwrap();
        let compare = pages.iter().find(|(name, _)| name == "schism-compare");
        let (_, text) = compare.unwrap();
        assert!(text.contains("Compare findings, latency and throughput") && text.contains("gate"));
        let of = |wanted: &str| &pages.iter().find(|(name, _)| name == wanted).unwrap().1;
        let file = of(FILE);
        assert!(file.contains("schism.yaml 5") && file.contains("op_timeout"));
        assert!(of(ADAPTER).contains("adapter.yaml 5"));
        let (_, root) = &pages[0];
        assert!(
            root.contains("at least one violation"),
            "exit codes are in the manual"
        );
        assert!(
            pages.iter().all(|(name, _)| name != "schism-node"),
            "hidden commands have no page"
        );
    }
}
