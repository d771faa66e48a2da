//! The measurements of the book: routes, fan-out, payload size and latency, and the real brokers.
//! It writes their tables into the chapter.

use std::fmt::Write as _;
use std::fs;

use anyhow::{Context, Result};

use super::contender::Contender::{self, Live, Mosquitto, Outbox, Relay};
use super::contender::Entrant;
use super::figures::Figures;
use super::load::{BrokerKind, Load};
use super::report::{Report, machine, ratio};
use super::stats::{Spread, grouped};
use xtask::step::root;

const CHAPTER: &str = "docs/src/benchmarks.md";
/// The text between these lines of the chapter is replaced.
const BEGIN: &str = "<!-- `cargo xtask bench suite` writes the text from here -->\n";
const END: &str = "<!-- to here -->\n";

const MINIMAL: Load = Load {
    messages: 500_000,
    window: 1_000,
    brokers: BrokerKind::Minimal,
    ..Load::DEFAULT
};
const ONE_ROUTE: &str = "1 route";
const MANY_ROUTES: &str = "1,000 routes";
const REAL_BROKERS: &str = "between Mosquittos";

/// Each load with its name and its contenders.
#[rustfmt::skip]
pub(super) const LOADS: [(&str, Load, &[Contender]); 8] = [
    (ONE_ROUTE, MINIMAL, &Contender::ALL),
    ("100 routes", Load { routes: 100, messages: 200_000, ..MINIMAL }, &[Live]),
    (MANY_ROUTES, Load { routes: 1_000, messages: 100_000, ..MINIMAL }, &[Live]),
    ("4 destinations", Load { fan_out: 4, messages: 100_000, ..MINIMAL }, &[Live, Outbox]),
    ("4 KiB", Load { payload: 4 << 10, messages: 50_000, ..MINIMAL }, &[Live, Outbox, Relay]),
    ("64 KiB", Load { payload: 64 << 10, messages: 5_000, ..MINIMAL }, &[Live, Outbox, Relay]),
    ("1,000 messages/s", Load { rate: Some(1_000), messages: 3_000, ..MINIMAL }, &[Live, Outbox, Mosquitto, Relay]),
    (REAL_BROKERS, Load { messages: 50_000, ..Load::DEFAULT }, &[Live, Outbox, Mosquitto, Relay]),
];

/// The report of each load, with its name.
type Results<'a> = [(&'a str, &'a Report)];

/// Replaces the results in the book. `reports` are in the order of [`LOADS`].
pub(super) fn write_into_book(reports: &[Report]) -> Result<()> {
    let results: Vec<_> = LOADS.iter().map(|(name, ..)| *name).zip(reports).collect();
    let chapter = root().join(CHAPTER);
    let before = fs::read_to_string(&chapter).with_context(|| format!("cannot read {CHAPTER}"))?;
    fs::write(&chapter, replaced(&before, &tables(&results))?)?;
    eprintln!("wrote {CHAPTER}");
    Ok(())
}

fn replaced(chapter: &str, results: &str) -> Result<String> {
    let parts = chapter.split_once(BEGIN);
    let parts = parts.and_then(|(before, rest)| Some((before, rest.split_once(END)?.1)));
    let (before, after) = parts.with_context(|| format!("{CHAPTER} lacks {BEGIN:?} or {END:?}"))?;
    Ok(format!("{before}{BEGIN}\n{results}\n{END}{after}"))
}

/// Each entrant of each load, with its figures by round.
fn rows<'a>(results: &Results<'a>) -> Vec<(&'a str, Entrant, &'a [Figures])> {
    let of_load = |&(load, report): &(&'a str, &'a Report)| {
        let entrants = report.entrants().into_iter();
        entrants.map(move |entrant| (load, entrant.clone(), report.of(&entrant)))
    };
    results.iter().flat_map(of_load).collect()
}

fn median(rounds: &[Figures], read: fn(&Figures) -> f64) -> f64 {
    Spread::of(rounds.iter().map(read)).map_or(0.0, |spread| spread.median)
}

