//! The results of all runs, as a table and as JSON.

use std::fmt::Write as _;
use std::fs;

use serde_json::{Value, json};

use super::contender::{Contender, Entrant};
use super::figures::Figures;
use super::load::Load;
use super::stats::{Spread, grouped};

/// A column: its title with the unit, its key in JSON, its decimals, and how to get its value.
type Column = (&'static str, &'static str, usize, fn(&Figures) -> f64);

const COLUMNS: [Column; 12] = [
    ("messages/s", "messages_per_second", 0, |f| f.rate),
    ("CPU µs/message", "cpu_us_per_message", 2, |f| f.cpu),
    ("switches/message", "context_switches_per_message", 2, |f| {
        f.switches
    }),
    ("disk B/message", "disk_bytes_per_message", 0, |f| f.disk),
    ("own MiB", "peak_own_memory_mib", 1, |f| f.memory),
    ("program MiB", "program_pages_mib", 0, |f| f.program_pages),
    ("brokers µs", "brokers_cpu_us_per_message", 1, |f| {
        f.brokers
    }),
    ("p50 ms", "latency_p50_ms", 2, |f| f.latency_p50),
    ("p99 ms", "latency_p99_ms", 2, |f| f.latency_p99),
    ("start ms", "start_cpu_ms", 0, |f| f.start),
    ("afterwards MiB", "memory_afterwards_mib", 0, |f| {
        f.memory_after
    }),
    ELSEWHERE,
];
const ELSEWHERE: Column = ("elsewhere %", "cpu_elsewhere_percent", 0, |f| f.elsewhere);
/// If other processes use more than this share of the CPUs, in percent, the rates are not reliable.
const DISTURBED: f64 = 5.0;
/// How many of the columns the table shows.
const SHOWN: usize = 10;
/// For how many of the columns ratios are calculated.
const COMPARED: usize = 3;
/// The contenders with which all others are compared, and the keys of the ratios in JSON.
const BASES: [(Contender, &str); 3] = [
    (Contender::Relay, "ratio_to_relay"),
    (Contender::Mosquitto, "ratio_to_mosquitto"),
    (Contender::Untrailed, "ratio_without_trail"),
];

/// The explanation below the tables.
pub(super) const NOTES: &str = "
The numbers are the median (min–max) of all rounds. A ratio compares two contenders in the same round.
CPU (user and kernel time) and context switches are only those of the contender. Every message arrived
once, and in the order of its topic.
own MiB: the peak of its memory, without the pages of the program file and its libraries (program MiB).
p50, p99: the time from publishing to arrival. Without --rate, it is mostly the wait in a full window.
start ms: the CPU time of the contender until it is ready.
brokers µs: the CPU time per message of the two brokers together. If it is the same for all contenders,
the brokers slow down all of them equally.
relay: one thread that copies packets between two sockets. This is the cost of moving the packets.
mosquitto: a third Mosquitto between the two, which only runs its own bridge: one bridge connection
reads messages, another one writes them. It does less than our bridge: it holds messages only in memory,
and acknowledges them to the source before the destination has accepted them. Our live path acknowledges
after that. outbox has every message on disk (fdatasync) before it acknowledges.
";

/// The results so far.
#[derive(Debug)]
pub(super) struct Report {
    load: Load,
    /// The name of the brokers.
    pub(super) broker: String,
    runs: Vec<(Entrant, Vec<Figures>)>,
}

impl Report {
    pub(super) fn new(load: Load, entrants: Vec<Entrant>) -> Self {
        let runs = entrants.into_iter().map(|entrant| (entrant, Vec::new()));
        Self {
            load,
            broker: String::new(),
            runs: runs.collect(),
        }
    }

    /// Adds the results of a run. The first run of each contender belongs to the first round, and
    /// so on.
    pub(super) fn add(&mut self, entrant: &Entrant, figures: Figures, broker: String) {
        self.broker = broker;
        let mut runs = self.runs.iter_mut();
        if let Some((_, noted)) = runs.find(|(of, _)| of == entrant) {
            noted.push(figures);
        }
    }

