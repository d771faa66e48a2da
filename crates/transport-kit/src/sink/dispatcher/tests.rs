use bridge_core::{Answers, Dispatch, Message, SendResult};

use super::*;

const RECALLED: Answer = Answer::Unanswered(Unanswered::Recalled);

fn open(batching: Batching) -> Dispatcher {
    let mut dispatcher = Dispatcher::new(batching, Duration::from_secs(3_600));
    dispatcher.open();
    dispatcher
}

/// The first letter of `name` is the key and the target.
fn message(name: &str) -> Outgoing {
    let key: Topic = name[..1].parse().unwrap();
    let dispatch = Some(Dispatch {
        binding: BindingKey::new("r".parse().unwrap(), "b".parse().unwrap()),
        key: key.clone(),
        batch: None,
        headers: Vec::new(),
        is_retry: false,
        fills_window: false,
    });
    let message = Message::new(key, name.to_owned());
    Outgoing {
        dispatch,
        ..message.into()
    }
}

fn admit(dispatcher: &mut Dispatcher, name: &str) -> Answers {
    offer(dispatcher, message(name))
}

fn offer(dispatcher: &mut Dispatcher, outgoing: Outgoing) -> Answers {
    let mut answers = Answers::default();
    let reply = answers.reply(0);
    dispatcher.admit(Publication { outgoing, reply }, Instant::now());
    answers
}

fn result(answers: &mut Answers) -> Option<SendResult> {
    answers.take().next().map(|(_, result)| result)
}

/// Begins all calls that are possible, and checks their messages.
#[track_caller]
fn begins(dispatcher: &mut Dispatcher, expected: &[&str]) -> Vec<OpenBatch> {
    let calls: Vec<_> = std::iter::from_fn(|| dispatcher.next_call(Instant::now()).ok()).collect();
    let names = |call: &OpenBatch| -> String {
        let payloads = call.slots.iter().map(|slot| &slot.outgoing.message.payload);
        payloads.map(|name| str::from_utf8(name).unwrap()).collect()
    };
    assert_eq!(calls.iter().map(names).collect::<Vec<_>>(), expected);
    calls
}

fn finish(dispatcher: &mut Dispatcher, mut call: OpenBatch, answer: &Answer) {
    for slot in &mut call.slots {
        slot.answer = Some(answer.clone());
    }
    dispatcher.finish(call, Instant::now());
}

#[test]
fn i08_no_message_passes_one_that_has_to_be_sent_again_before_the_lane_knows_that() {
    let dispatcher = &mut open(Batching::Parallel);
    let [mut first, mut second, _other] = ["a1", "a2", "b1"].map(|name| admit(dispatcher, name));
    let call = begins(dispatcher, &["a1", "b1"]).remove(0);
    finish(dispatcher, call, &Answer::Unavailable(String::new()));
    assert_eq!(result(&mut second), Some(Ok(RECALLED)));
    assert_eq!(result(&mut admit(dispatcher, "a3")), Some(Ok(RECALLED)));
    assert!(result(&mut first).is_some());
    let _again = admit(dispatcher, "a1");
    begins(dispatcher, &["a1"]);
}

#[test]
fn a_batch_does_not_linger_if_its_binding_has_no_room_for_further_messages() {
    let dispatcher = &mut open(Batching::Parallel);
    for (name, fills_window, expected) in [("a1", false, &[][..]), ("a2", true, &["a1a2"][..])] {
        let mut outgoing = message(name);
        let dispatch = outgoing.dispatch.as_mut().unwrap();
        dispatch.fills_window = fills_window;
        dispatch.batch = Some(BatchLimits {
            linger: Duration::from_secs(3_600),
            ..DEFAULT_BATCH
        });
        let _answer = offer(dispatcher, outgoing);
        begins(dispatcher, expected);
    }
}

#[test]
fn a_key_cannot_fill_the_window_of_its_binding() {
    let dispatcher = &mut open(Batching::Parallel);
    let _waiting = [(); MAX_PER_KEY].map(|()| admit(dispatcher, "a"));
    let refused = result(&mut admit(dispatcher, "a")).unwrap();
    assert_eq!(refused.unwrap_err(), AdmissionError::KeyBusy);
}

