//! Where a [`Sink`](crate::Sink) puts its answers, and where its caller takes them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};

use parking_lot::{Mutex, MutexGuard};

use crate::{AdmissionError, Answer, Unanswered};

/// What has become of a message: the answer, or the reason why it was not admitted.
pub type SendResult = Result<Answer, AdmissionError>;

/// The answers for one caller. Several answers cause one wake-up.
///
/// ```
/// use bridge_core::{Answer, Answers};
///
/// let mut answers = Answers::default();
/// let (first, second) = (answers.reply(7), answers.reply(3));
/// second.send(Ok(Answer::Accepted));
/// first.send(Ok(Answer::Accepted));
/// let tags: Vec<_> = answers.take().map(|(tag, _)| tag).collect();
/// assert_eq!(tags, [7, 3]);
/// ```
#[derive(Debug, Default)]
pub struct Answers {
    shared: Arc<Mutex<AnswerList>>,
    sender: u64,
    replies: u64,
    /// `take` swaps this with the shared list, to reuse both allocations.
    spare: Vec<NumberedAnswer>,
    /// The confirmations for answers that the caller has taken.
    confirmations: Vec<(u64, bool)>,
}

/// The right to answer one message. Dropping it unused answers [`Unanswered::Interrupted`].
#[derive(Debug)]
pub struct Reply {
    to: Option<Arc<Mutex<AnswerList>>>,
    sender: u64,
    number: u64,
    tag: usize,
}

/// The right to confirm that the destination has read a message of QoS 0: see [`Answer::AwaitsConfirmation`].
/// Dropping it unused says that the message may be lost.
#[derive(Debug)]
pub struct Confirmation {
    to: Option<Arc<Mutex<AnswerList>>>,
    number: u64,
    is_confirmed: bool,
}

#[derive(Debug, Default)]
struct AnswerList {
    ready: Vec<NumberedAnswer>,
    confirmations: Vec<(u64, bool)>,
    caller: Option<Waker>,
    is_abandoned: bool,
    /// The tasks that wait for `is_abandoned`.
    watchers: Vec<Waker>,
}

#[derive(Debug)]
struct NumberedAnswer {
    number: u64,
    tag: usize,
    result: SendResult,
    _guard: Option<Arc<()>>,
}

// === impl Answers ===

impl Answers {
    /// The answers for a caller with a [`Reply::sender`] of its own.
    pub fn for_new_sender() -> Self {
        static SENDERS: AtomicU64 = AtomicU64::new(1);
        let mut answers = Self::default();
        answers.sender = SENDERS.fetch_add(1, Ordering::Relaxed);
        answers
    }

    /// The reply for the next message. Its answer comes back with `tag`.
    pub fn reply(&mut self, tag: usize) -> Reply {
        self.replies += 1;
        Reply {
            to: Some(self.shared.clone()),
            sender: self.sender,
            number: self.replies,
            tag,
        }
    }

    /// Ready if an answer or a confirmation is there.
    pub fn poll_ready(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut list = lock(&self.shared);
        if !(list.ready.is_empty() && list.confirmations.is_empty()) {
            return Poll::Ready(());
        }
        list.caller = Some(cx.waker().clone());
        Poll::Pending
    }

    /// The answers that are there, in the order of their [replies](Self::reply). So messages that are
    /// refused together become dead letters in their order.
    pub fn take(&mut self) -> impl Iterator<Item = (usize, SendResult)> {
        let mut list = lock(&self.shared);
        std::mem::swap(&mut list.ready, &mut self.spare);
        self.confirmations.append(&mut list.confirmations);
        drop(list);
        self.spare.sort_unstable_by_key(|answer| answer.number);
        self.spare.drain(..).map(|it| (it.tag, it.result))
    }

    /// The confirmations that were there at the latest [`Self::take`]: the number of an
    /// [`Answer::AwaitsConfirmation`], and whether the destination has read that message.
    pub fn take_confirmations(&mut self) -> impl Iterator<Item = (u64, bool)> {
        self.confirmations.drain(..)
    }

    /// Frees the unused capacity after a burst, if more than `capacity` answers are allocated.
    pub fn shrink_to(&mut self, capacity: usize) {
        self.spare.shrink_to(capacity);
        self.confirmations.shrink_to(capacity);
        let mut list = lock(&self.shared);
        list.ready.shrink_to(capacity);
        list.confirmations.shrink_to(capacity);
    }

    /// The first admission error, without removing any answer.
    pub(crate) fn admission_error(&self) -> Option<AdmissionError> {
        let list = lock(&self.shared);
        list.ready.iter().find_map(|it| it.result.clone().err())
    }
}

impl Drop for Answers {
    fn drop(&mut self) {
        let mut list = lock(&self.shared);
        list.is_abandoned = true;
        list.ready.clear();
        let watchers = std::mem::take(&mut list.watchers);
        drop(list);
        watchers.into_iter().for_each(Waker::wake);
    }
}

// === impl Reply ===

impl Reply {
    /// Answers the message.
    pub fn send(mut self, result: SendResult) {
        self.push(result, None);
    }