    /// The contenders, in the order in which they run.
    pub(super) fn entrants(&self) -> Vec<Entrant> {
        let entrants = self.runs.iter().map(|(entrant, _)| entrant.clone());
        entrants.collect()
    }

    pub(super) fn render(&self) -> String {
        let columns = || COLUMNS.iter().take(SHOWN);
        let titles = columns().map(|(title, ..)| (*title).to_owned());
        let mut rows = vec![(String::new(), titles.collect::<Vec<_>>())];
        for (entrant, figures) in &self.runs {
            let cells = columns().filter_map(|&(.., precision, read)| {
                Some(Spread::of(figures.iter().map(read))?.shown(precision))
            });
            rows.push((entrant.to_string(), cells.collect()));
        }
        let (others, present): (Vec<_>, Vec<_>) = self
            .entrants()
            .into_iter()
            .partition(|entrant| entrant.build.is_some());
        let to_bases = BASES.iter().flat_map(|&(base, _)| {
            let compared = present.iter().filter(move |one| one.contender != base);
            compared.map(move |one| (one.clone(), base.into()))
        });
        let to_others = others
            .into_iter()
            .map(|other| (other.contender.into(), other));
        for (entrant, base) in to_bases.chain(to_others) {
            let ratios = self.ratios(&entrant, &base);
            if !ratios.is_empty() {
                let cells = ratios.iter().map(|(_, ratio)| ratio.shown(2));
                rows.push((format!("{entrant} / {base}"), cells.collect()));
            }
        }
        format!("\n{}\n\n{}", self.conditions(), aligned(&rows))
    }

    /// The text above the table: the load, the machine, and the CPU use of other processes.
    fn conditions(&self) -> String {
        let Load {
            messages,
            payload,
            window,
            round_trip,
            rate,
            routes,
            fan_out,
            qos,
            ..
        } = self.load;
        let messages = grouped_count(messages);
        let in_flight = grouped_count(self.load.in_flight());
        let mut text = format!(
            "{messages} messages a run, {in_flight} in flight, QoS {qos}, {payload} B payload\n\
             window {}, ",
            grouped_count(window.into())
        );
        if (routes, fan_out) != (1, 1) {
            let _ = write!(text, "routes: {routes}, bindings of each: {fan_out}, ");
        }
        if self.load.tls {
            text += "TLS to the destination, ";
        }
        if self.load.steps {
            text += "a filter and a transform, ";
        }
        if !round_trip.is_zero() {
            let _ = write!(text, "{round_trip:?} to the destination and back, ");
        }
        if let Some(rate) = rate {
            let _ = write!(text, "{} published a second, ", grouped_count(rate.into()));
        }
        let rounds = self.rounds();
        let _ = write!(
            text,
            "{rounds} rounds, {}, {}\n{}",
            machine(),
            self.broker,
            self.disturbance()
        );
        text
    }

    pub(super) fn to_json(&self) -> Value {
        let contenders = self.runs.iter().map(|(entrant, figures)| {
            let columns = COLUMNS.iter().filter_map(|&(_, key, _, read)| {
                let runs: Vec<f64> = figures.iter().map(read).collect();
                let spread = Spread::of(runs.iter().copied())?.to_json();
                Some((key, json!({ "spread": spread, "runs": runs })))
            });
            let present = (entrant.contender, "ratio_to_present_build");
            let bases = BASES
                .into_iter()
                .chain(entrant.build.as_ref().map(|_| present));
            let ratios = bases.map(|(base, key)| {
                let ratios = self.ratios(entrant, &base.into());
                (
                    key,
                    ratios
                        .into_iter()
                        .map(|(key, r)| (key, r.to_json()))
                        .collect(),
                )
            });
            let figures = [("figures", columns.collect::<Value>())];
            let value: Value = figures.into_iter().chain(ratios).collect();
            (entrant.to_string(), value)
        });
        json!({
            "messages": self.load.messages,
            "payload_bytes": self.load.payload,
            "in_flight": self.load.in_flight(),
            "window": self.load.window,
            "round_trip_ms": self.load.round_trip.as_millis(),
            "published_per_second": self.load.rate,
            "rounds": self.rounds(),
            "machine": machine(),
            "routes": self.load.routes,
            "fan_out": self.load.fan_out,
            "steps": self.load.steps,
            "qos": self.load.qos,
            "tls": self.load.tls,
            "brokers": self.broker,
            "contenders": contenders.collect::<Value>(),
        })
    }

