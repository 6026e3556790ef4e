//! Before step 1 of a run: fetches the releases of the server that the configuration names.

use config::{Config, Layers, Origin};
use exit::Failure;
use kit::{FetchError, Release};
use output::ui::Ui;
use process::signals::Signals;

use super::RunRequest;

/// Fetches the releases, and puts their exact versions into the order. A run that asked for `latest` then replays with the same
/// release next year.
pub(super) fn fetch(request: &mut RunRequest, ui: &Ui) -> Result<(), Failure> {
    fetch_for(&mut request.config, &mut request.layers, ui)
}

/// Returns the releases that a configuration asks for, if its nodes can have them.
pub(super) fn asked(config: &Config) -> Result<Option<Release>, Failure> {
    if config.pace().is_some() && !config.nodes.sets_up_servers {
        return Err(Failure::usage(
            "target.pace: it can be set only for servers that schism sets up itself",
        ));
    }
    let target = &config.target;
    let entry = registry::find(&target.adapter).filter(|_| config.nodes.sets_up_servers);
    let Some(release) = entry.and_then(|entry| entry.release(&target.options)) else {
        return Ok(None);
    };
    let release = release?;
    if release.is_image() && !config.nodes.is_lab {
        return Err(Failure::usage(
            "an image runs only in a lab: use --lab 3 (as root) in place of hosts",
        ));
    }
    Ok(Some(release))
}

/// Fetches the releases, and puts their exact versions into a configuration.
pub fn fetch_for(config: &mut Config, layers: &mut Layers, ui: &Ui) -> Result<(), Failure> {
    let Some(release) = asked(config)? else {
        return Ok(());
    };
    let signals = Signals::watch()?;
    let fetched = release.fetch(&|line| {
        ui.note(line);
        signals.exit().is_none()
    });
    let exact = fetched.map_err(|error| {
        match (signals.failure("stopped while fetching a release"), &error) {
            (Some(stopped), _) => stopped,
            (None, FetchError::Refused(why)) => Failure::usage(why),
            (None, _) => Failure::infrastructure(error.to_string()),
        }
    })?;
    for (option, version) in exact {
        let (path, version) = (format!("target.{option}"), version.to_string());
        let origin = match layers.origin(&path) {
            Origin::Defaults => Origin::Recorded("the target's default".to_owned()),
            origin => origin,
        };
        layers.set(&path, version.as_str().into(), origin)?;
        config.target.options.insert(option.into(), version.into());
    }
    Ok(())
}
