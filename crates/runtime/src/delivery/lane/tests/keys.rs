//! Destinations that keep only the order of each key.

use bridge_core::{MemoryBudget, OrderBy, Refusal, StoredEntry};

use super::*;
use crate::memory::RuntimeMemory;

/// A connected lane with little memory, whose messages each have a key of their own.
fn unordered(queue: u64) -> LaneHarness {
    let mut table = LaneHarness::new(queue);
    let mut config = LaneConfig::clone(&table.lane.config);
    config.spec.envelope.order_by = Some(OrderBy::Nothing);
    config.memory = RuntimeMemory::new(MemoryBudget::default().with_cache_limit(100_000));
    let session = table.lane.session.join(Arc::default());
    table.lane.restart(Arc::new(config), session, &usage(queue));
    table.lane.set_link(UP);
    table
}

#[test]
fn i34_a_long_failure_of_the_destination_parks_a_limited_number_of_keys() {
    let mut table = unordered(1_000);
    for step in 4..2_000 {
        table.lane.advance_time(at(step / 2), ClockJumps::default);
        if let Some(handle) = table.offer() {
            let unavailable = Answer::Unavailable(String::new());
            table.lane.answered(handle, Ok(unavailable));
        }
    }
    let keys = table.lane.scheduler.key_count();
    assert!((3..=100).contains(&keys), "{keys} keys wait");
}

#[test]
fn i35_a_backlog_whose_addresses_are_all_missing_does_not_overflow_into_dead_letters() {
    let mut table = unordered(1_000);
    while let Some(handle) = table.offer() {
        table.lane.answered(handle, Ok(MISSING));
    }
    assert_eq!(table.lane.config.metrics.deferred_overflow.get(), 0);
    assert!(table.lane.awaits_deferred());
}

/// Ten messages have an address each. `exists` gets the minute and the number of a message. Returns how many
/// are accepted within an hour.
fn accepted_within_an_hour(exists: impl Fn(u64, u64) -> bool) -> usize {
    let mut table = unordered(10);
    table.configure(|config| config.spec.envelope.has_address_per_key = true);
    let (mut accepted, mut deferred) = (0, Vec::new());
    for second in 2..3_600 {
        table.lane.advance_time(at(second), ClockJumps::default);
        while let Some(handle) = offer_deferred(&mut table, &mut deferred) {
            let exists = exists(second / 60, table.number(handle));
            accepted += usize::from(exists);
            let answer = if exists { Answer::Accepted } else { MISSING };
            table.lane.answered(handle, Ok(answer));
        }
    }
    assert_eq!(table.lane.deferrals.quantity().entries, 0);
    accepted
}

/// Like [`LaneHarness::offer`], with a store that keeps the `deferred` messages.
fn offer_deferred(table: &mut LaneHarness, deferred: &mut Vec<StoredEntry>) -> Option<EntryHandle> {
    loop {
        match table.next()? {
            LaneEffect::Offer(handle, _) => return Some(handle),
            LaneEffect::DeadLetter(handle, ..) => happens(&mut table.lane, handle, "stored"),
            LaneEffect::Defer(id, info) => {
                deferred.retain(|it| it.seq != id.1);
                deferred.push(StoredEntry {
                    deferred: Some(info),
                    ..entry(id.1.get())
                });
                deferred.sort_by_key(|it| it.seq);
                table.lane.deferral_saved(&id, &Ok(()));
            }
            LaneEffect::Read(view, after, limit) => {
                let all = match view {
                    View::Queue => (1..=table.queue).map(entry).collect(),
                    _ => deferred.clone(),
                };
                let page = all.into_iter().filter(|it| Some(it.seq) > after);
                table.lane.read(Ok(page.take(limit.entries).collect()));
            }
            _ => {}
        }
    }
}

#[test]
fn i35_the_retry_window_does_not_end_while_the_destination_accepts_nothing() {
    assert_eq!(accepted_within_an_hour(|minute, _| minute >= 18), 10);
    // The addresses are created one after the other.
    assert_eq!(accepted_within_an_hour(|minute, n| minute >= 17 + n), 10);
}

#[test]
fn i10_a_missing_address_is_given_up_while_others_are_accepted() {
    assert_eq!(
        accepted_within_an_hour(|minute, n| n > 3 || minute >= 18),
        7
    );
    assert_eq!(
        accepted_within_an_hour(|minute, n| n > 3 && minute >= 18),
        7
    );
}

const MISSING: Answer = Answer::Refused(Refusal::NotFound, String::new());
const FAILED: Answer = Answer::Failed {
    reason: Reason::DestinationFailed,
    detail: None,
};

