//! Shortens a story in episodes. Its first episode stays if it measures the time by which the others go.

use nemesis::story::{Step, Verb};

use super::delta_debugging::smallest;

/// How often the episode of a finding is told when it is tried alone. Who wins an election is a matter of chance.
const TIMES: usize = 4;

fn begins(step: &Step) -> bool {
    matches!(step.verb, Verb::Episode(_))
}

/// Returns the episode that measures, which may be empty, and the others.
fn episodes(story: &[Step]) -> (&[Step], Vec<&[Step]>) {
    let mut all = Vec::from_iter(story.chunk_by(|_, next| !begins(next)));
    let measures = all.len() > 1 && all[0].iter().any(|it| it.verb == Verb::Measure);
    (if measures { all.remove(0) } else { &[] }, all)
}

/// Returns a story that only repeats the episode in which a finding came, after so many steps.
pub(super) fn episode_of_finding(story: &[Step], steps_begun: usize) -> Option<Vec<Step>> {
    let start = story
        .get(..steps_begun)?
        .iter()
        .rposition(begins)
        .filter(|at| *at > 0 || episodes(story).1.len() > TIMES)?;
    let mut guilty = story[start..]
        .chunk_by(|_, next| !begins(next))
        .next()?
        .to_vec();
    if guilty.last()?.verb != Verb::Settle {
        guilty.extend("settle".parse());
    }
    Some([episodes(story).0, &[&guilty[..]; TIMES].concat()].concat())
}

/// Takes out whole episodes, and then steps. `still` says whether a story shows the finding.
pub(super) fn shorter_episodes<E>(
    story: &[Step],
    still: &mut dyn FnMut(&[Step]) -> Result<bool, E>,
) -> (Vec<Step>, Option<E>) {
    let (first, mut others) = episodes(story);
    let all = others.len();
    others.dedup();
    let times = if others.len() == 1 { all } else { 1 };
    let whole = |steps: &[Step], times| [first, &vec![steps; times].concat()].concat();
    let (others, stop) = smallest(others, |part| still(&whole(&part.concat(), times)));
    let steps = others.concat();
    if stop.is_some() {
        return (whole(&steps, times), stop);
    }
    let is_frame = |step: &Step| begins(step) || step.verb == Verb::Settle;
    let with = |kept: &[usize]| {
        Vec::from_iter(
            (0..steps.len())
                .filter(|at| kept.contains(at) || is_frame(&steps[*at]))
                .map(|at| steps[at].clone()),
        )
    };
    let inner = (0..steps.len())
        .filter(|at| !is_frame(&steps[*at]))
        .collect();
    let (kept, stop) = smallest(inner, |kept| still(&whole(&with(kept), times)));
    (whole(&with(&kept), times), stop)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn story(text: &str) -> Vec<Step> {
        text.split_terminator(';')
            .map(|it| it.parse().unwrap())
            .collect()
    }

    #[test]
    fn the_episode_of_the_finding_is_repeated_and_loses_its_needless_steps() {
        let first = "episode plain n1; measure n2; settle;";
        let whole = story(&format!(
            "{first} episode a n2; load; hold n2; read n2; settle; episode b n1; kill n1"
        ));
        let guilty = episode_of_finding(&whole, 6).unwrap();
        let mut still = |steps: &[Step]| Ok::<_, ()>(steps.iter().any(|it| it.verb == Verb::Hold));
        let short =
            |times| story(&(first.to_owned() + &"episode a n2; hold n2; settle;".repeat(times)));
        assert_eq!(shorter_episodes(&guilty, &mut still).0, short(TIMES));
        assert_eq!(shorter_episodes(&whole, &mut still).0, short(1));
        assert_eq!(episode_of_finding(&whole, 2), None);
        assert_eq!(
            episode_of_finding(&short(9), 2),
            Some(story(&first.repeat(1 + TIMES)))
        );
    }
}