#[test]
fn the_number_of_requests_grows_with_success_and_halves_once_for_each_overload() {
    let dispatcher = &mut open(Batching::Parallel);
    let overloaded = Answer::Overloaded {
        detail: String::new(),
        retry_after: None,
    };
    for key in ('a'..='z').chain('A'..='Z') {
        admit(dispatcher, &key.to_string());
    }
    let mut running = VecDeque::new();
    let mut after = |count: usize, answer: &Answer| {
        for _ in 0..count {
            running.extend(std::iter::from_fn(|| {
                dispatcher.next_call(Instant::now()).ok()
            }));
            finish(dispatcher, running.pop_front().unwrap(), answer);
        }
        dispatcher.queues[0].limits.calls()
    };
    assert_eq!(after(12, &Answer::Accepted), 16);
    assert_eq!(after(10, &overloaded), 8);
    assert_eq!(after(8, &Answer::Accepted), 9);
}

#[test]
fn i35_a_pipeline_that_hangs_delays_no_other_target_and_a_broken_key_waits_for_its_calls() {
    let dispatcher = &mut open(Batching::Pipelined {
        calls: 2,
        one_address: true,
    });
    let mut calls = Vec::new();
    for (name, expected) in [
        ("a1", &["a1"][..]),
        ("a2", &["a2"]),
        ("a3", &[]),
        ("b1", &["b1"]),
    ] {
        admit(dispatcher, name);
        calls.extend(begins(dispatcher, expected));
    }
    finish(
        dispatcher,
        calls.remove(0),
        &Answer::Unavailable(String::new()),
    );
    let _again = ["a1", "a3"].map(|name| admit(dispatcher, name));
    begins(dispatcher, &[]);
    finish(dispatcher, calls.remove(0), &Answer::Accepted);
    begins(dispatcher, &["a1a3"]);
}

#[test]
fn i35_the_calls_of_a_fast_binding_do_not_enlarge_the_batches_of_a_slow_one() {
    let dispatcher = &mut open(Batching::Ordered);
    let large = "a".repeat(100_000);
    drop(admit(dispatcher, &large));
    let call = dispatcher.next_call(Instant::now()).unwrap();
    dispatcher.close();
    dispatcher.reduce(&call);
    dispatcher.finish(call, Instant::now());
    dispatcher.open();
    for _ in 0..50 {
        let mut fast = message("b1");
        fast.dispatch.as_mut().unwrap().binding.binding = "fast".parse().unwrap();
        let _answer = offer(dispatcher, fast);
        let call = begins(dispatcher, &["b1"]).remove(0);
        finish(dispatcher, call, &Answer::Accepted);
    }
    let _again = [admit(dispatcher, &large), admit(dispatcher, &large)];
    assert_eq!(dispatcher.next_call(Instant::now()).unwrap().slots.len(), 1);
}

#[test]
fn i35_a_key_that_has_spoilt_a_batch_gets_calls_of_its_own_and_few_places() {
    let dispatcher = &mut open(Batching::Pipelined {
        calls: 1,
        one_address: false,
    });
    let _first = admit(dispatcher, "a1");
    let mut call = begins(dispatcher, &["a1"]).remove(0);
    let mut waiting = [(); 100].map(|()| admit(dispatcher, "a2"));
    call.slots[0].spoils_batch = true;
    let refused = Answer::Refused(bridge_core::Refusal::Rejected, String::new());
    finish(dispatcher, call, &refused);
    assert!(
        waiting
            .iter_mut()
            .all(|it| result(it) == Some(Ok(RECALLED)))
    );

    let _mixed = ["b1", "a2", "c1", "a3", "a4", "a5"].map(|name| admit(dispatcher, name));
    let call = begins(dispatcher, &["b1c1", "a2"]).remove(1);
    finish(dispatcher, call, &Answer::Accepted);
    begins(dispatcher, &["a3a4"]);
    let admitted = (0..100).filter(|_| result(&mut admit(dispatcher, "a")).is_none());
    assert_eq!(admitted.count(), 13);
}

#[test]
fn i08_with_one_call_for_each_target_a_key_is_at_one_target_at_a_time() {
    let dispatcher = &mut open(Batching::Pipelined {
        calls: 1,
        one_address: true,
    });
    let _first = admit(dispatcher, "a1");
    let mut elsewhere = message("a2");
    elsewhere.message.topic = "b".parse().unwrap();
    let _second = offer(dispatcher, elsewhere);
    let call = begins(dispatcher, &["a1"]).remove(0);
    finish(dispatcher, call, &Answer::Accepted);
    begins(dispatcher, &["a2"]);
}

