//! The loads of the book, and the text with their results.
//!
//! Nobody chooses what the book shows. Mosquitto and the relay run each load that they can run, the summary
//! names each figure in which Mosquitto is better, and a checksum shows an edit.

use std::fmt::Write as _;
use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};

use super::contender::Contender::{
    self, Archived, Connections, DeclaredWindow, Live, Mosquitto, Outbox, Relay, Untrailed,
};
use super::contender::Entrant;
use super::figures::Figures;
use super::load::{BrokerKind, Load};
use super::report::{Report, machine, ratio};
use super::stats::{Spread, grouped};
use xtask::step::root;

const CHAPTER: &str = "docs/src/benchmarks.md";
/// The text between these lines of the chapter is replaced.
const BEGIN: &str = "<!-- `cargo xtask bench` writes the text from here -->\n";
const END: &str = "<!-- to here -->\n";
/// The beginning of the last generated line.
const CHECKSUM: &str = "<!-- checksum ";

const MINIMAL: Load = Load {
    messages: 500_000,
    window: 1_000,
    brokers: BrokerKind::Minimal,
    ..Load::DEFAULT
};
const REAL_BROKERS: &str = "between Mosquittos";

/// Each load with its name, and the settings of our bridge that run it beside the default ones.
#[rustfmt::skip]
const LOADS: [(&str, Load, &[Contender]); 12] = [
    ("1 route", MINIMAL, &[Untrailed, Archived, Outbox]),
    ("100 routes", Load { routes: 100, messages: 200_000, ..MINIMAL }, &[]),
    ("1,000 routes", Load { routes: 1_000, messages: 100_000, ..MINIMAL }, &[]),
    ("4 destinations", Load { fan_out: 4, messages: 100_000, ..MINIMAL }, &[Outbox]),
    ("4 KiB", Load { payload: 4 << 10, messages: 50_000, ..MINIMAL }, &[Outbox]),
    ("64 KiB", Load { payload: 64 << 10, messages: 10_000, ..MINIMAL }, &[DeclaredWindow, Outbox]),
    ("steps", Load { steps: true, messages: 100_000, ..MINIMAL }, &[]),
    ("1,000 messages/s", Load { rate: Some(1_000), messages: 8_000, ..MINIMAL }, &[Outbox]),
    ("1,000 messages/s with TLS", Load { rate: Some(1_000), tls: true, messages: 8_000, ..Load::DEFAULT }, &[]),
    (REAL_BROKERS, Load { messages: 50_000, ..Load::DEFAULT }, &[Outbox]),
    ("QoS 2", Load { qos: 2, messages: 30_000, ..Load::DEFAULT }, &[]),
    ("long line", Load { round_trip: Duration::from_millis(100), window: 20, messages: 1_500, ..Load::DEFAULT }, &[Connections]),
];