    /// Like [`Reply::send`]. `guard` is dropped when the caller has taken the answer, or has ended.
    pub fn send_guarded(mut self, answer: Answer, guard: Option<Arc<()>>) {
        self.push(Ok(answer), guard);
    }

    /// Answers with [`Answer::AwaitsConfirmation`]. The confirmation has to follow.
    pub fn written(self) -> Confirmation {
        let confirmation = Confirmation {
            to: self.to.clone(),
            number: self.number,
            is_confirmed: false,
        };
        self.send(Ok(Answer::AwaitsConfirmation(confirmation.number)));
        confirmation
    }

    /// Identifies the caller, so that a sink can let its callers take turns.
    pub const fn sender(&self) -> u64 {
        self.sender
    }

    /// Whether the caller does not wait for the answer any more.
    pub fn is_abandoned(&self) -> bool {
        self.to.as_ref().is_none_or(|to| lock(to).is_abandoned)
    }

    /// Ready when the reply [is abandoned](Self::is_abandoned).
    pub fn poll_abandoned(&self, cx: &mut Context<'_>) -> Poll<()> {
        let list = self.to.as_deref().map(lock);
        let Some(mut list) = list.filter(|list| !list.is_abandoned) else {
            return Poll::Ready(());
        };
        if !list.watchers.iter().any(|it| it.will_wake(cx.waker())) {
            list.watchers.push(cx.waker().clone());
        }
        Poll::Pending
    }

    fn push(&mut self, result: SendResult, guard: Option<Arc<()>>) {
        let Some(to) = self.to.take() else { return };
        let mut list = lock(&to);
        if !list.is_abandoned {
            list.ready.push(NumberedAnswer {
                number: self.number,
                tag: self.tag,
                result,
                _guard: guard,
            });
        }
        let caller = list.caller.take();
        drop(list);
        caller.into_iter().for_each(Waker::wake);
    }
}

impl Drop for Reply {
    fn drop(&mut self) {
        if self.to.is_some() {
            self.push(Ok(Answer::Unanswered(Unanswered::Interrupted)), None);
        }
    }
}

// === impl Confirmation ===

impl Confirmation {
    /// The destination has read the message.
    pub fn confirm(mut self) {
        self.is_confirmed = true;
    }
}

impl Drop for Confirmation {
    fn drop(&mut self) {
        let Some(to) = self.to.take() else { return };
        let mut list = lock(&to);
        if !list.is_abandoned {
            list.confirmations.push((self.number, self.is_confirmed));
        }
        let caller = list.caller.take();
        drop(list);
        caller.into_iter().for_each(Waker::wake);
    }
}

fn lock(list: &Mutex<AnswerList>) -> MutexGuard<'_, AnswerList> {
    list.lock()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::task::Wake;

    use super::*;

    #[derive(Default)]
    struct WakeCount(AtomicU32);

    impl Wake for WakeCount {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn many_answers_wake_the_caller_once_and_a_dropped_reply_is_one_of_them() {
        let (mut answers, count) = (Answers::default(), Arc::<WakeCount>::default());
        let waker = Waker::from(count.clone());
        let [first, second] = [1, 2].map(|tag| answers.reply(tag));
        assert!((answers.poll_ready(&mut Context::from_waker(&waker))).is_pending());
        drop(second);
        first.send(Ok(Answer::Accepted));
        assert_eq!(count.0.load(Ordering::Relaxed), 1);
        let interrupted = Answer::Unanswered(Unanswered::Interrupted);
        let taken: Vec<_> = answers.take().collect();
        assert_eq!(taken, [(1, Ok(Answer::Accepted)), (2, Ok(interrupted))]);
    }

    #[test]
    fn a_confirmation_never_comes_before_its_answer_and_a_dropped_one_says_unconfirmed() {
        let mut answers = Answers::default();
        let [read, lost] = [7, 7].map(|tag| answers.reply(tag).written());
        read.confirm();
        drop(lost);
        assert_eq!(answers.take_confirmations().count(), 0);
        let taken: Vec<_> = answers.take().collect();
        assert_eq!(
            taken,
            [1, 2].map(|it| (7, Ok(Answer::AwaitsConfirmation(it))))
        );
        let confirmations: Vec<_> = answers.take_confirmations().collect();
        assert_eq!(confirmations, [(1, true), (2, false)]);
    }

    #[test]
    fn i08_a_guard_lasts_until_the_caller_has_the_answer_or_has_ended() {
        let (mut answers, guard) = (Answers::default(), Arc::new(()));
        let [taken, unread, late] = [0; 3].map(|tag| answers.reply(tag));
        taken.send_guarded(Answer::Accepted, Some(guard.clone()));
        assert_eq!(Arc::strong_count(&guard), 2);
        assert_eq!((answers.take().count(), Arc::strong_count(&guard)), (1, 1));
        unread.send_guarded(Answer::Accepted, Some(guard.clone()));
        let other = answers.reply(0);
        drop(answers);
        late.send_guarded(Answer::Accepted, Some(guard.clone()));
        assert!(other.is_abandoned() && Arc::strong_count(&guard) == 1);
    }
}