fn tables(results: &Results<'_>) -> String {
    let rows = rows(results);
    let all = rows.iter().flat_map(|(.., rounds)| *rounds);
    let elsewhere = Spread::of(all.map(|figures| figures.elsewhere));
    let mut text = format!(
        "The machine: {}. Other programs used {} % of the CPUs. The figures are the medians of {} rounds.\n\n\
         | load | contender | messages/s | CPU µs/message | p50 ms | p99 ms | start, CPU ms | memory MiB |\n\
         |---|---|--:|--:|--:|--:|--:|--:|\n",
        machine(),
        elsewhere.map(|spread| spread.shown(0)).unwrap_or_default(),
        rows.first().map_or(0, |(.., rounds)| rounds.len()),
    );
    for (load, entrant, rounds) in &rows {
        let cell = |precision, read| grouped(median(rounds, read), precision);
        let cells = [
            cell(0, |f| f.rate),
            cell(2, |f| f.cpu),
            cell(2, |f| f.latency_p50),
            cell(2, |f| f.latency_p99),
            cell(0, |f| f.start),
            cell(0, |f| f.memory),
        ];
        let _ = writeln!(text, "| {load} | {entrant} | {} |", cells.join(" | "));
    }
    text +=
        "\n| ratio within a round, median (min–max) | messages/s | CPU/message |\n|---|--:|--:|\n";
    let of = |load: &str, contender: Contender| {
        let found = results.iter().find(|(name, _)| *name == load);
        found.map_or(&[][..], |(_, report)| report.of(&contender.into()))
    };
    let mut compare = |name: String, ours, theirs| {
        let (rate, cpu) = (
            ratio(ours, theirs, |f| f.rate),
            ratio(ours, theirs, |f| f.cpu),
        );
        if let Some((rate, cpu)) = rate.zip(cpu) {
            let _ = writeln!(text, "| {name} | {} | {} |", rate.shown(2), cpu.shown(2));
        }
    };
    let name = format!("{MANY_ROUTES} / {ONE_ROUTE}");
    compare(name, of(MANY_ROUTES, Live), of(ONE_ROUTE, Live));
    let name = format!("{REAL_BROKERS}: {} / {}", Live.name(), Mosquitto.name());
    compare(name, of(REAL_BROKERS, Live), of(REAL_BROKERS, Mosquitto));
    for (load, entrant, theirs) in &rows {
        if let Some(build) = &entrant.build {
            let name = format!(
                "{load}: {}, this build / {}",
                entrant.contender.name(),
                build.name
            );
            compare(name, of(load, entrant.contender), theirs);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::super::contender::OtherBuild;
    use super::*;

    #[test]
    fn the_tables_have_the_ratios() {
        let old = [OtherBuild {
            name: "old".to_owned(),
            program: "/old".into(),
        }];
        let reports = LOADS.map(|(_, load, contenders)| {
            let mut report = Report::new(load, Entrant::all(contenders, &old));
            for entrant in report.entrants() {
                let slower = if entrant.build.is_some() { 4.0 } else { 1.0 };
                let cpu = slower * (2.0 + f64::from(load.routes / 1_000));
                let figures = Figures {
                    rate: 1e6 / cpu,
                    cpu,
                    ..Figures::default()
                };
                report.add(&entrant, figures, String::new());
            }
            report
        });
        let results: Vec<_> = LOADS.iter().map(|(name, ..)| *name).zip(&reports).collect();
        let text = tables(&results);
        for line in [
            "| 1 route | outbox (old) | 125,000 | 8.00 |",
            "| 1,000 routes / 1 route | 0.67 (0.67–0.67) | 1.50 (1.50–1.50) |",
            "| 4 KiB: outbox, this build / old | 4.00 (4.00–4.00) | 0.25 (0.25–0.25) |",
        ] {
            assert!(text.contains(line), "{line}\n{text}");
        }
    }

    #[test]
    fn the_results_replace_only_their_own_part_of_the_chapter() {
        let chapter = fs::read_to_string(root().join(CHAPTER)).unwrap();
        let first = replaced(&chapter, "FIRST RESULTS").unwrap();
        let second = replaced(&first, "SECOND RESULTS").unwrap();
        assert_eq!(second, first.replace("FIRST RESULTS", "SECOND RESULTS"));
        assert_eq!(second.lines().next(), chapter.lines().next());
        assert_eq!(second.lines().last(), chapter.lines().last());
        replaced("# No marks", "").unwrap_err();
    }
}
