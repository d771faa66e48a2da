use bridge_core::{Message, MessageId, MessageStage};

use super::*;
use crate::database::{BlockIndex, BlockIndexEntry};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn an_empty_table_is_dropped_also_while_messages_come() {
    let mut state = QueueState::default();
    state.add_block(1, 0, SECOND);
    state.submit(StoreRequest::Flush(oneshot::channel().0));
    assert!(matches!(state.next(SECOND, false), WriterStep::Drop(1)));
    // Somebody was reading it.
    state.drop_later(SECOND);
    assert!(matches!(state.next(SECOND, false), WriterStep::Commit(_)));
    assert!(matches!(
        state.next(SECOND + DROP_RETRY_DELAY, false),
        WriterStep::Drop(1)
    ));
    state.dropped(1);
    assert!(matches!(
        state.next(SECOND + DROP_RETRY_DELAY, false),
        WriterStep::Idle(None)
    ));
}

#[test]
fn i14_a_full_disk_gets_the_space_of_a_small_table_back() {
    let binding: BindingKey = "route/a".parse().unwrap();
    let message = Arc::new(StoredMessage {
        id: MessageId::new(Timestamp::default(), [0; 10]),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: binding.route.clone(),
        received: Timestamp::default(),
        message: Message::new("t".parse().unwrap(), vec![0; 9]),
    });
    let to = vec![PutTarget {
        binding: binding.clone(),
        placement: Placement::Queue,
    }];
    let mut state = QueueState::default();
    state.activate_block(1, SECOND);
    state.put(message, to, oneshot::channel().0);
    let WriterStep::Commit(draft) = state.next(SECOND, false) else {
        panic!("the put is written");
    };
    state.complete_batch(draft, &CommitResult::default());
    let first = Seq::new(numbers_of(1).start);
    assert!(state.settle(&binding, &[first]));
    assert!(matches!(
        state.next(SECOND, false),
        WriterStep::Idle(Some(_))
    ));
    let WriterStep::Commit(draft) = state.next(2 * SECOND, false) else {
        panic!("it is written that the message has left");
    };
    let place = "the database".to_owned();
    state.fail(draft, &StoreError::Full { place });
    // The end only drops the table, which needs no space.
    assert!(matches!(state.next(SECOND, true), WriterStep::Idle(None)));
    assert!(matches!(state.next(SECOND, false), WriterStep::Drop(1)));
}

#[test]
fn i07_what_has_left_a_block_does_not_wait_in_it() {
    let binding: BindingKey = "route/a".parse().unwrap();
    let done = |first, last| SettledRange {
        binding: binding.clone(),
        first,
        last,
    };
    let listed = |number| BlockIndexEntry {
        number,
        received: Timestamp::default(),
        size: 1,
        bindings: 0,
    };
    let content = BlockIndex {
        bindings: vec![vec![binding.clone()]],
        messages: (0..10).map(listed).collect(),
        done: vec![done(2, 2), done(1, 5), done(8, 8)],
    };
    let waiting = waiting_in(&content);
    let numbers: Vec<u64> = waiting.map(|(_, message)| message.number).collect();
    assert_eq!(numbers, [0, 6, 7, 9]);
}

#[test]
fn i13_a_dead_letter_is_counted_once_if_the_database_counts_it_before_its_commit_is_answered() {
    let (binding, at): (BindingKey, _) = ("r/b".parse().unwrap(), Timestamp::default());
    let message = Arc::new(StoredMessage {
        id: MessageId::new(at, [0; 10]),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: "s".parse().unwrap(),
        received: at,
        message: Message::new("t".parse().unwrap(), ""),
    });
    let placement = Placement::DeadLetter(bridge_core::DeadLetterInfo {
        reason: bridge_core::Reason::Expired,
        reason_string: None,
        first_refusal: at,
        last_refusal: at,
        attempts: 0,
    });
    let mut state = QueueState::default();
    state.activate_block(1, SECOND);
    state.put(
        message,
        vec![PutTarget {
            binding: binding.clone(),
            placement,
        }],
        oneshot::channel().0,
    );
    let WriterStep::Commit(draft) = state.next(SECOND, false) else {
        panic!("the put is written");
    };
    let own = state.usage(&binding).dead_letters;
    let total = crate::database::DeadLetterTotals {
        own,
        all: 1,
        ..Default::default()
    };
    state.set_dead_letter_totals(vec![(binding.clone(), total)], &state.dead_changes());
    state.complete_batch(draft, &CommitResult::default());
    assert_eq!(state.usage(&binding).dead_letters.entries, 1);
}