    /// The results of `entrant` divided by those of `base` in the same round, with their keys.
    fn ratios(&self, entrant: &Entrant, base: &Entrant) -> Vec<(&'static str, Spread)> {
        let (ours, theirs) = (self.of(entrant), self.of(base));
        let columns = COLUMNS.iter().take(COMPARED);
        let ratios =
            columns.filter_map(|&(_, key, _, read)| Some((key, ratio(ours, theirs, read)?)));
        ratios.collect()
    }

    /// How much CPU other processes used, and a warning if this was too much.
    fn disturbance(&self) -> String {
        let (.., precision, read) = ELSEWHERE;
        let Some(spread) = self.over_all(read) else {
            return String::new();
        };
        let shown = spread.shown(precision);
        let mut text = format!("other processes used {shown} % of the CPUs");
        if spread.max > DISTURBED {
            text += ": do not rely on messages/s,\nbecause a contender with more threads then gets \
                     a larger share of the CPUs;\nCPU per message is reliable only where disk B/message shows no \
                     unexpected writes";
        }
        text
    }

    fn over_all(&self, read: fn(&Figures) -> f64) -> Option<Spread> {
        let all = self.runs.iter().flat_map(|(_, figures)| figures);
        Spread::of(all.map(read))
    }

    /// The results of an entrant, by round.
    pub(super) fn of(&self, entrant: &Entrant) -> &[Figures] {
        let mut runs = self.runs.iter();
        let found = runs.find(|(of, _)| of == entrant);
        found.map_or(&[], |(_, figures)| figures)
    }

    fn rounds(&self) -> usize {
        let runs = self.runs.iter().map(|(_, figures)| figures.len());
        runs.max().unwrap_or_default()
    }
}

/// One figure of `ours`, divided by that of `theirs` in the same round.
pub(super) fn ratio(
    ours: &[Figures],
    theirs: &[Figures],
    read: fn(&Figures) -> f64,
) -> Option<Spread> {
    let rounds = ours.iter().zip(theirs);
    Spread::of(rounds.map(|(our, their)| read(our) / read(their)))
}

/// A table with the names on the left, and each column as wide as its longest cell.
fn aligned(rows: &[(String, Vec<String>)]) -> String {
    let width = |cell: &String| cell.chars().count();
    let names = rows.iter().map(|(name, _)| width(name)).max().unwrap_or(0);
    let mut text = String::new();
    for (name, cells) in rows {
        let _ = write!(text, "{name:<names$}");
        for (column, cell) in cells.iter().enumerate() {
            let all = rows.iter().filter_map(|(_, cells)| cells.get(column));
            let _ = write!(text, "  {cell:>0$}", all.map(width).max().unwrap_or(0));
        }
        text.push('\n');
    }
    text
}

#[expect(
    clippy::cast_precision_loss,
    reason = "counts far below 2^52, for a table"
)]
pub(super) fn grouped_count(count: u64) -> String {
    grouped(count as f64, 0)
}

/// `2 cores, <model>`
pub(super) fn machine() -> String {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let cores = match cores {
        1 => "1 core".to_owned(),
        more => format!("{more} cores"),
    };
    let info = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = info
        .lines()
        .find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    match model {
        Some((_, model)) => format!("{cores}, {model}"),
        None => cores,
    }
}

#[cfg(test)]
mod tests {
    use super::super::contender::OtherBuild;
    use super::*;

    fn figures(rate: f64, cpu: f64) -> Figures {
        Figures {
            rate,
            cpu,
            switches: cpu / 100.0,
            disk: 300.0,
            memory: 12.0,
            memory_after: 10.0,
            program_pages: 14.0,
            latency_p50: 0.1,
            latency_p99: 0.5,
            start: 20.0,
            brokers: 40.0,
            elsewhere: if cpu < 6.0 { 40.0 } else { 1.0 },
        }
    }

