//! Messages that were offered and wait for their answers.

use std::task::{Context, Poll};

use bridge_core::{Answer, AnswerFuture};
use futures_util::future::{Join, Ready, join, ready};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::task::coop::{Unconstrained, unconstrained};

/// The awaited answers, each with the item to which it belongs.
///
/// If a destination answers a whole window, many answers arrive at once. They are returned in the
/// order of the offers, so that messages that are refused together become dead letters in their
/// order.
pub(super) struct InFlight<T> {
    answers: FuturesUnordered<NumberedAnswer<T>>,
    offered: u64,
}

/// The number of an offer and its item, with its answer.
type NumberedAnswer<T> = Join<Ready<(u64, T)>, Unconstrained<AnswerFuture>>;

impl<T> InFlight<T> {
    pub(super) fn new() -> Self {
        Self {
            answers: FuturesUnordered::new(),
            offered: 0,
        }
    }

    /// Adds an offer after all earlier ones.
    pub(super) fn push(&mut self, item: T, answer: AnswerFuture) {
        let number = self.offered;
        self.offered += 1;
        // Unconstrained by tokio's task budget, so that an answer that is there is never skipped.
        self.answers
            .push(join(ready((number, item)), unconstrained(answer)));
    }

    /// All answers that are there, in the order of the offers.
    pub(super) fn poll_answers(
        &mut self,
        cx: &mut Context<'_>,
    ) -> impl Iterator<Item = (T, Answer)> {
        let mut answered = Vec::new();
        while let Poll::Ready(Some(next)) = self.answers.poll_next_unpin(cx) {
            answered.push(next);
        }
        answered.sort_unstable_by_key(|((number, _), _)| *number);
        answered
            .into_iter()
            .map(|((_, item), answer)| (item, answer))
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Unanswered;
    use tokio::sync::oneshot;

    use super::*;

    fn offer(in_flight: &mut InFlight<u32>, item: u32) -> oneshot::Sender<()> {
        let (answer, answered) = oneshot::channel();
        let wait = async move {
            answered.await.unwrap();
            Answer::Unanswered(Unanswered::NeverSent)
        };
        in_flight.push(item, Box::pin(wait));
        answer
    }

    fn ready_answers(in_flight: &mut InFlight<u32>) -> Option<Vec<u32>> {
        let mut cx = Context::from_waker(std::task::Waker::noop());
        let answers: Vec<_> = in_flight
            .poll_answers(&mut cx)
            .map(|(item, _)| item)
            .collect();
        (!answers.is_empty()).then_some(answers)
    }

    #[test]
    fn what_is_answered_together_is_told_in_the_order_of_the_offers() {
        let mut in_flight = InFlight::new();
        let mut answers: Vec<_> = (0..3).map(|n| offer(&mut in_flight, n)).collect();
        // These answers have been polled, and wait to be woken. The ones below have not been
        // polled.
        assert_eq!(ready_answers(&mut in_flight), None);
        answers.extend((3..6).map(|n| offer(&mut in_flight, n)));
        let late = answers.remove(1);
        for answer in answers {
            answer.send(()).unwrap();
        }
        assert_eq!(ready_answers(&mut in_flight), Some(vec![0, 2, 3, 4, 5]));
        assert_eq!(ready_answers(&mut in_flight), None);
        late.send(()).unwrap();
        assert_eq!(ready_answers(&mut in_flight), Some(vec![1]));
        assert!(in_flight.answers.is_empty());
    }
}
