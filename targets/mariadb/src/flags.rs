//! Turns the user's settings into flags of a server, and into the variables that the server will then have.

use kit::{Release, Software};

use crate::connection::Variables;

/// Refuses a setting that would have no effect.
pub(crate) fn check(release: &Release) -> Result<(), String> {
    match variables(&[], release).get("transaction_isolation") {
        Some(_) => Err(
            "settings: each client sets its own isolation level; use --set target.isolation=LEVEL"
                .to_owned(),
        ),
        None => Ok(()),
    }
}

/// Returns the flags for the target's `own` settings, the tiny values and the user's settings. A later flag overrides an earlier
/// one. A server ignores a tiny value that its version lacks, but refuses any other unknown setting.
pub(crate) fn all(own: &[(&str, &str)], release: &Release, software: &Software) -> Vec<String> {
    let is_tiny = |(name, value): &(&str, &str)| {
        let mut tiny = software.tiny.iter();
        tiny.any(|tiny| tiny.name == *name && tiny.value == *value)
    };
    let (tiny, users): (Vec<_>, Vec<_>) = chosen(release).partition(is_tiny);
    let flag = |prefix: &str, &(name, value): &(&str, &str)| match value {
        "" => format!("--{prefix}{name}"),
        _ => format!("--{prefix}{name}={value}"),
    };
    let own = own.iter().map(|one| flag("", one));
    own.chain(tiny.iter().map(|one| flag("loose-", one)))
        .chain(users.iter().map(|one| flag("", one)))
        .collect()
}

/// Returns the variables of a server with these settings, as the server would show them.
pub(crate) fn variables(own: &[(&str, &str)], release: &Release) -> Variables {
    let shown = |(name, value): (&str, &str)| {
        let name = name.replace('-', "_");
        let name = name.strip_prefix("loose_").unwrap_or(&name);
        let value = value.to_uppercase();
        match (
            name.strip_prefix("skip_").or(name.strip_prefix("disable_")),
            value.as_str(),
        ) {
            (Some(name), _) => (name.to_owned(), "OFF".to_owned()),
            (None, "FALSE") => (name.to_owned(), "OFF".to_owned()),
            (None, "" | "TRUE") => (name.to_owned(), "ON".to_owned()),
            (None, _) => (name.to_owned(), value),
        }
    };
    Variables(
        own.iter()
            .copied()
            .chain(chosen(release))
            .map(shown)
            .collect(),
    )
}

fn chosen(release: &Release) -> impl Iterator<Item = (&str, &str)> {
    let settings = release.settings().iter();
    settings.map(|(name, value)| (name.as_str(), value.as_str()))
}

#[cfg(test)]
mod tests {
    use kit::{Deployment, Tiny};

    use super::*;

    #[test]
    fn the_users_settings_come_last_however_they_are_spelt() {
        const DB: Software = Software {
            tiny: &[Tiny::new("a_b", "1", "")],
            ..Software::USUAL
        };
        let mut chosen = Deployment::default();
        chosen.tiny = true;
        chosen.settings = [("a-b", "2"), ("skip-c", "")]
            .map(|(n, v)| (n.into(), v.into()))
            .into();
        let release = Release::new(&DB, chosen).unwrap();
        let own = [("c", "ON")];
        assert_eq!(
            all(&own, &release, &DB),
            ["--c=ON", "--loose-a_b=1", "--a-b=2", "--skip-c"]
        );
        assert!(variables(&own, &release).is_off("c"));
    }
}