    fn report(runs: &[(Contender, f64, f64)]) -> Report {
        let mut report = Report::new(
            Load::DEFAULT,
            Entrant::all(&[Contender::Live, Contender::Mosquitto], &[]),
        );
        for &(contender, rate, cpu) in runs {
            report.add(&contender.into(), figures(rate, cpu), "2.0.11".to_owned());
        }
        report
    }

    #[test]
    fn a_ratio_is_taken_within_its_round() {
        // The machine was twice as fast in the second round.
        let report = report(&[
            (Contender::Live, 10_000.0, 20.0),
            (Contender::Mosquitto, 20_000.0, 10.0),
            (Contender::Live, 20_000.0, 10.0),
            (Contender::Mosquitto, 40_000.0, 5.0),
        ]);
        let json = report.to_json();
        let ratio = &json["contenders"]["store_and_forward"]["ratio_to_mosquitto"];
        assert_eq!(
            ratio["messages_per_second"],
            json!({ "median": 0.5, "min": 0.5, "max": 0.5 })
        );
        assert_eq!(ratio["cpu_us_per_message"]["median"], 2.0);
        assert_eq!(json["rounds"], 2);
        let text = report.render();
        assert!(text.contains("15,000 (10,000–20,000)"), "{text}");
        assert!(text.contains("store_and_forward / mosquitto"), "{text}");
        assert!(text.contains("0.50 (0.50–0.50)"), "{text}");
    }

    #[test]
    fn each_contender_is_compared_with_the_relay_and_with_mosquitto() {
        let contenders = [Contender::Live, Contender::Mosquitto, Contender::Relay];
        let mut report = Report::new(Load::DEFAULT, Entrant::all(&contenders, &[]));
        for (contender, rate) in contenders.into_iter().zip([10_000.0, 20_000.0, 40_000.0]) {
            report.add(&contender.into(), figures(rate, 20.0), "2.0.11".to_owned());
        }
        let json = report.to_json();
        for (contender, to_relay, to_mosquitto) in [
            ("store_and_forward", 0.25, 0.5),
            ("mosquitto", 0.5, 1.0),
            ("relay", 1.0, 2.0),
        ] {
            let ratio = |to: &str| &json["contenders"][contender][to]["messages_per_second"];
            assert_eq!(ratio("ratio_to_relay")["median"], to_relay, "{contender}");
            assert_eq!(
                ratio("ratio_to_mosquitto")["median"],
                to_mosquitto,
                "{contender}"
            );
        }
        let text = report.render();
        assert!(text.contains("mosquitto / relay"), "{text}");
        assert!(!text.contains("relay / relay"), "{text}");
    }

    #[test]
    fn another_build_runs_after_the_present_one_and_is_compared_with_it() {
        let old = OtherBuild {
            name: "old".to_owned(),
            program: "/old".into(),
        };
        let entrants = Entrant::all(&[Contender::Live, Contender::Relay], &[old]);
        let names: Vec<_> = entrants.iter().map(Entrant::to_string).collect();
        assert_eq!(
            names,
            ["store_and_forward", "store_and_forward (old)", "relay"]
        );
        let mut report = Report::new(Load::DEFAULT, entrants.clone());
        for (entrant, rate) in entrants.iter().zip([30_000.0, 10_000.0, 60_000.0]) {
            report.add(entrant, figures(rate, 20.0), String::new());
        }
        let text = report.render();
        let line = text
            .lines()
            .find(|line| line.contains("/ store_and_forward (old)"));
        assert!(line.unwrap().contains("3.00 (3.00–3.00)"), "{text}");
    }

    #[test]
    fn a_busy_machine_is_reported() {
        let quiet = report(&[(Contender::Live, 10_000.0, 20.0)]).render();
        assert!(quiet.contains("used 1 (1–1) % of the CPUs\n"), "{quiet}");
        let busy = report(&[(Contender::Live, 10_000.0, 5.0)]).render();
        assert!(busy.contains("do not rely on messages/s"), "{busy}");
    }

    #[test]
    fn without_mosquitto_there_are_no_ratios() {
        let report = report(&[(Contender::Live, 10_000.0, 20.0)]);
        let text = report.render();
        assert!(!text.contains("/ mosquitto"), "{text}");
    }
}
