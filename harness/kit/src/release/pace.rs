//! Shortens the timers of a server, so that it elects more leaders in the same time.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use object::{Object as _, ObjectSection as _, ObjectSymbol as _};

/// The timers that the option `pace` divides. None may be part of a promise.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct Timers {
    /// Settings with their usual values. Each is a whole number, and perhaps a unit.
    pub settings: &'static [(&'static str, &'static str)],
    /// The ends of the names of variables of 64 bits in the server's program.
    pub variables: &'static [&'static str],
    /// The highest pace that a hunt draws.
    pub fastest: u32,
    /// The makers' values of the settings that the target shortens even at normal pace. A hunt confirms its bugs with them.
    pub makers: &'static [(&'static str, &'static str)],
    /// The seconds that a cluster may take to recover with those.
    pub recovers_within: u64,
}

impl Timers {
    /// The name and the description of the option.
    pub const OPTION: (&'static str, &'static str) = (
        "pace",
        "the number by which the server's timers for elections are divided",
    );

    /// No timer that a pace divides.
    pub const FIXED: Self = Self {
        settings: &[],
        variables: &[],
        fastest: 0,
        makers: &[],
        recovers_within: 0,
    };

    /// Adds the makers' values, and the seconds that a cluster may take to recover with them.
    #[must_use]
    pub const fn by_makers(
        self,
        recovers_within: u64,
        makers: &'static [(&'static str, &'static str)],
    ) -> Self {
        Self {
            makers,
            recovers_within,
            ..self
        }
    }

    /// Returns whether a pace divides any of them.
    pub fn have_pace(&self) -> bool {
        !self.settings.is_empty() || !self.variables.is_empty()
    }

    /// Returns timers that are settings.
    pub const fn settings(fastest: u32, settings: &'static [(&'static str, &'static str)]) -> Self {
        Self {
            settings,
            fastest,
            ..Self::FIXED
        }
    }

    /// Returns timers that are variables. They are changed in a copy of a fetched release.
    pub const fn variables(fastest: u32, variables: &'static [&'static str]) -> Self {
        Self {
            variables,
            fastest,
            ..Self::FIXED
        }
    }
}

/// Divides the number with which a value begins.
pub(super) fn divided(value: &str, pace: u64) -> Option<String> {
    let unit = value.trim_start_matches(|c: char| c.is_ascii_digit());
    let number: u64 = value.strip_suffix(unit)?.parse().ok()?;
    (number >= pace && unit.chars().all(char::is_alphabetic))
        .then(|| format!("{}{unit}", number / pace))
}

/// Copies a program to the folder `to`, and divides those of the variables that it has. It must have the first.
pub(super) fn hasten(
    program: &Path,
    to: &Path,
    variables: &[&str],
    pace: u64,
) -> Result<(), Box<dyn std::error::Error>> {
    let mut bytes = fs::read(program)?;
    let file = object::File::parse(&bytes[..])?;
    let place = |name: &&str| {
        let symbol = file
            .symbols()
            .find(|it| it.size() == 8 && it.name().is_ok_and(|it| it.ends_with(name)))?;
        let section = file.section_by_index(symbol.section_index()?).ok()?;
        Some((section.file_range()?.0 + symbol.address().checked_sub(section.address())?) as usize)
    };
    let places = Vec::from_iter(variables.iter().map(place));
    if places.first() == Some(&None) {
        return Err(format!("{} has no symbol {}", program.display(), variables[0]).into());
    }
    for at in places.into_iter().flatten() {
        let value = bytes
            .get_mut(at..)
            .and_then(<[u8]>::first_chunk_mut)
            .ok_or("the program is cut short")?;
        *value = (u64::from_ne_bytes(*value) / pace).to_ne_bytes();
    }
    fs::create_dir_all(to)?;
    let copy = tempfile::NamedTempFile::new_in(to)?.into_temp_path();
    fs::write(&copy, bytes)?;
    fs::set_permissions(&copy, fs::Permissions::from_mode(0o755))?;
    Ok(copy.persist(to.join(program.file_name().unwrap_or_default()))?)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_timer_keeps_its_unit_and_never_becomes_zero() {
        let divided =
            ["1000", "500ms", "2s", "8.5s", "-8", "fast", ""].map(|it| super::divided(it, 4));
        assert_eq!(
            divided,
            [
                Some("250".into()),
                Some("125ms".into()),
                None,
                None,
                None,
                None,
                None
            ]
        );
    }
}