/// Gives message 1 these answers in turn, and accepts the other messages of the queue in between.
/// Returns after how many answers it is given up.
fn given_up_after(queue: u64, answers: &[Answer]) -> Option<usize> {
    let mut table = unordered(queue);
    let mut config = LaneConfig::clone(&table.lane.config);
    config.spec.envelope.fixed_address = true;
    config.spec.max_in_flight = 1.try_into().unwrap();
    config.spec.max_attempts = 10.try_into().unwrap();
    table.lane.reconfigure(Arc::new(config));
    let mut answered = 0;
    for second in 2..9_000 {
        table.lane.advance_time(at(second), ClockJumps::default);
        while let Some(handle) = table.offer() {
            if table.number(handle) != 1 {
                table.lane.answered(handle, Ok(Answer::Accepted));
                break;
            }
            let answer = answers.get(answered)?.clone();
            table.lane.answered(handle, Ok(answer));
            answered += 1;
            if table.state(handle) == "stored, given up" {
                return Some(answered);
            }
        }
    }
    panic!("message 1 was offered only {answered} times");
}

#[test]
fn i35_refusals_of_the_address_do_not_count_toward_max_attempts() {
    for refusals in 0..10 {
        let answers = [vec![MISSING; refusals], vec![FAILED; 11]].concat();
        assert_eq!(given_up_after(1_000, &answers), Some(refusals + 10));
    }
}

#[test]
fn i35_a_long_blocked_period_does_not_shorten_the_retry_window_of_later_failures() {
    let failures = given_up_after(1, &vec![FAILED; 1_000]).unwrap();
    let answers = [vec![MISSING; failures], vec![FAILED; 1_000]].concat();
    let after_hold = given_up_after(1, &answers).unwrap() - failures;
    // The back-off grew while the whole binding was blocked, so the pauses between the attempts are
    // already long.
    assert!(after_hold > failures / 2, "{after_hold} of {failures}");
}

#[test]
fn i36_three_bad_keys_hold_up_a_healthy_destination_only_for_seconds() {
    let mut table = unordered(50);
    let mut accepted = Vec::new();
    for second in 2..7 {
        table.lane.advance_time(at(second), ClockJumps::default);
        while let Some(handle) = table.offer() {
            let answer = if table.number(handle) <= 3 {
                FAILED
            } else {
                accepted.push(second);
                Answer::Accepted
            };
            table.lane.answered(handle, Ok(answer));
        }
    }
    assert_eq!(accepted.len(), 47);
    assert!(accepted[0] > 2, "the binding was never held");
}

/// A queue in which only every thousandth message has the key `good`. The store forgets no message.
fn mostly_bad(queue: u64) -> LaneHarness {
    let mut table = unordered(queue);
    let mut config = LaneConfig::clone(&table.lane.config);
    config.spec.envelope.order_by = Some(OrderBy::Topic);
    config.spec.max_in_flight = 1.try_into().unwrap();
    table.lane.reconfigure(Arc::new(config));
    table.entry = |number| bridge_core::StoredEntry {
        message: Ok(message(
            number,
            if number % 1_000 == 0 { "good" } else { "bad" },
        )),
        ..entry(number)
    };
    table
}

/// Like [`LaneHarness::offer`], for a lane that may read a long queue first.
fn offer_after_reads(table: &mut LaneHarness) -> Option<EntryHandle> {
    let queue = table.queue;
    loop {
        match table.lane.next(true, &|| usage(queue))? {
            LaneEffect::Offer(handle, _) => return Some(handle),
            LaneEffect::DeadLetter(handle, ..) => happens(&mut table.lane, handle, "stored"),
            LaneEffect::Read(_, after, limit) => {
                let page = (after.map_or(0, Seq::get) + 1..=queue).map(table.entry);
                table.lane.read(Ok(page.take(limit.entries).collect()));
            }
            _ => {}
        }
    }
}

#[test]
fn i35_a_failing_key_needs_little_memory_whatever_its_backlog_and_keeps_its_order() {
    let mut table = mostly_bad(20_000);
    let mut good = 0;
    while let Some(handle) = offer_after_reads(&mut table) {
        let is_good = table.number(handle).is_multiple_of(1_000);
        good += u64::from(is_good);
        let answer = if is_good { Answer::Accepted } else { FAILED };
        table.lane.answered(handle, Ok(answer));
    }
    assert_eq!(good, 20);
    assert!(table.lane.scheduler.memory() < 10_000);

    table.lane.advance_time(at(100), ClockJumps::default);
    for number in (1..20_000_u64).filter(|number| !number.is_multiple_of(1_000)) {
        let handle = offer_after_reads(&mut table).unwrap();
        assert_eq!(table.number(handle), number);
        table.lane.answered(handle, Ok(Answer::Accepted));
    }
    assert!(offer_after_reads(&mut table).is_none() && table.lane.scheduler.is_empty());
}

