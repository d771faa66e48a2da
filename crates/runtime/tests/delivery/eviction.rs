//! Full dead letters: the commonest reason gives up its newest.

use bridge_core::{Reason, ReasonCode, View};
use bridge_runtime::{BindingSpec, ConditionType, DeliveryMode, OnDeadLettersFull};
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, wait_until};
use bridge_testkit::SeededRng;

const CODES: [u8; 3] = [0x80, 0x90, 0x99];

/// The destination refuses each message with the code in its topic.
fn refusing(mode: DeliveryMode, limit: impl Fn(&mut BindingSpec) + 'static) -> Fixture {
    let setup = Setup::new(mode).adjust(move |spec| {
        spec.dead_letters.on_full = OnDeadLettersFull::DiscardCommonest;
        limit(spec);
    });
    let fixture = setup.start();
    fixture.sink().policy(|message| {
        let code = message.topic.as_str().rsplit('/').next().unwrap();
        SinkReply::Refuse(code.parse().unwrap())
    });
    fixture.sink().connect();
    fixture
}

fn arrive_with_size(fixture: &Fixture, topic: &str, size: usize) -> u64 {
    fixture.source.arrive_with(topic, |message| {
        let mut payload = message.payload.to_vec();
        payload.resize(size, b' ');
        message.payload = payload.into();
    })
}

/// Waits until so many messages are dead letters or dropped.
async fn ended(fixture: &Fixture, count: u64) {
    let dropped = || fixture.metric("dropped_total", 0, Some(("policy", "dead_letters_full")));
    let is_over = || fixture.waiting(0) == (0, 0, count.saturating_sub(dropped()));
    wait_until("all have ended", is_over).await;
    fixture.ledger_balances(0).await;
}

/// The numbers of the dead letters with this code.
async fn kept(fixture: &Fixture, code: u8) -> Vec<u64> {
    let mut all = fixture.view(0, View::DeadLetters).await;
    let reason = Reason::Broker(ReasonCode::new(code));
    all.retain(|entry| entry.dead_letter.as_ref().unwrap().reason == reason);
    let payloads = all
        .into_iter()
        .map(|it| it.message.unwrap().message.payload.clone());
    payloads
        .map(|it| str::from_utf8(&it).unwrap().trim().parse().unwrap())
        .collect()
}

#[tokio::test(start_paused = true)]
async fn i13_a_flood_does_not_push_out_a_rare_refusal() {
    for mode in [DeliveryMode::StoreAndForward, DeliveryMode::Outbox] {
        let fixture = refusing(mode, |spec| spec.dead_letters.max_entries = 100);
        fixture.source.arrive_many(500, "153");
        fixture.source.arrive_many(20, "144");
        fixture.source.arrive_many(500, "153");
        fixture.acknowledges(1_020).await;
        ended(&fixture, 1_020).await;
        assert_eq!(kept(&fixture, 153).await, (0..80).collect::<Vec<_>>());
        assert_eq!(kept(&fixture, 144).await, (500..520).collect::<Vec<_>>());
        let conditions = fixture.runtime.overview().check().conditions;
        let mut kinds = conditions.iter().map(|it| it.kind);
        assert!(kinds.any(|it| it == ConditionType::DeadLettersFull));
    }
}

#[tokio::test(start_paused = true)]
async fn i13_only_as_many_dead_letters_are_deleted_as_the_new_one_needs() {
    let mode = DeliveryMode::StoreAndForward;
    let fixture = refusing(mode, |spec| spec.dead_letters.max_bytes = 20_000);
    let arrive = |topic, size| arrive_with_size(&fixture, topic, size);
    for _ in 0..10 {
        arrive("153", 1_800);
    }
    ended(&fixture, 10).await;
    // The first one would need all the others, and so nothing is deleted for it.
    arrive("144", 19_500);
    let fitting = arrive("144", 4_000);
    ended(&fixture, 12).await;
    assert_eq!(kept(&fixture, 153).await, (0..8).collect::<Vec<_>>());
    assert_eq!(kept(&fixture, 144).await, [fitting]);
}

#[tokio::test(start_paused = true)]
async fn i13_a_flood_of_large_messages_does_not_push_out_more_small_ones() {
    let mode = DeliveryMode::StoreAndForward;
    let fixture = refusing(mode, |spec| spec.dead_letters.max_bytes = 500_000);
    fixture.source.arrive_many(200, "144");
    ended(&fixture, 200).await;
    for _ in 0..50 {
        arrive_with_size(&fixture, "153", 20_000);
    }
    ended(&fixture, 250).await;
    let rare = arrive_with_size(&fixture, "128", 20_000);
    ended(&fixture, 251).await;
    assert_eq!(kept(&fixture, 128).await, [rare]);
    assert_eq!(kept(&fixture, 144).await, (0..200).collect::<Vec<_>>());
    assert!((20..25).contains(&kept(&fixture, 153).await.len()));
}

/// A reason has all its dead letters, or at least its fair part of the limit.
#[tokio::test(start_paused = true)]
async fn i13_each_reason_keeps_its_fair_part_in_any_order_of_refusals() {
    const LIMIT: u64 = 30;
    for seed in 0..20 {
        let mut random = SeededRng::new(seed);
        let mode = DeliveryMode::StoreAndForward;
        let fixture = refusing(mode, |spec| spec.dead_letters.max_entries = LIMIT);
        let mut sent = [0; CODES.len()];
        for _ in 0..8 {
            let which = usize::try_from(random.below(3)).unwrap();
            let most = 1 + random.below(40);
            let count = 1 + random.below(most);
            let topic = CODES[which].to_string();
            fixture
                .source
                .arrive_many(count.try_into().unwrap(), &topic);
            sent[which] += count;
        }
        let all = sent.iter().sum();
        ended(&fixture, all).await;
        assert_eq!(fixture.waiting(0).2, all.min(LIMIT), "seed {seed}");
        for (code, sent) in CODES.into_iter().zip(sent) {
            let kept = kept(&fixture, code).await.len() as u64;
            assert!(kept >= sent.min(LIMIT / 3), "seed {seed}: {kept} of {sent}");
        }
    }
}
