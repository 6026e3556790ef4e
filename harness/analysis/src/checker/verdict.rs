//! Turns the answer of a user's checker into a verdict, with the calls that it names as the proofs.

use std::collections::{BTreeSet, HashMap};

use checkers::{
    Cause, Check, Evidence, Finding, Verdict,
    own::{Code, Reported},
};
use history::{Index, Nanos, Row, Table};
use reports::{RunMeta, escape::inert};

use super::{Answer, Failed};

/// The name of the check.
pub(crate) const NAME: &str = "own-checker";
/// The greatest number of calls in a proof.
const PROOF: usize = 200;

impl Answer {
    /// Returns the check of a history. `calls` must have all that the violations name.
    pub(crate) fn check(&self, calls: &dyn Table, meta: &RunMeta) -> Check {
        let verdict = match self.findings(calls, meta) {
            Ok(findings) if findings.is_empty() => Verdict::Pass(Evidence {
                notes: Vec::from_iter(self.printed()),
                ..Evidence::default()
            }),
            Ok(findings) => Verdict::Fail(findings),
            Err(failed) => Verdict::Unknown(self.cause(&failed, meta)),
        };
        Check {
            name: NAME.to_owned(),
            decides: format!("your checker {} reports no violation", self.program),
            verdict,
            took: self.took,
        }
    }

    /// Quotes the last lines of the standard error, where most languages say why they have crashed.
    fn printed(&self) -> Option<String> {
        let lines = Vec::from_iter(self.errors.lines().map(str::trim));
        let last = lines[lines.len().saturating_sub(6)..].join(" | ");
        (!last.is_empty()).then(|| format!("its standard error ends with “{}”", inert(&last, 1000)))
    }

    fn cause(&self, failed: &Failed, meta: &RunMeta) -> Cause {
        let check = reports::command::schism(format!("check {}", meta.run));
        let correct = match meta.imported {
            true => "correct the checker".to_owned(),
            false => format!("correct the checker, and try it with {check} --checker FILE"),
        };
        let cause = |code: String, why: &str, remedy| Cause {
            code,
            text: format!(
                "your checker {} gave no verdict: {why}{}",
                self.program,
                String::from_iter(self.printed().map(|it| format!("; {it}")))
            ),
            remedy,
        };
        match failed {
            Failed::Run(why) => {
                let remedy = format!("{correct}; it must exit with 0, also if it finds violations");
                cause("checker/failed".to_owned(), why, remedy)
            }
            Failed::Output(why) => {
                let line = r#"{"code":"order-lost","says":"17 is gone","calls":[212,980]}"#;
                let remedy = format!(
                    "{correct}; it may print only lines such as {line}, and all else to standard error"
                );
                cause("checker/bad-output".to_owned(), why, remedy)
            }
            Failed::Unasked => cause(
                "checker/not-run".to_owned(),
                "the run has recorded no answer of it",
                format!("{check} --trust starts the run's copy of it"),
            ),
        }
    }

    fn findings(&self, calls: &dyn Table, meta: &RunMeta) -> Result<Vec<Finding>, Failed> {
        if let Some(failed) = &self.failed {
            return Err(failed.clone());
        }
        let named = BTreeSet::from_iter(self.events());
        let events = calls.rows().flat_map(|row| {
            let own = [row.invoked].into_iter().chain(row.completed);
            own.map(move |event| (event, row))
        });
        let rows = HashMap::<Index, Row<'_>>::from_iter(events.filter(|it| named.contains(&it.0)));
        let finding = |(code, reported): (&Code, &Reported)| {
            let row = |index: &u32| {
                rows.get(&Index(*index)).copied().ok_or_else(|| {
                    Failed::Output(format!(
                        "the operations of {code} have {index}, which is the index of no line of the history"
                    ))
                })
            };
            let proof = reported.calls.iter().map(row).collect::<Result<_, _>>()?;
            Ok(self.finding(code, reported, proof, (calls.end(), meta)))
        };
        let each = self.violations.0.iter().map(finding);
        let mut all: Vec<Finding> = each.collect::<Result<_, _>>()?;
        all.sort_by_key(|it| it.until);
        Ok(all)
    }

    fn finding(
        &self,
        code: &Code,
        reported: &Reported,
        mut proof: Vec<Row<'_>>,
        (end, meta): (Nanos, &RunMeta),
    ) -> Finding {
        proof.sort_by_key(|it| it.invoked);
        proof.dedup_by_key(|it| it.invoked);
        let mut explanation = format!("Your checker {} reports {code}", self.program);
        explanation += &match reported.says.trim() {
            "" => ".".to_owned(),
            says => format!(": “{}”.", inert(says, 2000)),
        };
        if proof.len() > PROOF {
            let (all, half) = (proof.len(), PROOF / 2);
            explanation +=
                &format!(" Of its {all} operations, the first and the last {half} are shown.");
            proof.drain(half..all - half);
        }
        let key = proof.first().and_then(|it| it.call.key());
        let ends = proof.iter().map(|it| it.end.unwrap_or(it.start));
        Finding {
            explanation,
            output: Vec::from_iter(self.errors.lines().map(str::to_owned)),
            key: (key.cloned()).filter(|_| proof.iter().all(|it| it.call.key() == key)),
            witness: proof.iter().map(|it| it.invoked).collect(),
            // Without calls, the damage may have been done at any time.
            from: proof.first().map_or(Nanos(0), |it| it.start),
            until: ends.max().unwrap_or(end),
            more: reported.more,
            confidence: match meta.interrupted {
                true => "the run ended before its final reads, which your checker may rely on",
                false => "",
            }
            .to_owned(),
            ..code.finding()
        }
    }
}
