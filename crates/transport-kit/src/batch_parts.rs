//! Splits a batch that a server refuses as a whole, until the bad message is alone (I02).

use bridge_core::{Answer, Outgoing, Refusal, Unanswered};
use tokio_util::sync::CancellationToken;

use crate::BatchSlot;
use crate::transport::SizeEvidence;

/// The requests for one batch, if the server gives one answer for all messages of a request.
///
/// ```
/// # use bridge_core::{Answer, Outgoing};
/// # use bridge_transport_kit::{BatchParts, BatchSlot};
/// # async fn request(_: &[&Outgoing]) -> Answer { Answer::Accepted }
/// # async fn send(batch: &mut [BatchSlot]) {
/// let mut parts = BatchParts::new(batch);
/// while let Some(part) = parts.next_part() {
///     let answer = request(&part).await;
///     parts.answer(answer);
/// }
/// # }
/// ```
#[derive(Debug)]
pub struct BatchParts<'a> {
    /// The parts that are still to be sent. The last one is next, and none is empty.
    parts: Vec<Vec<&'a mut BatchSlot>>,
    /// The latest split, while none of its halves has failed.
    split: Option<LatestSplit>,
}

/// If the server accepts both halves of a part, no message was the cause: the part was too large.
#[derive(Debug)]
struct LatestSplit {
    unsent_halves: u8,
    /// The messages in the larger half.
    messages: usize,
    evidence: SizeEvidence,
}

impl<'a> BatchParts<'a> {
    /// The first part has all slots that have no answer yet.
    pub fn new(batch: &'a mut [BatchSlot]) -> Self {
        let open = batch.iter_mut().filter(|slot| slot.answer.is_none());
        let slots: Vec<_> = open.collect();
        let all = Some(slots).filter(|all| !all.is_empty());
        let mut parts = Self {
            parts: all.into_iter().collect(),
            split: None,
        };
        if parts.is_closing() {
            parts.recall(|_| true);
        }
        parts
    }

    /// The messages of the next request; at least one.
    pub fn next_part(&self) -> Option<Vec<&Outgoing>> {
        let part = self.parts.last()?;
        Some(part.iter().map(|slot| &slot.outgoing).collect())
    }

    /// Takes the answer to that request. If one message may be its cause, the halves are sent next.
    /// The later messages of a bad one's key are given back, because they would spoil further requests.
    /// After an answer that is not final, nothing more is sent, because it could overtake. A close
    /// of the session also ends the split.
    pub fn answer(&mut self, answer: Answer) {
        let mut goes_on = !self.is_closing();
        let Some(mut part) = self.parts.pop() else {
            return;
        };
        let blames_a_message = matches!(
            answer,
            Answer::Refused(Refusal::Rejected | Refusal::TooLarge, _) | Answer::Failed { .. }
        );
        if blames_a_message && part.len() > 1 {
            let second = part.split_off(part.len() / 2);
            let bytes = |half: &[&mut BatchSlot]| -> u64 {
                half.iter().map(|slot| slot.outgoing.message.size()).sum()
            };
            self.split = Some(LatestSplit {
                unsent_halves: 2,
                messages: second.len(),
                evidence: SizeEvidence {
                    accepted_bytes: bytes(&part).max(bytes(&second)),
                    is_stated: matches!(answer, Answer::Refused(Refusal::TooLarge, _)),
                    is_repeated: self.split.is_some(),
                },
            });
            self.parts.extend([second, part]);
        } else {
            if let Some((slot, evidence)) = part.first_mut().zip(self.end_half(&answer)) {
                slot.size_evidence = Some(evidence);
            }
            goes_on &= answer.is_final();
            if answer == Answer::Accepted && !self.parts.is_empty() {
                // The other parts can take longer than a stop waits, and these would then be sent again.
                for slot in &part {
                    slot.report_accepted();
                }
            }
            let answers = std::iter::repeat_n(answer, part.len());
            for (slot, answer) in part.into_iter().zip(answers) {
                (slot.answer, slot.spoils_batch) = (Some(answer), blames_a_message);
                if blames_a_message {
                    self.recall(|later| later.key() == slot.outgoing.key());
                }
            }
        }
        if !goes_on {
            self.recall(|_| true);
        }
    }

    /// Like [`Self::answer`], for a request that was accepted, except for the messages to which the
    /// destination gives an answer of their own. `exception` gets their positions in the request.
    pub fn accept(&mut self, mut exception: impl FnMut(usize) -> Option<Answer>) {
        let (mut position, mut goes_on) = (0.., true);
        if let Some(part) = self.parts.last_mut() {
            part.retain_mut(|slot| {
                slot.answer = position.next().and_then(&mut exception);
                goes_on &= slot.answer.as_ref().is_none_or(Answer::is_final);
                slot.answer.is_none()
            });
        }
        self.answer(Answer::Accepted);
        if !goes_on {
            self.recall(|_| true);
        }
    }

    /// A part has got its answer. If this shows that the latest split part was only too large, the
    /// other parts are cut to the size of its halves.
    fn end_half(&mut self, answer: &Answer) -> Option<SizeEvidence> {
        let mut split = self.split.take().filter(|_| *answer == Answer::Accepted)?;
        split.unsent_halves -= 1;
        if split.unsent_halves > 0 {
            self.split = Some(split);
            return None;
        }
        for mut part in std::mem::take(&mut self.parts) {
            while part.len() > split.messages {
                self.parts.push(part.split_off(part.len() - split.messages));
            }
            self.parts.push(part);
        }
        Some(split.evidence)
    }

