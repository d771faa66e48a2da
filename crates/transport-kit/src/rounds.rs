//! Sends a batch to a server that answers each message by itself, and later than it takes the next.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use bridge_core::{Answer, BindingKey, Unanswered};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::BatchSlot;

/// How long a server counts as almost full after it had no room for a message.
const ALMOST_FULL_FOR: Duration = Duration::from_secs(10);
/// After this time, a call with one message of each key in a round gives its other messages back. Its answers
/// reach the lane only when it ends, and the newer messages of other keys wait for that too.
const LONGEST_CALL: Duration = Duration::from_millis(500);

/// Divides batches into *rounds*: messages that are sent without waiting for their answers.
///
/// A server that is almost full may refuse a message and store the next one, which changes their
/// order. So for ten seconds after such a refusal, a round of that binding has only one message of each
/// key (I08). Only a *strict* binding, whose rounds are always like that, is also safe from the first refusal.
#[derive(Debug, Default)]
pub struct Rounds {
    almost_full_until: Mutex<HashMap<Option<BindingKey>, Instant>>,
}

impl Rounds {
    /// The messages of the next round: slots without an answer, in their order. None at the end.
    ///
    /// This first takes note of the answers so far. Behind a message that has to be sent again, the
    /// unanswered messages of its key are given back. `began` is when the call began.
    pub fn next<'a>(
        &self,
        batch: &'a mut [BatchSlot],
        is_strict: bool,
        began: Instant,
    ) -> Vec<&'a mut BatchSlot> {
        let (now, mut until) = (Instant::now(), self.almost_full_until.lock());
        until.retain(|_, end| now < *end);
        let dispatch = batch
            .first()
            .and_then(|slot| slot.outgoing.dispatch.as_ref());
        let (binding, mut blocked) = (dispatch.map(|it| it.binding.clone()), HashSet::new());
        for slot in &mut *batch {
            let key = slot.outgoing.key();
            match &slot.answer {
                None if blocked.contains(key) => {
                    slot.answer = Some(Answer::Unanswered(Unanswered::Recalled));
                }
                Some(answer) if !answer.is_final() => {
                    if matches!(answer, Answer::Overloaded { .. }) {
                        until.insert(binding.clone(), now + ALMOST_FULL_FOR);
                    }
                    blocked.insert(key.clone());
                }
                _ => {}
            }
        }
        let open = batch.iter_mut().filter(|slot| slot.answer.is_none());
        if !is_strict && !until.contains_key(&binding) {
            return open.collect();
        }
        if now >= began + LONGEST_CALL {
            open.for_each(|slot| slot.answer = Some(Answer::Unanswered(Unanswered::Recalled)));
            return Vec::new();
        }
        let mut keys = HashSet::new();
        open.filter(|slot| keys.insert(slot.outgoing.key().clone()))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{Message, Outgoing, Topic};

    use super::*;

    fn batch(keys: &[&str]) -> Vec<BatchSlot> {
        let message = |key: &&str| Message::new(Topic::parse(key).unwrap(), "");
        let slot = |key| Outgoing::from(message(key)).into();
        keys.iter().map(slot).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn i08_after_a_full_server_a_round_has_one_message_of_each_key_for_a_while() {
        let (rounds, keys) = (Rounds::default(), ["a", "b", "a", "b"]);
        let mut first = batch(&keys);
        assert_eq!(rounds.next(&mut first, false, Instant::now()).len(), 4);
        first[0].answer = Some(Answer::Overloaded {
            detail: String::new(),
            retry_after: None,
        });
        assert_eq!(rounds.next(&mut first, false, Instant::now()).len(), 1);
        assert_eq!(
            first[2].answer,
            Some(Answer::Unanswered(Unanswered::Recalled))
        );
        assert_eq!(
            rounds.next(&mut batch(&keys), false, Instant::now()).len(),
            2
        );
        tokio::time::advance(ALMOST_FULL_FOR).await;
        assert_eq!(
            rounds.next(&mut batch(&keys), false, Instant::now()).len(),
            4
        );
    }

    #[tokio::test(start_paused = true)]
    async fn i08_a_strict_round_has_one_message_of_each_key_and_a_long_call_gives_the_rest_back() {
        let (rounds, began) = (Rounds::default(), Instant::now());
        let mut slots = batch(&["a", "b", "a", "c"]);
        for slot in rounds.next(&mut slots, true, began) {
            slot.answer = Some(Answer::Accepted);
        }
        assert_eq!(slots[2].answer, None);
        tokio::time::advance(LONGEST_CALL).await;
        assert!(rounds.next(&mut slots, true, began).is_empty());
        assert_eq!(
            slots[2].answer,
            Some(Answer::Unanswered(Unanswered::Recalled))
        );
    }
}
