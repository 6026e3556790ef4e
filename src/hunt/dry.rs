//! `schism hunt --dry-run`.

use reports::escape::inert;
use subject::exit::{Exit, Failure};

use super::{Terms, swarm::Swarm};
use crate::{config::Config, execute::dry::foresee, output::terminal::Terminal, registry};

/// Refuses what every cluster of a hunt would, and describes the largest.
pub(crate) fn dry_run(terms: &Terms<'_>, terminal: &Terminal) -> Result<Exit, Failure> {
    let layers = Swarm::new(terms.layers.clone(), None)?.to_survey()?;
    let mut config = Config::of(&layers)?;
    registry::find(&config.target.adapter)
        .iter()
        .try_for_each(|it| layers.refuse_foreign_options(it))?;
    config.faults.0.retain(|_| layers.is_set("faults"));
    let (lines, name) = (
        foresee(&config, layers.is_set("workload"))?,
        registry::name_of(&config.target.adapter),
    );
    lines
        .iter()
        .for_each(|it| terminal.say(&format!("{}\n", inert(it, 2000))));
    terminal.print(&match terms.args.run.json {
        true => format!(
            "{}\n",
            serde_json::json!({ "system": name, "seconds": terms.budget.as_secs() })
        ),
        false => format!("would hunt in {name} for {}\n", nemesis::Time(terms.budget)),
    });
    Ok(Exit::Pass)
}