/// A figure that is compared: its name, whether more is better, and how to read it.
type Measure = (&'static str, bool, fn(&Figures) -> f64);

const MEASURES: [Measure; 4] = [
    ("rate", true, |f| f.rate),
    ("CPU", false, |f| f.cpu),
    ("p99 latency", false, |f| f.latency_p99),
    ("own memory", false, |f| f.memory),
];

/// The report of each load, with its name.
type Results<'a> = [(&'a str, &'a Report)];

/// Each load with all its contenders.
pub(super) fn loads() -> Vec<(Load, Vec<Contender>)> {
    let with_peers = |(_, load, ours): (_, Load, &[Contender])| {
        let mut all = [&[Live], ours, &[Mosquitto, Relay]].concat();
        all.retain(|contender| contender.can_run(load));
        (load, all)
    };
    LOADS.map(with_peers).into()
}

/// Replaces the results in the book. `reports` are in the order of [`LOADS`].
pub(super) fn write_into_book(reports: &[Report]) -> Result<()> {
    let results: Vec<_> = LOADS.iter().map(|(name, ..)| *name).zip(reports).collect();
    let chapter = root().join(CHAPTER);
    let before = fs::read_to_string(&chapter).with_context(|| format!("cannot read {CHAPTER}"))?;
    fs::write(&chapter, replaced(&before, &text(&results))?)?;
    eprintln!("wrote {CHAPTER}");
    Ok(())
}

fn replaced(chapter: &str, results: &str) -> Result<String> {
    let parts = chapter.split_once(BEGIN);
    let parts = parts.and_then(|(before, rest)| Some((before, rest.split_once(END)?.1)));
    let (before, after) = parts.with_context(|| format!("{CHAPTER} lacks {BEGIN:?} or {END:?}"))?;
    let sum = crc32c::crc32c(results.as_bytes());
    Ok(format!(
        "{before}{BEGIN}{results}{CHECKSUM}{sum:08x} -->\n{END}{after}"
    ))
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

fn text(results: &Results<'_>) -> String {
    let parts = [conditions, summary, figures, ratios].map(|part| part(results));
    format!("\n{}\n", parts.join("\n"))
}

fn conditions(results: &Results<'_>) -> String {
    let rows = rows(results);
    let all = rows.iter().flat_map(|(.., rounds)| *rounds);
    let elsewhere = Spread::of(all.map(|figures| figures.elsewhere));
    let real = results.iter().find(|(name, _)| *name == REAL_BROKERS);
    format!(
        "The machine: {}. Other programs used {} % of the CPUs. The peer is {}. The figures are the medians of {} rounds.\n",
        machine(),
        elsewhere.map_or_default(|spread| spread.shown(0)),
        real.map_or("", |(_, report)| &report.broker),
        rows.first().map_or(0, |(.., rounds)| rounds.len()),
    )
}

/// Sorts each comparison with Mosquitto into "behind" or "ahead". Only a ratio of 1.00 is in neither.
fn summary(results: &Results<'_>) -> String {
    let mut text = "## Where the bridge is behind, and where it is ahead\n\n\
         Each number is the figure of the bridge with `store_and_forward`, divided by that of Mosquitto's bridge in the same round. It is the median of the rounds.\n\n\
         | load | behind Mosquitto | ahead of Mosquitto |\n|---|---|---|\n".to_owned();
    for (load, report) in results {
        let (ours, theirs) = (report.of(&Live.into()), report.of(&Mosquitto.into()));
        let [behind, ahead] = [false, true].map(|is_ahead| {
            let found = MEASURES.iter().filter_map(|&(name, more_is_better, read)| {
                let ratio = ratio(ours, theirs, read)?.median;
                let (shown, is_better) = (grouped(ratio, 2), (ratio > 1.0) == more_is_better);
                (shown != "1.00" && is_better == is_ahead).then(|| format!("{name} × {shown}"))
            });
            found.collect::<Vec<_>>().join(", ")
        });
        if !theirs.is_empty() {
            let _ = writeln!(text, "| {load} | {behind} | {ahead} |");
        }
    }
    text
}

fn figures(results: &Results<'_>) -> String {
    let mut text = "## All figures\n\n\
         | load | contender | messages/s | CPU µs/message | p50 ms | p99 ms | start, CPU ms | own memory MiB | afterwards MiB | program pages MiB |\n\
         |---|---|--:|--:|--:|--:|--:|--:|--:|--:|\n".to_owned();
    for (load, entrant, rounds) in rows(results) {
        let cell = |precision, read| grouped(median(rounds, read), precision);
        let cells = [
            cell(0, |f| f.rate),
            cell(2, |f| f.cpu),
            cell(2, |f| f.latency_p50),
            cell(2, |f| f.latency_p99),
            cell(0, |f| f.start),
            cell(1, |f| f.memory),
            cell(1, |f| f.memory_after),
            cell(0, |f| f.program_pages),
        ];
        let _ = writeln!(text, "| {load} | {entrant} | {} |", cells.join(" | "));
    }
    text
}

fn ratios(results: &Results<'_>) -> String {
    let mut text = format!(
        "## Ratios\n\n\
         Each ratio compares two runs of the same round. The table has its median, and in brackets its lowest and highest value.\n\n\
         | load | ratio | {} |\n|---|---|--:|--:|--:|--:|\n",
        MEASURES.map(|(name, ..)| name).join(" | ")
    );
    for (load, report) in results {
        for entrant in report.entrants() {
            let (ours, theirs): (Entrant, Entrant) = match entrant.contender {
                same if entrant.build.is_some() => (same.into(), entrant),
                Live => continue,
                Untrailed | Mosquitto | Relay => (Live.into(), entrant),
                Archived | Connections | DeclaredWindow | Outbox => (entrant, Live.into()),
            };
            let cells = MEASURES.map(|(.., read)| {
                let ratio = ratio(report.of(&ours), report.of(&theirs), read);
                ratio.map_or_default(|ratio| ratio.shown(2))
            });
            let _ = writeln!(
                text,
                "| {load} | {ours} / {theirs} | {} |",
                cells.join(" | ")
            );
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::super::contender::OtherBuild;
    use super::*;

    #[test]
    fn the_text_has_the_ratios_and_says_where_the_bridge_is_behind() {
        let old = [OtherBuild {
            name: "old".to_owned(),
            program: "/old".into(),
        }];
        let reports = loads().into_iter().map(|(load, contenders)| {
            let mut report = Report::new(load, Entrant::all(&contenders, &old));
            for entrant in report.entrants() {
                let (cpu, memory) = match entrant.contender {
                    Mosquitto => (4.0, 10.0),
                    _ if entrant.build.is_some() => (8.0, 60.0),
                    _ => (2.0, 30.0),
                };
                let figures = Figures {
                    rate: 1e6 / cpu,
                    cpu,
                    memory,
                    latency_p99: 1.0,
                    ..Figures::default()
                };
                report.add(&entrant, figures, String::new());
            }
            report
        });
        let reports: Vec<_> = reports.collect();
        let results: Vec<_> = LOADS.iter().map(|(name, ..)| *name).zip(&reports).collect();
        let text = text(&results);
        for line in [
            "| long line | own memory × 3.00 | rate × 2.00, CPU × 0.50 |",
            "| 1 route | outbox (old) | 125,000 | 8.00 |",
            "| 4 KiB | outbox / outbox (old) | 4.00 (4.00–4.00) | 0.25 (0.25–0.25) |",
        ] {
            assert!(text.contains(line), "{line}\n{text}");
        }
    }

    #[test]
    fn the_results_in_the_book_are_complete_and_were_not_edited() {
        let chapter = fs::read_to_string(root().join(CHAPTER)).unwrap();
        let (_, results) = chapter.split_once(BEGIN).unwrap();
        let (results, _) = results.split_once(CHECKSUM).unwrap();
        assert!(
            replaced(&chapter, results).unwrap() == chapter,
            "the results in {CHAPTER} were edited: restore them, or run `cargo xtask bench`"
        );
        for ((name, ..), (_, contenders)) in LOADS.iter().zip(loads()) {
            for contender in contenders {
                let row = format!("| {name} | {} |", contender.name());
                assert!(
                    results.contains(&row),
                    "{CHAPTER} lacks {row}: run `cargo xtask bench`"
                );
            }
        }
    }

    #[test]
    fn the_results_replace_only_their_own_part_of_the_chapter() {
        let chapter = fs::read_to_string(root().join(CHAPTER)).unwrap();
        let first = replaced(&chapter, "FIRST RESULTS").unwrap();
        let second = replaced(&first, "SECOND RESULTS").unwrap();
        assert_eq!(second, replaced(&chapter, "SECOND RESULTS").unwrap());
        let edited = first.replace("FIRST RESULTS", "SECOND RESULTS");
        assert_ne!(second, edited, "the checksum shows the edit");
        assert_eq!(second.lines().next(), chapter.lines().next());
        assert_eq!(second.lines().last(), chapter.lines().last());
        replaced("# No marks", "").unwrap_err();
    }
}
