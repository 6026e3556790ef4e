//! Tells a story in place of the workload and its faults. After each step, it waits until the cluster has settled, and reads every node
//! that serves. What a node then does wrong, the ordinary end of the run judges.

use std::time::Duration;

use nemesis::{
    Coverage, Life,
    story::{Step, Story, Teller, Told, Verb},
};
use reports::Window;
use subject::{
    clients::AnyClients,
    exit::Failure,
    health::{Asked, Entry, Standstill, Writes},
    quiet::Wish,
};
use tokio::task::block_in_place;

use super::{heal::seen, overload::Waits, patience::PATIENCE, stage::Stage, watch::Watch};

/// How long the nodes are waited for while others are absent, if the system makes no promise for that case.
const GLANCE: Duration = Duration::from_secs(2);

/// Tells the story, and returns the time that it took.
pub(super) async fn play(
    stage: &Stage,
    story: &Story,
    clients: &mut dyn AnyClients,
) -> Result<Window, Failure> {
    let Watch { dir, clock, ui, .. } = &stage.watch;
    let teller = Teller::new(&stage.injector, story, &stage.config.faults, stage.seed);
    let (mut teller, from) = (teller.map_err(Failure::usage)?, clock.now());
    let progress = stage.progress.get_or_init(|| teller.progress().clone());
    let is_drawn = matches!(story, Story::Drawn(_));
    let skipped = |step: &Step| {
        ui.note(&format!(
            "the step `{step}` makes no sense here, and is left out"
        ))
    };
    let (mut steps, mut goes_on) = (0, settles(stage, story, &teller, clients, false).await?);
    clients.expect_writes();
    while goes_on
        && !stage.enough.is_stopped()
        && !(is_drawn && clock.now().since(from) >= stage.time())
    {
        let Some(step) = block_in_place(|| teller.step(&skipped)) else {
            break;
        };
        let mut told = match block_in_place(|| teller.act(step)) {
            Ok(Some(told)) => told,
            Ok(None) => continue,
            Err(why) => {
                ui.warn(&format!("the story ends here, because {why}"));
                progress.miss(why);
                break;
            }
        };
        let present = stage.callable(&teller.present(), &[]);
        match told.step.verb {
            Verb::Calls(count) => {
                let wish = (Wish::Calls(count), &present[..]);
                told.calls = clients
                    .step(&stage.enough, wish, stage.settle)
                    .await?
                    .writes;
                if count > 0 && told.calls.is_empty() {
                    progress.miss("no call was made");
                }
            }
            Verb::Write => goes_on = writes(stage, &teller, clients, &mut told).await?,
            _ => {}
        }
        dir.append_json(Told::FILE, &told)?;
        steps += 1;
        let has_changed = told.step.node.is_some();
        // A node that is cut off may serve old data. Usually, it does not answer.
        if !has_changed || told.step.verb == Verb::Cut {
            let wish = (Wish::Glance, &stage.callable(&teller.cut_off(), &[])[..]);
            clients.step(&stage.enough, wish, GLANCE).await?;
        }
        goes_on = goes_on && settles(stage, story, &teller, clients, has_changed).await?;
    }
    if is_drawn {
        dir.write_json(Coverage::FILE, &teller.coverage())?;
    }
    ui.note(&format!("story: {steps} steps; {} lists them", Told::FILE));
    let until = clock.now();
    Ok(Window { from, until })
}

/// Waits for the cluster, and reads its nodes. Returns false if a node is broken, so that more steps would only hide the cause.
async fn settles(
    stage: &Stage,
    story: &Story,
    teller: &Teller<'_>,
    clients: &mut dyn AnyClients,
    has_changed: bool,
) -> Result<bool, Failure> {
    let (watch, present) = (&stage.watch, teller.present());
    let nodes = watch.cluster.nodes();
    let is_whole = present.len() == nodes.len();
    let is_well = || {
        watch
            .system
            .check_health(&watch.cluster, stage.settle)
            .is_ok()
    };
    if is_whole && has_changed && !block_in_place(is_well) {
        return Ok(false);
    }
    if teller.has_majority() {
        let is_patient = is_whole || !matches!(story, Story::Drawn(walk) if !walk.majority);
        let within = if is_patient { stage.settle } else { GLANCE };
        clients
            .step(
                &stage.enough,
                (Wish::Reads, &stage.callable(&present, &[])),
                within,
            )
            .await?;
    }
    Ok(block_in_place(|| {
        let is_gone = |node: &_| has_changed && stage.injector.look_at(node) == Life::Gone;
        let gone = watch.cluster.on_each(nodes, |node, _| Ok(is_gone(node)));
        let is_gone = gone.into_iter().flatten().any(|is_gone| is_gone);
        !(is_gone || is_whole && watch.differs(&stage.enough))
    }))
}

/// Demands a write of these nodes. Records it and returns false if they take none.
async fn writes(
    stage: &Stage,
    teller: &Teller<'_>,
    clients: &mut dyn AnyClients,
    told: &mut Told,
) -> Result<bool, Failure> {
    let present = teller.present();
    let (watch, wish) = (
        &stage.watch,
        (Wish::Write, &stage.callable(&present, &[])[..]),
    );
    let mut heard = clients.step(&stage.enough, wish, stage.settle).await?;
    let mut waits = None;
    if !heard.has_written {
        waits = Some(block_in_place(|| Waits::begin(watch)));
        heard = clients
            .step(&stage.enough, wish, stage.settle * (PATIENCE - 1))
            .await?;
    }
    told.calls.extend(heard.writes.pop());
    if !heard.has_written && !stage.enough.is_stopped() {
        let nodes = watch.cluster.nodes();
        heard.refused.resize(nodes.len(), Default::default());
        let asked = |at: &usize| Asked {
            seen: seen(watch, &nodes[*at].name, &heard.refused[*at].1),
            has_served: false,
            refused: heard.refused[*at].0,
        };
        let absent =
            (0..nodes.len()).filter(|at| !present.contains(at) && !teller.removed().contains(at));
        block_in_place(|| {
            watch.record(&Entry::Standstill(Standstill {
                absent: absent.map(|at| nodes[at].name.clone()).collect(),
                writes: Writes {
                    from: told.at,
                    until: watch.clock.now(),
                    taken: false,
                    is_to_blame: true,
                    nodes: present.iter().map(asked).collect(),
                    overload: waits.and_then(|waits| waits.overload(watch)),
                },
            }));
        });
    }
    Ok(heard.has_written)
}