/// Sends 4,000 messages to a server that fails on each request with more than 100, after `takes`.
/// Returns the number of messages in each failed request.
fn failed_requests(takes: Duration) -> Vec<usize> {
    let mut dispatcher = Dispatcher::new(Batching::Parallel, Duration::from_secs(5));
    dispatcher.open();
    let mut outgoing = message("a");
    outgoing.dispatch.as_mut().unwrap().batch = Some(BatchLimits {
        max_messages: 1_000,
        ..DEFAULT_BATCH
    });
    let offers = (0..4_000).map(|_| offer(&mut dispatcher, outgoing.clone()));
    let _answers: Vec<_> = offers.collect();
    let (mut now, mut failed) = (Instant::now(), Vec::new());
    while let Ok(mut call) = dispatcher.next_call(now) {
        let mut parts = crate::BatchParts::new(&mut call.slots);
        while let Some(messages) = parts.next_part().map(|part| part.len()) {
            if messages <= 100 {
                parts.answer(Answer::Accepted);
                continue;
            }
            now += takes;
            failed.push(messages);
            let (reason, detail) = (bridge_core::Reason::DestinationFailed, None);
            parts.answer(Answer::Failed { reason, detail });
        }
        dispatcher.finish(call, now);
    }
    failed
}

#[test]
fn the_size_of_a_batch_is_learnt_from_the_one_that_timed_out_and_is_kept() {
    let timeouts = failed_requests(Duration::from_secs(10));
    assert_eq!(timeouts, [1_000, 500, 250, 125]);
    let quick_errors = failed_requests(Duration::ZERO);
    assert_eq!(quick_errors, timeouts.repeat(4), "these show no limit");
}

/// The connection ends during this call, and the session connects again.
fn close_on(dispatcher: &mut Dispatcher, mut call: OpenBatch) {
    call.closed_by = Some("reset".to_owned());
    dispatcher.close();
    dispatcher.finish(call, Instant::now());
    dispatcher.open();
}

#[test]
fn i37_a_message_that_was_alone_when_the_connection_ended_is_isolated_until_it_is_answered() {
    let dispatcher = &mut open(Batching::Pipelined {
        calls: 4,
        one_address: false,
    });
    for names in [&["a1", "b1"][..], &["a1"]] {
        for name in names {
            admit(dispatcher, name);
        }
        let call = begins(dispatcher, &[&names.concat()]).remove(0);
        assert!(!call.is_isolated);
        close_on(dispatcher, call);
    }
    let _answers = ["b1", "a1", "a2", "b2"].map(|name| admit(dispatcher, name));
    let mut calls = begins(dispatcher, &["b1b2", "a1"]);
    assert!(!calls[0].is_isolated && calls[1].is_isolated);
    finish(dispatcher, calls.remove(1), &Answer::Accepted);
    assert!(!begins(dispatcher, &["a2"])[0].is_isolated);
}

#[test]
fn i37_without_a_second_connection_a_message_fails_when_the_shared_one_has_ended_on_it_four_times()
{
    let dispatcher = &mut open(Batching::Ordered);
    let has_failed = [(); 4].map(|()| {
        let mut answers = admit(dispatcher, "a1");
        let call = dispatcher.next_call(Instant::now() + Duration::from_secs(1));
        close_on(dispatcher, call.unwrap());
        matches!(result(&mut answers), Some(Ok(Answer::Failed { .. })))
    });
    assert_eq!(has_failed, [false, false, false, true]);
}

#[test]
fn i37_without_a_second_connection_the_other_keys_go_before_a_message_that_ends_the_shared_one() {
    let dispatcher = &mut open(Batching::Pipelined {
        calls: 1,
        one_address: false,
    });
    for _ in 0..2 {
        admit(dispatcher, "a1");
        let call = begins(dispatcher, &["a1"]).remove(0);
        close_on(dispatcher, call);
    }
    let _answers = ["a1", "a2", "b1"].map(|name| admit(dispatcher, name));
    let call = begins(dispatcher, &["b1"]).remove(0);
    finish(dispatcher, call, &Answer::Accepted);
    let due = dispatcher.next_call(Instant::now()).unwrap_err().unwrap();
    assert!(dispatcher.next_call(due).unwrap().is_isolated);
}
