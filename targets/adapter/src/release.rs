//! The keys of an adapter's file that describe the releases and the settings of its server. They become the [`Software`] that a
//! built-in target declares in Rust.

use std::{collections::BTreeMap, time::Duration};

use documented::{Documented, DocumentedFields};
use kit::{Deployment, Release, Software, Source, Tiny, Way};
use serde::Deserialize;
use serde_yaml::{Mapping, Value};

use crate::{Launch, file::Seconds};

/// Debian's packages have their programs in `usr/bin`, but a release has them in `bin`.
/// Shared libraries go to `shared-libraries`, where the programs of a release find them.
const DEBIAN: &str = r#"
for d in bin sbin; do [ -e $d ] || [ ! -d usr/$d ] || ln -s usr/$d $d; done
for f in usr/lib/*.so* usr/lib/*-linux-*/*.so* lib/*-linux-*/*.so*; do
  [ ! -e "$f" ] || { mkdir -p shared-libraries && ln -sf "../$f" shared-libraries; }
done"#;

/// With `launch`, every adapter has the options `version`, `binaries`, `image`, `upgrade_to`, `settings` and `tiny`. Only versions need
/// this section.
#[derive(Debug, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ReleaseSection {
    /// The packages that have releases. The first one that has a version provides it.
    from: Vec<Package>,
    /// The version if the user names none. Default: the program that the nodes have.
    default: Option<Value>,
    /// A shell pattern for the file that every release has. Default: the first word of `launch.command`.
    program: Option<String>,
    /// Whether a node may return to the first release after an upgrade. Default: if the first two numbers of the versions are the same.
    downgrades: Option<bool>,
    /// The time between two nodes of a rolling upgrade. Default: `3s`.
    restarts_within: Option<Seconds>,
}

/// An entry of `release.from`. It has exactly one of the first six keys.
#[derive(Debug, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Package {
    /// A package of conda-forge.
    conda: Option<String>,
    /// A Debian package. It is unpacked, not installed.
    debian: Option<String>,
    /// A Go module whose root is the program.
    go: Option<String>,
    /// A Maven artifact, `GROUP:NAME`.
    maven: Option<String>,
    /// An npm package.
    npm: Option<String>,
    /// A package of PyPI. It goes into the folder `lib`.
    pypi: Option<String>,
    /// For conda and Debian: further packages, separated by spaces. For Maven: a `pom.xml`, in which `${release}` is the version; by
    /// default, the artifact comes with its dependencies.
    with: String,
    /// A script that runs in the folder of a new release, for example to link programs into `bin`.
    arrange: String,
}

/// An entry of `tiny`. It must not weaken a consistency model.
#[derive(Debug, Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields)]
pub(crate) struct TinySection {
    /// The value of the setting.
    value: Value,
    /// The work that becomes common, such as `snapshots`.
    #[serde(default)]
    causes: String,
}

/// [`Software`] is made for constants, so its texts must live as long as the program. A process reads few adapters.
fn kept(text: &str) -> &'static str {
    text.to_owned().leak()
}

impl Package {
    /// Returns the `pom.xml` for an artifact of Maven.
    fn project(&self, artifact: &str) -> &'static str {
        if !self.with.is_empty() {
            return kept(&self.with);
        }
        let (group, name) = artifact.split_once(':').unwrap_or_default();
        kept(&format!(
            "<project><modelVersion>4.0.0</modelVersion><groupId>schism</groupId><artifactId>release</artifactId><version>1</version>\
             <dependencies><dependency><groupId>{group}</groupId><artifactId>{name}</artifactId><version>${{release}}</version>\
             </dependency></dependencies></project>"
        ))
    }

    fn source(&self, program: &'static str) -> Result<Source, String> {
        let with = kept(&self.with);
        let name = |said: &Option<String>| said.as_deref().map(kept);
        let named = [
            name(&self.conda).map(|it| (Source::conda(it, with), "")),
            name(&self.debian).map(|it| (Source::debian(it, with), DEBIAN)),
            name(&self.go).map(|it| (Source::go(it, program), "")),
            name(&self.maven).map(|it| (Source::maven(it, self.project(it)), "")),
            name(&self.npm).map(|it| (Source::npm(it), "")),
            name(&self.pypi).map(|it| (Source::pypi(it), "")),
        ];
        let [(source, usual)] = Vec::from_iter(named.into_iter().flatten())[..] else {
            return Err("release.from: each entry needs exactly one of conda, debian, go, maven, npm and pypi".to_owned());
        };
        Ok(source.arranged(kept(&format!("{usual}\n{}", self.arrange))))
    }
}

