//! Tests that the documentation has no broken links, and that the README's table of systems agrees with the output of
//! `schism list targets`.

use std::{
    fs,
    path::{Path, PathBuf},
};

use serde_json::Value;

use crate::support::Shell;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn pages() -> Vec<PathBuf> {
    let folders = [
        "",
        "docs",
        "docs/design/decisions",
        "docs/reference",
        "examples/target",
    ];
    let files = folders
        .iter()
        .flat_map(|folder| fs::read_dir(root().join(folder)).expect("a folder"));
    let files = files.map(|file| file.expect("an entry").path());
    files
        .filter(|file| file.extension().is_some_and(|end| end == "md"))
        .collect()
}

/// Returns whether a link on a page points to an existing file. If the link has an anchor, that heading must exist too.
fn leads_somewhere(page: &Path, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let file = match file {
        "" => page.to_owned(),
        file => page.with_file_name(file),
    };
    let text = fs::read_to_string(&file).unwrap_or_default();
    let mut headings = text.lines().filter(|line| line.starts_with('#'));
    let is_named = |heading: &str| {
        let mut name = heading
            .trim_start_matches('#')
            .trim()
            .to_lowercase()
            .replace(' ', "-");
        name.retain(|c| c.is_alphanumeric() || "-_".contains(c));
        name == anchor
    };
    file.exists() && (anchor.is_empty() || headings.any(is_named))
}

#[test]
fn every_link_leads_to_a_file_or_a_heading() {
    let (mut seen, mut dead) = (0, Vec::new());
    for page in pages() {
        let text = fs::read_to_string(&page).expect("a page");
        let prose: String = text.split("```").step_by(2).collect();
        let links = prose
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            seen += 1;
            if !leads_somewhere(&page, link) {
                dead.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(
        seen > 100 && dead.is_empty(),
        "checked {seen} links, and these are broken: {dead:#?}"
    );
    for link in ["docs/none.md", "#no-such-heading"] {
        assert!(!leads_somewhere(&root().join("README.md"), link));
    }
}

/// Returns the row of a target in the table of systems.
fn row(target: &Value) -> String {
    let name = target["target"].as_str().expect("a name");
    let page = match name {
        "embedded" => "theory",
        "patroni" => "postgres",
        "mapreduce" | "spark" | "storm" => "jobs",
        "etcd" => "hosts",
        name => name,
    };
    let list = |values: &Value| values.as_array().expect("a list").clone();
    let word = |value: &Value| value.as_str().expect("a word").to_owned();
    let tried = &target["tried"];
    let workloads = list(&target["workloads"]).into_iter().map(|served| {
        let workload = &served["workload"];
        match list(&tried["workloads"]).contains(workload) {
            true => format!("**{}**", word(workload)),
            false => word(workload),
        }
    });
    let workloads = Vec::from_iter(workloads).join(", ");
    let versions = Vec::from_iter(list(&tried["versions"]).iter().map(word)).join(", ");
    format!(
        "| [{name}](docs/{page}.md) | {versions} | {} | {workloads} |\n",
        tried["runs"]
    )
}

#[test]
fn the_table_of_systems_is_what_the_program_lists() {
    const HEAD: &str = "| system | version | runs | workloads |\n|---|---|---|---|\n";
    let listed = Shell::new().schism(&["list", "targets", "--json"]).code(0);
    let targets: Vec<Value> = serde_json::from_str(&listed.out).expect("JSON");
    let systems = targets
        .iter()
        .filter(|target| target["target"] != "program");
    let mut rows: Vec<String> = systems.map(row).collect();
    rows.sort();
    let path = root().join("README.md");
    let readme = fs::read_to_string(&path).expect("the README");
    let (before, table) = readme.split_once(HEAD).expect("the head of the table");
    let (_, after) = table.split_once("\n\n").expect("text after the table");
    let wanted = format!("{before}{HEAD}{}\n{after}", rows.concat());
    match std::env::var_os("UPDATE_DOCS") {
        Some(_) => fs::write(&path, wanted).expect("writable"),
        None => assert!(
            readme == wanted,
            "the table is outdated: UPDATE_DOCS=1 cargo test --test main cli::documents"
        ),
    }
}
