//! Tells from the command of a container what it runs, whatever its name, image and port.

use registry::{CONTAINERS, ContainerFacts};

/// The programs that end at once, or only keep a container alive.
const IDLE: &str = "true echo sleep tail chown chmod mkdir";
/// The words that may stand before a program.
const BEFORE: &str = "sh bash exec env tini then else do";

/// What a container runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Runs {
    /// The server of the system under test.
    Server,
    Helper,
    Nothing,
    /// Such as a script, or either a server or a helper.
    Unknown,
}

impl Runs {
    /// Reads a command, which may have a script for a shell. `usual` is the system's usual client port.
    pub(super) fn of(command: &str, usual: u16) -> Self {
        let is_in = |word: &str, all: &str| all.split(' ').any(|it| it == word);
        let has = |word: &str, list: fn(&ContainerFacts) -> &Vec<String>| {
            CONTAINERS.iter().flat_map(list).any(|it| it == word)
        };
        let own = CONTAINERS.iter().find(|it| it.port == usual);
        let one = |statement: &str| {
            let mut words = statement
                .split_whitespace()
                .filter(|it| !it.contains('='))
                .filter_map(|it| it.trim_matches(['"', '\'']).rsplit('/').next());
            if words.clone().any(|it| has(it, |it| &it.helper_flags)) {
                return Some(Self::Helper);
            }
            let program = words.find(|it| {
                !(is_in(it, BEFORE) || it.starts_with('-') || it.contains("entrypoint"))
            })?;
            Some(match program {
                _ if has(program, |it| &it.helpers) => Self::Helper,
                _ if is_in(program, IDLE) => Self::Nothing,
                _ if own
                    .iter()
                    .flat_map(|it| &it.servers)
                    .any(|it| it == program) =>
                {
                    Self::Server
                }
                _ => Self::Unknown,
            })
        };
        let all = Vec::from_iter(
            command
                .replace("\\\n", " ")
                .split([';', '&', '|', '\n'])
                .filter_map(one),
        );
        match [Self::Server, Self::Helper, Self::Nothing, Self::Unknown].map(|it| all.contains(&it))
        {
            [true, false, ..] => Self::Server,
            [false, true, ..] => Self::Helper,
            // An entry point may start a server before its command.
            [false, false, true, false] if !command.contains("entrypoint") => Self::Nothing,
            _ => Self::Unknown,
        }
    }
}