#[test]
fn many_spilled_keys_share_their_reads() {
    static READ: AtomicUsize = AtomicUsize::new(0);
    let mut table = mostly_bad(20_000);
    table.lane.restart(
        Arc::new(LaneConfig {
            memory: RuntimeMemory::new(MemoryBudget::default().with_cache_limit(2_000_000)),
            ..LaneConfig::clone(&table.lane.config)
        }),
        Arc::new(SinkSession::default()).join(Arc::new(Notify::new())),
        &usage(20_000),
    );
    table.lane.set_link(UP);
    table.entry = |number| {
        READ.fetch_add(1, Ordering::Relaxed);
        bridge_core::StoredEntry {
            message: Ok(message(number, &(number % 100).to_string())),
            ..entry(number)
        }
    };
    while let Some(handle) = offer_after_reads(&mut table) {
        table.lane.answered(handle, Err(AdmissionError::KeyBusy));
    }
    assert!(
        table
            .lane
            .scheduler
            .spilled(&"7".parse().unwrap())
            .is_some()
    );
    table.lane.advance_time(at(100), ClockJumps::default);
    let mut latest = std::collections::BTreeMap::new();
    for _ in 0..20_000 {
        let handle = offer_after_reads(&mut table).unwrap();
        let number = table.number(handle);
        let before = latest.insert(number % 100, number).unwrap_or_default();
        assert!(before < number, "{number} after {before}");
        table.lane.answered(handle, Ok(Answer::Accepted));
    }
    let read = READ.load(Ordering::Relaxed);
    // A read for each key would need a hundred times the queue.
    assert!(read < 20 * 20_000, "{read} entries were read");
}

/// The key `bad` has a backlog of 999 messages, and another key sends a message each `pause` seconds. `answer`
/// gets the second and the number of a message. Returns the seconds in which each message of the
/// backlog was offered.
fn offers_of_a_bad_key(
    pause: u64,
    answer: impl Fn(u64, u64) -> Answer,
) -> std::collections::BTreeMap<u64, Vec<u64>> {
    let mut table = mostly_bad(999);
    let mut offers = std::collections::BTreeMap::<u64, Vec<u64>>::new();
    for second in 2..1_200 {
        table.lane.advance_time(at(second), ClockJumps::default);
        if second % pause == 0 {
            let (good, token) = (message(1_000, "good"), token(&table.heard));
            table.lane.arrive(&good, token, &|| usage(0));
        }
        while let Some(handle) = offer_after_reads(&mut table) {
            let number = table.number(handle);
            offers.entry(number).or_default().push(second);
            table.lane.answered(handle, Ok(answer(second, number)));
        }
    }
    offers.remove(&1_000);
    offers
}

#[test]
fn i35_a_key_that_has_used_up_its_window_is_given_up_at_the_full_rate() {
    let is_good = |number| number >= 999;
    let offers = offers_of_a_bad_key(1, |_, n| if is_good(n) { Answer::Accepted } else { FAILED });
    let (within, after): (Vec<_>, Vec<_>) = offers.values().partition(|times| times[0] < 900);
    assert!(within.iter().all(|times| times.len() >= 3));
    assert!(after.len() > 500, "{} were left for the end", after.len());
    assert!(
        after.iter().skip(1).all(|times| times.len() == 1),
        "{after:?}"
    );
    assert!(offers[&999][0] < 960, "the good message waits for long");
}

#[test]
fn i35_occasional_accepted_messages_do_not_restart_the_retry_window_of_a_key() {
    for (pause, every) in [(1, 50), (30, 50), (30, 999)] {
        let is_good = |number: u64| number >= 999 || number.is_multiple_of(every);
        let answer = |_, number| {
            if is_good(number) {
                Answer::Accepted
            } else {
                FAILED
            }
        };
        let offers = offers_of_a_bad_key(pause, answer);
        assert!(
            offers.contains_key(&999),
            "{pause} s, {every}: {:?}",
            offers.last_key_value()
        );
    }
}

#[test]
fn i35_a_backlog_is_not_given_up_while_the_destination_fails_for_all_keys() {
    let works = |second, number| second < 800 && number == 1_000;
    let offers = offers_of_a_bad_key(1, |at, n| {
        if works(at, n) {
            Answer::Accepted
        } else {
            FAILED
        }
    });
    let late = offers.values().filter(|times| times[0] > 810).count();
    assert!(late < 10, "{late} messages were given up or bypassed");
}

#[test]
fn a_server_failure_longer_than_the_retry_window_makes_a_dead_letter_of_a_valid_message() {
    // The pauses between the attempts are at most a minute, and the retry window is 15 minutes.
    assert!(given_up_after(1, &vec![FAILED; 1_000]).is_some_and(|failures| failures >= 15));
}

#[test]
fn a_stop_does_not_recall_a_message_that_it_would_offer_again() {
    let mut table = unordered(0);
    let token = token(&table.heard);
    table.lane.arrive(&message(1, "t"), token, &|| usage(0));
    table.lane.lifecycle().stop(at(1).monotonic);
    table.offers(1);
    assert!(!table.lane.take_recall());
}

#[test]
fn a_stop_recalls_a_backlog() {
    let mut table = unordered(1);
    let handle = table.offers(1);
    table.lane.advance_time(at(10), ClockJumps::default);
    table.lane.lifecycle().stop(at(10).monotonic);
    assert!(table.lane.take_recall());
    let recalled = Answer::Unanswered(Unanswered::Recalled);
    table.lane.answered(handle, Ok(recalled));
    assert_eq!(table.offer(), None);
}