/// Reads options of [`Deployment`], by the rules that hold for those of users.
fn deployment(option: &str, value: Value) -> Result<Deployment, String> {
    let options = Mapping::from_iter([(option.into(), value)]);
    serde_yaml::from_value(options.into()).map_err(|e| e.to_string())
}

/// Reads settings of the server.
pub(crate) fn settings(said: Mapping) -> Result<BTreeMap<String, String>, String> {
    deployment("settings", said.into()).map(|read| read.settings)
}

/// Reads the key `timers`.
pub(crate) fn timers(said: Mapping) -> Result<Option<kit::Timers>, String> {
    const FASTEST: u32 = 4;
    let all = Vec::from_iter(
        settings(said)?
            .iter()
            .map(|(name, value)| (kept(name), kept(value))),
    );
    Ok((!all.is_empty()).then(|| kit::Timers::settings(FASTEST, all.leak())))
}

/// Describes the server of the adapter `name`.
pub(crate) fn software(
    name: &str,
    launch: &Launch,
    said: ReleaseSection,
    tiny: BTreeMap<String, TinySection>,
) -> Result<&'static Software, String> {
    let program = kept(said.program.as_deref().unwrap_or(launch.first_word()));
    let sources = said.from.iter().map(|package| package.source(program));
    let sources = sources.collect::<Result<Vec<_>, _>>()?;
    let default = deployment("version", said.default.unwrap_or_default());
    let default = default.map_err(|why| format!("release.default: {why}"))?;
    let mut values = Vec::new();
    for (name, one) in tiny {
        let read = settings(Mapping::from_iter([(name.into(), one.value)]));
        for (name, value) in read.map_err(|why| format!("tiny: {why}"))? {
            values.push(Tiny::new(kept(&name), kept(&value), kept(&one.causes)));
        }
    }
    let version = match launch.version() {
        None => "echo unknown".to_owned(),
        Some(words) => format!(
            "cd {} 2>/dev/null; said=$({}) && printf '%s\\n' \"$said\" | head -n 1",
            crate::launch::home(name),
            control::quote(words).map_err(|e| format!("launch.version: {e}"))?
        ),
    };
    let restarts_within: Option<Duration> = said.restarts_within.map(|time| time.0);
    Ok(Box::leak(Box::new(Software {
        // Fetched releases must not share a folder with those of a built-in target of the same name.
        name: match sources.is_empty() {
            true => kept(name),
            false => kept(&format!("adapter-{name}")),
        },
        sources: sources.leak(),
        default_version: Some(kept(&default.version)).filter(|version| !version.is_empty()),
        files: vec![program].leak(),
        version: kept(&version),
        tiny: values.leak(),
        upgrade: match (said.downgrades, launch.version()) {
            (Some(true), _) => |_, _| Ok(Way::Reversible),
            (Some(false), _) | (None, None) => |_, _| Ok(Way::OneWay),
            (None, Some(_)) => Software::USUAL.upgrade,
        },
        restarts_within: restarts_within.unwrap_or(Software::USUAL.restarts_within),
        pads: false,
    })))
}

/// Returns the release that these options choose. Refuses a choice that would silently have no effect.
pub(crate) fn chosen(
    software: &'static Software,
    launch: &Launch,
    options: &Mapping,
) -> Result<Release, String> {
    let chosen = serde_yaml::from_value(options.clone().into());
    let mut chosen: Deployment = chosen.map_err(|e| e.to_string())?;
    if let Some(own) = &launch.image {
        if chosen.image.is_empty() {
            chosen.image.clone_from(own);
        }
        return Release::new(software, chosen).map(Release::by_entry_point);
    }
    let fetches = !chosen.version.is_empty()
        || software.default_version.is_some()
        || !chosen.upgrade_to.is_empty() && !chosen.upgrade_to.contains('/');
    if fetches && software.sources.is_empty() && chosen.image.is_empty() {
        return Err("a version cannot be fetched, because the adapter's file has no `release: { from: … }`; \
                    a folder with a build needs none, such as --set target.binaries=./build".to_owned());
    }
    let release = Release::new(software, chosen)?;
    let program = launch.first_word();
    if program.contains('/')
        && software.files[0].contains('/')
        && (!release.is_usual() || release.upgrades().is_some())
    {
        return Err(format!(
            "another release would have no effect, because `launch.command` starts {program}; name the program without a folder"
        ));
    }
    Ok(release)
}
