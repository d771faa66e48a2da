//! The counts of each minute, between the other events.

use super::*;
use crate::chain_event::ChainEvent;

#[test]
fn minutes_and_other_events_are_read_without_each_other() {
    let folder = tempfile::tempdir().unwrap();
    let time = |minute: u64| Timestamp::from_millis(START + minute * 60_000);
    let (clock, options) = (&ClockHistory::NONE, AuditOptions::default());
    let mut writer = TrailWriter::open(storage(folder.path()), LIMITS, options, time(0)).unwrap();
    // These are more than two segments.
    for received in 0..1_500 {
        let counts = MessageCounts {
            received,
            ..MessageCounts::default()
        };
        let at = time(received);
        writer
            .write_minute((RecordedTime::new(at, clock), counts), at)
            .unwrap();
        if received % 100 == 50 {
            writer
                .write_event(ChainEvent::Start {}.to_bytes(), at)
                .unwrap();
        }
    }
    writer.end(0, time(1_500)).unwrap();
    let (trail, mut minutes) = (Trail::reading(storage(folder.path()), false), Vec::new());

    let mut add = |at, _, counts: MessageCounts| minutes.push((at, counts.received));
    trail.visit_minutes(time(200), clock, &mut add).unwrap();
    let (events, _) = events::read(&*storage(folder.path()), None).unwrap();

    assert_eq!(
        minutes,
        (200..1_500).map(|it| (time(it), it)).collect::<Vec<_>>()
    );
    let others = events.iter().filter(|it| it.starts_with(b"{\"start\""));
    assert_eq!(others.count(), 15);
    assert!(events.len() < 40, "{} blocks were read", events.len());
}
