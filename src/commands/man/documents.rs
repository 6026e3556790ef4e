//! Tests that the current program accepts the examples in the documentation: command lines and YAML files.

use std::path::{Path, PathBuf};

use clap::Parser;

use crate::{args::Cli, config::Layers};

/// A fenced code block in a Markdown file: its language, the number of the line after the opening fence, and its text.
struct Block {
    language: String,
    line: usize,
    text: String,
}

fn here(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(file)
}

fn read(file: &str) -> String {
    std::fs::read_to_string(here(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

fn blocks(file: &str) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    let mut open = false;
    for (number, line) in read(file).lines().enumerate() {
        match (line.strip_prefix("```"), open) {
            (Some(language), false) => {
                open = true;
                blocks.push(Block {
                    language: language.to_owned(),
                    line: number + 2,
                    text: String::new(),
                });
            }
            (Some(_), true) => open = false,
            (None, true) => {
                let block = blocks.last_mut().expect("a block is open");
                block.text.push_str(line);
                block.text.push('\n');
            }
            (None, false) => {}
        }
    }
    assert!(!open, "{file}: the last block is not closed");
    blocks
}

/// Returns the arguments of a shell line that starts schism, or `None` for other programs.
fn arguments(line: &str) -> Option<Vec<String>> {
    let mut words = shlex::split(line).unwrap_or_else(|| panic!("not valid shell syntax: {line}"));
    if words.first().is_some_and(|word| word == "sudo") {
        words.remove(0);
    }
    let from_source = ["cargo", "run", "--release", "--"];
    if words.len() >= 4 && words[..4] == from_source {
        words.splice(..4, ["schism".to_owned()]);
    }
    // `cargo demo` is an alias defined in .cargo/config.toml.
    if words == ["cargo", "demo"] {
        words[0] = "schism".to_owned();
    }
    (words.first()? == "schism").then_some(words)
}

#[track_caller]
fn assert_taken(place: &str, words: &[String]) {
    if let Err(error) = Cli::try_parse_from(words) {
        assert!(!error.use_stderr(), "{place}: {}\n{error}", words.join(" "));
    }
}

#[test]
fn commands_in_the_documents_are_accepted() {
    for (file, least) in [
        ("README.md", 15),
        ("docs/guides/first-hour.md", 11),
        ("docs/guides/reports.md", 3),
        ("docs/guides/nodes.md", 1),
        ("docs/guides/from-jepsen.md", 4),
        ("docs/guides/workloads.md", 3),
        ("docs/guides/faults.md", 3),
        ("docs/guides/campaigns.md", 14),
        ("docs/guides/histories.md", 9),
        ("docs/guides/hosts.md", 6),
        ("docs/guides/containers.md", 3),
        ("docs/guides/adapters.md", 5),
        ("docs/targets/postgres.md", 8),
        ("docs/targets/mariadb.md", 4),
        ("docs/targets/redis.md", 4),
        ("docs/targets/rabbitmq.md", 4),
        ("docs/targets/zookeeper.md", 4),
        ("docs/targets/nats.md", 5),
        ("docs/targets/kafka.md", 3),
        ("docs/targets/mongodb.md", 3),
        ("docs/targets/cassandra.md", 3),
        ("docs/targets/hdfs.md", 3),
        ("docs/targets/sqs.md", 4),
        ("docs/targets/artemis.md", 3),
        ("docs/targets/bittorrent.md", 2),
        ("docs/targets/ethereum.md", 2),
        ("docs/targets/hbase.md", 2),
        ("docs/targets/jobs.md", 4),
        ("docs/guides/theory.md", 3),
    ] {
        let mut seen = 0;
        for block in blocks(file).iter().filter(|b| b.language == "console") {
            for (number, line) in block.text.lines().enumerate() {
                let Some(words) = line.strip_prefix("$ ").and_then(arguments) else {
                    continue;
                };
                assert_taken(&format!("{file}:{}", block.line + number), &words);
                seen += 1;
            }
        }
        assert!(seen >= least, "{file}: only {seen} commands were found");
    }
}

#[test]
fn commands_in_the_ci_examples_are_accepted() {
    for (file, least) in [
        ("examples/ci/github.yml", 4),
        ("examples/ci/gitlab-ci.yml", 3),
    ] {
        let mut seen = 0;
        for (number, line) in read(file).lines().enumerate() {
            let command = line.trim_start().trim_start_matches("- ");
            let command = command.strip_prefix("run: ").unwrap_or(command);
            if command.starts_with("schism ") {
                // Replace the variables of the shell and of the CI service by numbers.
                let line = command.replace("${{ matrix.shard }}", "2");
                let line = line.replace("${{ github.run_id }}", "77");
                let line = line.replace("$CI_PIPELINE_ID", "77");
                let line = line.replace("$CI_NODE_INDEX", "2");
                let words = arguments(&line).expect("the line begins with schism");
                assert_taken(&format!("{file}:{}", number + 1), &words);
                seen += 1;
            }
        }
        assert!(seen >= least, "{file}: only {seen} commands were found");
    }
}

#[test]
fn yaml_examples_in_the_documents_are_accepted() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (file, least) in [
        ("README.md", 2),
        ("docs/guides/first-hour.md", 2),
        ("docs/guides/workloads.md", 1),
        ("docs/guides/faults.md", 6),
        ("docs/guides/nodes.md", 1),
        ("docs/guides/campaigns.md", 1),
        ("docs/guides/hosts.md", 1),
        ("docs/guides/containers.md", 1),
        ("docs/guides/adapters.md", 2),
        ("docs/targets/postgres.md", 2),
        ("docs/targets/redis.md", 1),
        ("docs/targets/rabbitmq.md", 1),
        ("docs/targets/nats.md", 1),
    ] {
        let mut seen = 0;
        for block in blocks(file).iter().filter(|b| b.language == "yaml") {
            let path = folder.path().join("block.yaml");
            std::fs::write(&path, &block.text).expect("the temporary file is writable");
            let read = match adapter::AdapterFile::is_meant_by(&path) {
                true => adapter::AdapterFile::read(&path)
                    .map(drop)
                    .map_err(|bad| bad.to_string()),
                false => {
                    let mut layers = Layers::defaults();
                    let added = layers.add_file(&path).and_then(|()| layers.config());
                    added.map(drop).map_err(|failure| failure.to_string())
                }
            };
            assert!(read.is_ok(), "{file}:{}: {}", block.line, read.unwrap_err());
            seen += 1;
        }
        assert!(seen >= least, "{file}: only {seen} files were found");
    }
}

#[test]
fn an_unknown_option_is_rejected() {
    let words = arguments("sudo schism run etcd --lab 5 --no-such-thing   # why")
        .expect("the line runs schism");
    assert_eq!(words[1..], ["run", "etcd", "--lab", "5", "--no-such-thing"]);
    assert!(Cli::try_parse_from(words).is_err());
    assert_eq!(arguments("cargo test"), None);
}
