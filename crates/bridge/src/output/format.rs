//! Numbers, sizes, ages and bytes as people read them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use bridge_dlq_admin::types::BudgetsView;
use bytesize::ByteSize;
use data_encoding::HEXLOWER;

/// Bytes as a table. Each row has the offset, sixteen bytes in hexadecimal, and the same bytes as
/// ASCII.
pub(crate) fn hex(bytes: &[u8]) -> String {
    let mut out = String::new();
    for (row, chunk) in bytes.chunks(16).enumerate() {
        let plain = |byte: &u8| {
            if byte.is_ascii_graphic() || *byte == b' ' {
                char::from(*byte)
            } else {
                '.'
            }
        };
        let text: String = chunk.iter().map(plain).collect();
        let _ = writeln!(out, "{:08x}  {:<47}  {text}", row * 16, spaced_hex(chunk));
    }
    out
}

/// Bytes in hexadecimal, with a space between two bytes.
pub(crate) fn spaced_hex(bytes: &[u8]) -> String {
    let digits: Vec<_> = bytes.chunks(1).map(|it| HEXLOWER.encode(it)).collect();
    digits.join(" ")
}

/// A number with its noun: `1 message`, `2 messages`.
pub(crate) fn count(number: u64, thing: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {thing}{plural}")
}

/// Names with their numbers: `delivered 2, refused 1`.
pub(crate) fn counts(counts: &BTreeMap<String, u64>) -> String {
    let parts = counts.iter().map(|(name, count)| format!("{name} {count}"));
    parts.collect::<Vec<_>>().join(", ")
}

/// The last line of a change: `2 of 3 moved: delivered 1, refused 1`.
pub(crate) fn tally(done: u64, all: u64, verb: &str, outcomes: &BTreeMap<String, u64>) -> String {
    let colon = if outcomes.is_empty() { "" } else { ": " };
    format!("{done} of {all} {verb}{colon}{}", counts(outcomes))
}

/// A size with one decimal: `1.5 KiB`.
pub(crate) fn size(bytes: u64) -> String {
    ByteSize(bytes).display().iec().to_string()
}

/// The budgets in one line. `rate` says at which rate they cover the outage.
pub(crate) fn budgets(budgets: &BudgetsView, rate: &str) -> String {
    let memory = budgets
        .memory_bytes
        .map(|it| format!("memory {}", size(it)));
    let disk = budgets.disk_bytes.zip(budgets.disk_used_bytes);
    let disk = disk.map(|(all, used)| format!("disk {} ({} used)", size(all), size(used)));
    let outage = budgets.covered_outage_seconds.map(Duration::from_secs);
    let outage = outage.map(|it| match it.as_secs() / 86_400 {
        366.. => format!("enough for an outage of over a year at {rate}"),
        _ => format!("enough for an outage of {} at {rate}", age(it)),
    });
    let parts: Vec<_> = [memory, disk, outage].into_iter().flatten().collect();
    format!("budgets: {}", parts.join(", "))
}

/// An age in its two largest units: `1h 5m`.
pub(crate) fn age(age: Duration) -> String {
    let seconds = age.as_secs();
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3_600 % 24, seconds / 60 % 60);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds}s"),
        (0, 0, minutes) => format!("{minutes}m {}s", seconds % 60),
        (0, hours, minutes) => format!("{hours}h {minutes}m"),
        (days, hours, _) => format!("{days}d {hours}h"),
    }
}

/// The topic at the source, and the one at the destination if it is different: `a → b/a`.
pub(crate) fn topics(source: &str, destination: Option<&String>) -> String {
    match destination {
        Some(destination) if destination != source => format!("{source} → {destination}"),
        _ => source.to_owned(),
    }
}

/// What became of a message, with the reason if there is one: `refused: not_authorized`.
pub(crate) fn verdict(verdict: &str, reason: Option<&String>, details: Option<&String>) -> String {
    match (reason, details) {
        (Some(reason), Some(details)) => format!("{verdict}: {reason}, “{details}”"),
        (Some(reason), None) => format!("{verdict}: {reason}"),
        (None, _) => verdict.to_owned(),
    }
}

/// The value, or a dash if there is none.
pub(crate) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_ages_have_suitable_units() {
        for (bytes, shown) in [
            (0, "0 B"),
            (1023, "1023 B"),
            (1024, "1.0 KiB"),
            (1536, "1.5 KiB"),
            (1 << 20, "1.0 MiB"),
            ((1 << 20) - 1, "1.0 MiB"),
            (u64::MAX, "16.0 EiB"),
        ] {
            assert_eq!(size(bytes), shown, "{bytes}");
        }
        for (seconds, shown) in [
            (0, "0s"),
            (59, "59s"),
            (61, "1m 1s"),
            (3_661, "1h 1m"),
            (90_000, "1d 1h"),
        ] {
            assert_eq!(age(Duration::from_secs(seconds)), shown);
        }
    }

    #[test]
    fn bytes_are_shown_beside_their_text() {
        let shown = hex(b"0123456789abcdef\x00\xff~");
        assert_eq!(
            shown,
            "00000000  30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66  0123456789abcdef\n\
             00000010  00 ff 7e                                         ..~\n"
        );
    }
}
