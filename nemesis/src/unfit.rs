//! Explains why a node cannot run the schism executable, and what the user can do about the problem. Some faults need to run
//! this executable on the node.

/// The reason why a node cannot run this program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unfit {
    /// The node has a different CPU architecture. The names are those of `uname -m`.
    Architecture { ours: String, theirs: String },
    /// The node lacks the libraries that this program is linked with. The text is the node's error message.
    Libraries(String),
    /// The program could not be copied or started. The text says why.
    Other(String),
}

impl Unfit {
    /// Returns the reason why the node's copy of the program did not start. `said` is the node's error message. The caller must
    /// know that the copy exists.
    pub(crate) fn of_start(said: &str) -> Self {
        // If the dynamic loader is missing, the kernel reports "No such file", as if the program itself were missing. The other
        // two strings in the list are parts of error messages from the loaders of glibc and musl.
        const OF_LOADERS: [&str; 3] = ["No such file", "not found", "shared librar"];
        let first = said.lines().next().unwrap_or_default();
        match OF_LOADERS.iter().any(|words| first.contains(words)) {
            true => Self::Libraries(first.to_owned()),
            false => Self::Other(said.to_owned()),
        }
    }

    /// Returns the reason in words.
    pub(crate) fn why(&self) -> String {
        match self {
            Self::Architecture { ours, theirs } => {
                format!("its processor is {theirs}, and this schism is built for {ours}")
            }
            Self::Libraries(said) => format!(
                "this schism is linked dynamically, and the node's libraries differ from this machine's ({said})"
            ),
            Self::Other(why) => why.clone(),
        }
    }

    /// Returns the advice for the user.
    pub(crate) fn instead(&self) -> String {
        let remedy = match self {
            Self::Architecture { theirs, .. } => {
                &format!("run schism on a machine whose processor is {theirs}")
            }
            Self::Libraries(_) => "use the static schism that `.ci/packages` builds",
            Self::Other(_) => "allow the login user to write and execute files in /var/tmp",
        };
        format!(
            "{remedy}, or use faults that do not run schism on the node, such as partition, kill and pause"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_static_build_is_advised_only_after_loader_errors() {
        let is_static = |said| Unfit::of_start(said).instead().contains("static");
        assert!(is_static(
            "timeout: can't execute '/var/tmp/s': No such file or directory"
        ));
        assert!(is_static(
            "/var/tmp/s: /lib/libc.so.6: version `GLIBC_2.34' not found"
        ));
        assert!(!is_static(
            "timeout: can't execute '/var/tmp/s': Permission denied"
        ));
    }
}
