//! The results of the trials, for a terminal and for the book.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};

use clap::ValueEnum as _;

use crate::interop::trial::Trial;
use crate::interop::trial_run::Role;

const BEGIN: &str = "<!-- `cargo xtask brokers --write` writes this part. -->\n";
const END: &str = "<!-- The written part ends here. -->\n";
const PASSED: &str = "yes";

/// The result of one trial in one role.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// With a note on how the broker behaves.
    Passed(Option<String>),
    /// Plain clients have this problem too.
    BrokerLimit(String),
    BridgeFault {
        problems: String,
        log: String,
    },
    NotTried,
}

/// The results of one broker with one version of MQTT.
#[derive(Debug)]
pub struct BrokerReport {
    pub(crate) broker: String,
    pub(crate) protocol: &'static str,
    pub(crate) outcomes: BTreeMap<(Role, Trial), Outcome>,
}

impl Outcome {
    fn cell(&self) -> String {
        match self {
            Self::Passed(_) => PASSED.to_owned(),
            Self::BrokerLimit(_) => "limit".to_owned(),
            Self::BridgeFault { .. } => "**fault**".to_owned(),
            Self::NotTried => "–".to_owned(),
        }
    }

    fn detail(&self) -> Option<&str> {
        match self {
            Self::Passed(note) => note.as_deref(),
            Self::BrokerLimit(problems) | Self::BridgeFault { problems, .. } => Some(problems),
            Self::NotTried => None,
        }
    }
}

impl BrokerReport {
    /// The faults of the bridge, each with its name and the log of the bridge.
    pub fn faults(&self) -> impl Iterator<Item = (String, &str)> {
        self.outcomes
            .iter()
            .filter_map(|((role, trial), outcome)| match outcome {
                Outcome::BridgeFault { log, .. } => Some((format!("{trial}-{role}"), log.as_str())),
                _ => None,
            })
    }

    /// The trials that have not passed, although `page` says so for this version of the broker.
    /// `None` if the page does not have this version.
    pub fn worse_than(&self, page: &str) -> Option<Vec<String>> {
        page.find(&self.row_start())?;
        let rows = page
            .lines()
            .filter_map(|line| line.strip_prefix(&self.row_start()));
        let cells = rows
            .zip([Role::Source, Role::Destination])
            .flat_map(|(row, role)| {
                let cells = trials_of(role).zip(row.split('|'));
                cells.map(move |(trial, cell)| ((role, trial), cell.trim()))
            });
        let worse = cells.filter(|(key, cell)| {
            *cell == PASSED
                && self
                    .outcomes
                    .get(key)
                    .is_some_and(|now| now.cell() != PASSED)
        });
        Some(
            worse
                .map(|((role, trial), _)| format!("{trial}-{role}"))
                .collect(),
        )
    }

    fn row_start(&self) -> String {
        format!("| {} | {} |", self.broker, self.protocol)
    }

    /// What is not simply passed. A text that is true in both roles stands once.
    fn details(&self) -> Vec<String> {
        let of_trial = |trial: &Trial| {
            let detail = |role| self.outcomes.get(&(role, *trial)).and_then(Outcome::detail);
            match (detail(Role::Source), detail(Role::Destination)) {
                (Some(one), Some(other)) if one == other => vec![format!("*{trial}:* {one}.")],
                (source, destination) => [(Role::Source, source), (Role::Destination, destination)]
                    .into_iter()
                    .filter_map(|(role, text)| Some(format!("*{trial}, as {role}:* {}.", text?)))
                    .collect(),
            }
        };
        Trial::value_variants().iter().flat_map(of_trial).collect()
    }
}

/// One line for each trial and role.
impl fmt::Display for BrokerReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}, MQTT {}", self.broker, self.protocol)?;
        for ((role, trial), outcome) in &self.outcomes {
            let word = match outcome {
                Outcome::Passed(_) => "passed".to_owned(),
                Outcome::BrokerLimit(_) => "limit of the broker".to_owned(),
                Outcome::BridgeFault { .. } => "FAULT of the bridge".to_owned(),
                Outcome::NotTried => "not tried".to_owned(),
            };
            let detail = outcome.detail().map(|text| format!(": {text}"));
            writeln!(
                f,
                "  as {role:<12} {trial:<11} {word}{}",
                detail.unwrap_or_default()
            )?;
        }
        Ok(())
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Source => "source",
            Self::Destination => "destination",
        })
    }
}

impl fmt::Display for Trial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.to_possible_value().expect("a name").get_name())
    }
}

/// `page` with new tables, or `None` if it has no place for them.
pub fn update_book(page: &str, reports: &[BrokerReport]) -> Option<String> {
    let (before, after) = (page.split_once(BEGIN)?.0, page.split_once(END)?.1);
    Some(format!(
        "{before}{BEGIN}{}\n{END}{after}",
        book_section(reports)
    ))
}

fn book_section(reports: &[BrokerReport]) -> String {
    let mut text = String::new();
    for role in [Role::Source, Role::Destination] {
        let names: Vec<_> = trials_of(role).map(|trial| trial.to_string()).collect();
        let rule = "---|".repeat(names.len() + 2);
        let _ = writeln!(
            text,
            "\n## As {role}\n\n| broker | MQTT | {} |\n|{rule}",
            names.join(" | ")
        );
        for report in reports {
            let cell = |trial| {
                report
                    .outcomes
                    .get(&(role, trial))
                    .unwrap_or(&Outcome::NotTried)
                    .cell()
            };
            let cells: Vec<_> = trials_of(role).map(cell).collect();
            let _ = writeln!(text, "{} {} |", report.row_start(), cells.join(" | "));
        }
    }
    text.push_str("\n## What was seen\n\n");
    for report in reports {
        let details = report.details().join(" ");
        let _ = writeln!(
            text,
            "- **{}, MQTT {}.** {details}",
            report.broker, report.protocol
        );
    }
    text.push_str("\n## The trials\n\n| trial | what it expects |\n|---|---|\n");
    for trial in Trial::value_variants() {
        let value = trial.to_possible_value().expect("a name");
        let _ = writeln!(
            text,
            "| {trial} | {} |",
            value.get_help().expect("a description")
        );
    }
    text
}

fn trials_of(role: Role) -> impl Iterator<Item = Trial> {
    let all = Trial::value_variants().iter().copied();
    all.filter(move |trial| trial.roles().contains(&role))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(outcome: Outcome) -> BrokerReport {
        BrokerReport {
            broker: "Some 1.0".to_owned(),
            protocol: "5",
            outcomes: [((Role::Destination, Trial::Cuts), outcome)].into(),
        }
    }

    #[test]
    fn a_trial_that_the_book_calls_passed_has_to_pass() {
        let page = update_book(
            &format!("a\n{BEGIN}old\n{END}b\n"),
            &[report(Outcome::Passed(None))],
        )
        .unwrap();
        assert!(page.starts_with("a\n") && page.ends_with("b\n") && !page.contains("old\n"));
        assert!(
            report(Outcome::Passed(None))
                .worse_than(&page)
                .unwrap()
                .is_empty()
        );
        let limited = report(Outcome::BrokerLimit("a message does not arrive".to_owned()));
        assert_eq!(limited.worse_than(&page).unwrap(), ["cuts-destination"]);
    }
}
