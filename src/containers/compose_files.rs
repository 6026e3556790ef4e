//! Finds the files that Compose merges: those that the user names, and the override file of a lone `compose.yaml`.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use subject::exit::Failure;

use super::machine::Machine;

/// The names that Compose looks for by itself, in its order.
const USUAL: [&str; 4] = [
    "compose.yaml",
    "compose.yml",
    "docker-compose.yml",
    "docker-compose.yaml",
];
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// The files of a project.
#[derive(Debug, Clone)]
pub(super) struct ComposeFiles {
    /// Their absolute paths. Later ones override earlier ones, and all are read as if they were beside the first.
    pub(super) all: Vec<PathBuf>,
    /// The override file of the first, unless the user has named it.
    pub(super) unnamed: Option<PathBuf>,
}

/// Returns the file that `docker compose up` would merge into this one.
pub(super) fn override_of(machine: &Machine, file: &Path) -> Result<Option<PathBuf>, Failure> {
    let Some(rank) = USUAL.iter().position(|it| file.ends_with(it)) else {
        return Ok(None);
    };
    let first = |names: &[&str]| {
        let mut each = names
            .iter()
            .map(|it| machine.resolve(&file.with_file_name(it)));
        each.find_map(|it| it.map(Result::ok).transpose())
            .transpose()
    };
    Ok(match first(&OVERRIDES)? {
        Some(found) if first(&USUAL[..rank])?.is_none() => Some(found),
        _ => None,
    })
}

impl ComposeFiles {
    /// Finds the files. At least one must be `named`.
    pub(super) fn find(machine: &Machine, named: &[PathBuf]) -> Result<Self, Failure> {
        let mut all = Vec::new();
        for file in named {
            let whole = machine.resolve(file)?.map_err(Failure::usage)?;
            if matches!(machine, Machine::Here) && is_empty(&whole) {
                return Err(Failure::usage(format!(
                    "{}: the Compose file is empty",
                    file.display()
                )));
            }
            all.push(whole);
        }
        all.dedup();
        let unnamed = override_of(machine, &named[0])?
            .filter(|it| !(all.contains(it) || matches!(machine, Machine::Here) && is_empty(it)));
        all.extend(unnamed.clone().filter(|_| named.len() == 1));
        Ok(Self { all, unnamed })
    }

    /// Says what happens to an override file that the user has not named.
    pub(super) fn remark(&self) -> Option<String> {
        let file = self.unnamed.as_ref()?;
        Some(match self.all.contains(file) {
            true => format!("{} is applied, as by `docker compose up`", file.display()),
            false => format!(
                "{} is not applied, because it is not among the named files",
                file.display()
            ),
        })
    }
}

/// Returns whether a file has nothing but comments.
pub(super) fn is_empty(file: &Path) -> bool {
    files::read_yaml(file)
        .is_ok_and(|it| files::from_yaml::<serde_yaml::Value>(&it).is_ok_and(|it| it.is_null()))
}

impl fmt::Display for ComposeFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.all.iter().map(|it| it.to_string_lossy())).join(" + "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lone_usual_file_gets_the_override() {
        let dir = tempfile::tempdir().unwrap();
        let at = |names: &[&str]| {
            Vec::from_iter(
                names
                    .iter()
                    .map(|it| dir.path().canonicalize().unwrap().join(it)),
            )
        };
        let [main, over, old, more] = [
            "compose.yaml",
            "compose.override.yaml",
            "docker-compose.yml",
            "more.yaml",
        ];
        for file in at(&[main, over, old, more]) {
            std::fs::write(file, "services: {}").unwrap();
        }
        for (named, merged, is_remarked) in [
            (&[main][..], &[main, over][..], true),
            (&[main, over], &[main, over], false),
            (&[main, more], &[main, more], true),
            (&[main, main], &[main], true),
            (&[old], &[old], false),
            (&[more], &[more], false),
        ] {
            let files = ComposeFiles::find(&Machine::Here, &at(named)).unwrap();
            assert_eq!(
                (files.remark().is_some(), files.all),
                (is_remarked, at(merged))
            );
        }
        std::fs::write(dir.path().join(over), "# nothing\n").unwrap();
        assert_eq!(
            ComposeFiles::find(&Machine::Here, &at(&[main]))
                .unwrap()
                .all,
            at(&[main])
        );
        assert!(ComposeFiles::find(&Machine::Here, &at(&[main, over])).is_err());
    }
}
