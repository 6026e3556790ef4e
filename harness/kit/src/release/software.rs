//! What a target declares about its server: where releases come from, which settings make rare work common, and which upgrades
//! are possible.

use std::time::Duration;

use super::Version;

/// The server of a target. Write `..Software::USUAL` for the fields that need no own value.
#[derive(Debug)]
pub struct Software {
    /// The name of the server, in lower case. It names the folders of its releases.
    pub name: &'static str,
    /// The registries that have releases. The first one that has a version provides it.
    pub sources: &'static [Source],
    /// The version to fetch if the user names none. With `None`, the target installs the server in its own way.
    pub default_version: Option<&'static str>,
    /// Shell patterns for files, such as `etcd` or `kafka_2.13-*.jar`. A folder holds the server if one of them matches in the
    /// folder itself, or in its `bin`, `sbin`, `lib` or `libs`.
    pub files: &'static [&'static str],
    /// A shell script that prints the version of the server, and nothing else. It runs like a [script of the
    /// release](super::Release::script).
    pub version: &'static str,
    /// At most ten settings that make rare work common. None may weaken a promise.
    pub tiny: &'static [Tiny],
    /// Says how the server can go from one version to another, or why it cannot.
    pub upgrade: fn(&Version, &Version) -> Result<Way, String>,
    /// The time in which a restarted server usually serves again. A rolling upgrade waits this long between two nodes.
    pub restarts_within: Duration,
    /// Whether the clients add the [padding](super::Release::padding) to their values.
    pub pads: bool,
}

impl Software {
    /// The defaults. A server may go back only to a version whose first two numbers are the same.
    pub const USUAL: Self = Self {
        name: "",
        sources: &[],
        default_version: None,
        files: &[],
        version: "",
        tiny: &[],
        upgrade: |from, to| match from.series() == to.series() {
            true => Ok(Way::Reversible),
            false => Ok(Way::OneWay),
        },
        restarts_within: Duration::from_secs(3),
        pads: false,
    };
}

/// The directions in which a node may move between two releases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// The second release may change the data so that the first cannot read it.
    OneWay,
    /// A node may go back to the first release.
    Reversible,
}

/// A setting of the server, with a value that makes rare work common.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tiny {
    /// The name of the setting, as the server spells it.
    pub name: &'static str,
    /// The value.
    pub value: &'static str,
    /// The work that becomes common: `snapshots`.
    pub causes: &'static str,
    /// The name of another setting, without whose tiny value the server refuses this one.
    pub needs: Option<&'static str>,
}

impl Tiny {
    /// Returns a setting with its value, and the work that it makes common.
    pub const fn new(name: &'static str, value: &'static str, causes: &'static str) -> Self {
        Self {
            name,
            value,
            causes,
            needs: None,
        }
    }

    /// Returns this setting with the name of another one that it needs.
    pub const fn needing(mut self, other: &'static str) -> Self {
        self.needs = Some(other);
        self
    }
}

/// A package with releases of a server.
#[derive(Debug, Clone, Copy)]
pub struct Source {
    pub(super) registry: Registry,
    pub(super) package: &'static str,
    pub(super) detail: &'static str,
    pub(super) prefix: &'static str,
    pub(super) arrange: &'static str,
    /// The only processor for which it has builds, as Rust names it.
    pub(super) processor: Option<&'static str>,
}

/// A kind of registry. Its tool and that tool's settings decide which host is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Registry {
    Conda,
    Debian,
    Go,
    Maven,
    Npm,
    Pypi,
}

impl Source {
    const fn new(registry: Registry, package: &'static str, detail: &'static str) -> Self {
        Self {
            registry,
            package,
            detail,
            prefix: "",
            arrange: "",
            processor: None,
        }
    }

    /// Returns a package of conda-forge. `with` names further packages, separated by spaces; `NAME==` stands for the server's version.
    pub const fn conda(package: &'static str, with: &'static str) -> Self {
        Self::new(Registry::Conda, package, with)
    }

    /// Returns a Debian package, which is unpacked and not installed. `with` names further packages, separated by spaces. Those
    /// of the same source package get the same version. The nodes need the libraries that the packages depend on.
    pub const fn debian(package: &'static str, with: &'static str) -> Self {
        Self::new(Registry::Debian, package, with)
    }

    /// Returns a Go module whose root is a program. The program is built as `bin/PROGRAM`.
    pub const fn go(module: &'static str, program: &'static str) -> Self {
        Self::new(Registry::Go, module, program)
    }

    /// Returns a Maven artifact, `GROUP:NAME`. `project` is a `pom.xml` in which `${release}` stands for the version. Its
    /// dependencies go to `libs`.
    pub const fn maven(artifact: &'static str, project: &'static str) -> Self {
        Self::new(Registry::Maven, artifact, project)
    }

    /// Returns an npm package, which is unpacked without running its scripts.
    pub const fn npm(package: &'static str) -> Self {
        Self::new(Registry::Npm, package, "")
    }

    /// Returns a package of PyPI, which goes into the folder `lib` with its dependencies.
    pub const fn pypi(package: &'static str) -> Self {
        Self::new(Registry::Pypi, package, "")
    }

    /// Makes users write this prefix before the versions of the source: `valkey-9.1.0`, `valkey-latest`.
    #[must_use]
    pub const fn prefixed(mut self, prefix: &'static str) -> Self {
        self.prefix = prefix;
        self
    }

    /// Keeps the source from being used on other processors than this one, such as `x86_64`.
    #[must_use]
    pub const fn only_on(mut self, processor: &'static str) -> Self {
        self.processor = Some(processor);
        self
    }

    /// Adds a shell script that runs in the folder of a new release, for example to link its programs into `bin`. `$1` is the
    /// version. The folder is renamed afterwards, so links must be relative.
    #[must_use]
    pub const fn arranged(mut self, script: &'static str) -> Self {
        self.arrange = script;
        self
    }

    /// Returns the name of the registry, for people.
    pub fn registry(&self) -> &'static str {
        match self.registry {
            Registry::Conda => "conda-forge",
            Registry::Debian => "Debian",
            Registry::Go => "Go modules",
            Registry::Maven => "Maven",
            Registry::Npm => "npm",
            Registry::Pypi => "PyPI",
        }
    }
}