    fn is_closing(&self) -> bool {
        let first = self.parts.last().and_then(|part| part.first());
        let closing = first.and_then(|slot| slot.closing.as_ref());
        closing.is_some_and(CancellationToken::is_cancelled)
    }

    /// Gives back some of the messages that are still to be sent.
    fn recall(&mut self, is_recalled: impl Fn(&Outgoing) -> bool) {
        for part in &mut self.parts {
            for slot in part.extract_if(.., |slot| is_recalled(&slot.outgoing)) {
                slot.answer = Some(Answer::Unanswered(Unanswered::Recalled));
            }
        }
        self.parts.retain(|part| !part.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{Message, Reason};

    use super::*;

    fn slot(number: u32) -> BatchSlot {
        Outgoing::from(Message::new(
            number.to_string().parse().unwrap(),
            number.to_string(),
        ))
        .into()
    }

    /// Sends 1,000 messages to a server that gives `answer` to each request with message 700.
    /// Returns the answers, and the number of requests.
    fn send(answer: &Answer) -> (Vec<Answer>, u32) {
        let mut batch: Vec<_> = (0..1_000).map(slot).collect();
        let (mut parts, mut requests) = (BatchParts::new(&mut batch), 0);
        while let Some(part) = parts.next_part() {
            let is_bad = part.iter().any(|one| one.message.payload == "700");
            parts.answer(if is_bad {
                answer.clone()
            } else {
                Answer::Accepted
            });
            requests += 1;
        }
        assert!(batch.iter().all(|slot| slot.size_evidence.is_none()));
        let answers = batch.into_iter().map(|slot| slot.answer.unwrap());
        (answers.collect(), requests)
    }

    #[test]
    fn i02_a_refused_batch_costs_one_message_and_few_requests() {
        let refused = Answer::Refused(Refusal::Rejected, "no".to_owned());
        let (mut answers, requests) = send(&refused);
        assert_eq!(answers.remove(700), refused);
        assert!(answers.iter().all(|answer| *answer == Answer::Accepted));
        assert!(requests <= 21, "{requests}");
    }

    #[test]
    fn i08_a_size_that_has_failed_is_not_tried_again_and_the_order_stays() {
        let mut batch: Vec<_> = (0..1_000).map(slot).collect();
        let (mut parts, mut failed, mut arrived) = (BatchParts::new(&mut batch), 0, Vec::new());
        while let Some(part) = parts.next_part() {
            if part.len() > 100 {
                failed += 1;
                parts.answer(Answer::Refused(Refusal::TooLarge, String::new()));
            } else {
                arrived.extend(part.iter().map(|one| one.message.payload.clone()));
                parts.answer(Answer::Accepted);
            }
        }
        assert_eq!(failed, 4);
        assert!(arrived.into_iter().eq((0..1_000).map(|n| n.to_string())));
        let evidence = batch.iter().find_map(|slot| slot.size_evidence);
        assert!(evidence.unwrap().is_stated);
    }

    #[test]
    fn i35_a_bad_key_is_searched_only_once_in_a_batch() {
        let mut batch: Vec<_> = (0..1_000).map(|number| slot(number % 100)).collect();
        let (mut parts, mut requests) = (BatchParts::new(&mut batch), 0);
        while let Some(part) = parts.next_part() {
            let is_bad = part.iter().any(|one| one.message.payload == "7");
            let refused = Answer::Refused(Refusal::Rejected, String::new());
            parts.answer(if is_bad { refused } else { Answer::Accepted });
            requests += 1;
        }
        let accepted = batch
            .iter()
            .filter(|it| it.answer == Some(Answer::Accepted));
        assert_eq!(accepted.count(), 990);
        let recalled = Answer::Unanswered(Unanswered::Recalled);
        assert_eq!(batch[107].answer, Some(recalled));
        assert!(requests <= 21, "{requests}");
    }

    #[test]
    fn i08_nothing_is_sent_after_a_message_that_has_to_be_sent_again() {
        let failed = Answer::Failed {
            reason: Reason::DestinationFailed,
            detail: None,
        };
        let recalled = vec![Answer::Unanswered(Unanswered::Recalled); 299];
        let expected = [vec![Answer::Accepted; 700], vec![failed.clone()], recalled];
        assert_eq!(send(&failed).0, expected.concat());
    }

    #[test]
    fn i09_a_close_ends_the_split_and_keeps_the_answers() {
        let mut batch = [slot(0), slot(1)];
        let closing = batch[0].closing.insert(CancellationToken::new()).clone();
        let mut parts = BatchParts::new(&mut batch);
        parts.answer(Answer::Refused(Refusal::Rejected, "no".to_owned()));
        closing.cancel();
        parts.answer(Answer::Accepted);
        assert!(parts.next_part().is_none());
        let mut later = [slot(2)];
        later[0].closing = Some(closing);
        assert!(BatchParts::new(&mut later).next_part().is_none());
        let expected = [Answer::Accepted, Answer::Unanswered(Unanswered::Recalled)];
        assert_eq!(batch.map(|slot| slot.answer.unwrap()), expected);
    }

    #[test]
    fn i35_a_fault_of_the_address_splits_nothing() {
        let missing = Answer::Refused(Refusal::NotFound, "no".to_owned());
        assert_eq!(send(&missing), (vec![missing; 1_000], 1));
    }
}
