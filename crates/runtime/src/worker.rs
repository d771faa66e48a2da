//! The worker of a binding. It carries out the steps that its [lane](crate::lane) returns, and
//! reports the results to the lane. All decisions are made in the lane.

mod removed;
mod under_way;

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Admitted, BoxFuture, Link, Move, Moved, NotAdmitted, Outgoing, Pending, Placement, Seated, Seq,
    Sink, StoreError, StoredMessage, Topic,
};
use futures_util::future::FutureExt;
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio_util::sync::CancellationToken;

use self::under_way::UnderWay;
use crate::binding::Binding;
use crate::lane::{Effect, Place};
use crate::settlement::Token;

/// A message that waits for a free place in the window of the destination.
type Admission<'a> = (Place, BoxFuture<'a, Result<Admitted, NotAdmitted>>);

struct Worker<'a> {
    binding: &'a Arc<Binding>,
    sink: &'a dyn Sink,
    /// The state of the link that the lane knows.
    link: Link,
    admission: Option<Admission<'a>>,
    under_way: UnderWay<Place>,
    reading: Option<Pending<Vec<Seated>>>,
    /// Puts that the store has not answered, in the order of the queue.
    puts: VecDeque<(Place, Pending<Seq>)>,
    moves: FuturesUnordered<BoxFuture<'static, Moving>>,
}

/// Marks a binding as ended when its worker ends, even if the worker is aborted.
struct EndGuard<'a>(&'a Binding);

impl Drop for EndGuard<'_> {
    fn drop(&mut self) {
        self.0.end();
    }
}

/// The result of a move in the store.
enum Moving {
    Message(Place, Result<Option<Seq>, StoreError>),
    Note(Seq, Result<(), StoreError>),
    /// All replicas can know of a retained message. Without a token, they cannot: the source sends
    /// the message again.
    Known(Option<Token>),
}

/// Serves one binding until it is stopped or removed, and all its messages have settled.
pub(crate) async fn run(binding: Arc<Binding>, stopping: CancellationToken) {
    let _over = EndGuard(&binding);
    let mut moves = FuturesUnordered::new();
    while let Some(sink) = binding.sink() {
        let mut worker = Worker {
            binding: &binding,
            sink: &*sink,
            link: Link::Down,
            admission: None,
            under_way: UnderWay::new(),
            reading: None,
            puts: VecDeque::new(),
            moves,
        };
        worker.serve(&stopping).await;
        moves = worker.moves;
        if binding.dead_letters_its_queue() {
            stopping
                .run_until_cancelled(removed::dead_letter_all(&binding))
                .await;
        }
        if !binding.start_next_settings(stopping.is_cancelled()) {
            break;
        }
    }
    // Only the sources of retained messages are left to be acknowledged.
    while let Some(moved) = moves.next().await {
        if let Moving::Known(Some(token)) = moved {
            token.settled();
        }
    }
}

impl Worker<'_> {
    async fn serve(&mut self, stopping: &CancellationToken) {
        let mut change = self.sink.changed(self.link);
        loop {
            // Checked once per round. If a stop comes after this line, it ends the wait below.
            let stops = stopping.is_cancelled();
            if stops {
                self.binding.lock().stop();
            }
            let before = self.link;
            let asked = self.act();
            if self.link != before {
                change = self.sink.changed(self.link);
            }
            self.puts.extend(self.binding.take_puts());
            let Some(rest) = self.rest(asked) else {
                return;
            };
            tokio::select! {
                answered = self.under_way.answered() => {
                    let mut lane = self.binding.lane();
                    for (place, answer) in answered {
                        lane.answered(place, answer);
                    }
                }
                (place, result) = admitted(&mut self.admission) => {
                    self.admission = None;
                    self.admitted(place, result);
                }
                page = read(&mut self.reading) => {
                    self.reading = None;
                    self.binding.lane().read(page);
                }
                (place, result) = stored(&mut self.puts) => {
                    self.puts.pop_front();
                    self.stored(place, result);
                }
                Some(moved) = self.moves.next(), if !self.moves.is_empty() => {
                    let mut lane = self.binding.lane();
                    match moved {
                        Moving::Message(place, result) => lane.stored(place, result),
                        Moving::Note(seq, result) => lane.noted(seq, &result),
                        Moving::Known(token) => token.into_iter().for_each(Token::settled),
                    }
                }
                _ = &mut change => change = self.sink.changed(self.link),
                () = self.binding.wake.notified() => {}
                () = stopping.cancelled(), if !stops => {}
                () = tokio::time::sleep(rest) => {}
            }
        }
    }

    /// How long to sleep if no event comes; `None` if the work on this lane has ended.
    fn rest(&self, asked: Duration) -> Option<Duration> {
        let mut lane = self.binding.lane();
        lane.tell(&|| self.binding.usage());
        let ended = lane.has_ended();
        let now = self.binding.clock.monotonic();
        (!ended).then(|| lane.wakes_at(asked).saturating_sub(now))
    }

    /// Carries out all current steps. Returns the monotonic time at which the lane had no more
    /// steps.
    fn act(&mut self) -> Duration {
        let binding = self.binding;
        binding.lane().keep_pace();
        let owns = binding.store.may_send(&binding.key);
        loop {
            let asked = binding.clock.monotonic();
            let mut lane = binding.lane();
            // The lane has to know the current connection before it returns an offer, because
            // messages from an earlier connection go first.
            self.link = self.sink.link();
            lane.link_is(self.link);
            lane.owns(owns);
            match lane.next(self.admission.is_none(), &|| binding.usage()) {
                None => return asked,
                Some(Effect::Offer(place, mut outgoing)) => {
                    if outgoing.message.retain {
                        let newer = |topic: &Topic, received| {
                            binding.store.has_newer(&binding.key, topic, received)
                        };
                        outgoing.message.retain = !lane.is_overtaken(place, newer);
                    }
                    drop(lane);
                    if !self.offer(place, outgoing) {
                        return asked;
                    }
                }
                Some(Effect::Read(view, after, limit)) => {
                    let key = &binding.key;
                    self.reading = Some(binding.store.read(key, view, after, limit));
                }
                Some(Effect::Store(Place::Stored(seq), _, to)) => self.move_to(seq, to),
                Some(Effect::Store(place, message, to)) => binding.put(place, message, to),
                Some(Effect::Note(seq, info)) => {
                    let binding = binding.key.clone();
                    let moved = self.binding.store.apply(Move::Defer { binding, seq, info });
                    let noted = async move { Moving::Note(seq, moved.await.map(drop)) };
                    self.moves.push(Box::pin(noted));
                }
                Some(Effect::Resume) => binding.store.resume(&binding.key),
                Some(Effect::Settle(seq)) => binding.store.settle(&binding.key, &[seq]),
                Some(Effect::Acknowledge(token)) => token.settled(),
                Some(Effect::Retained(message, token)) => self.retained(&message, token),
                Some(Effect::Leave(token)) => token.leave(),
            }
        }
    }

    /// The destination has retained a message. Its source is acknowledged when all replicas can know
    /// this.
    fn retained(&mut self, message: &StoredMessage, token: Option<Token>) {
        let (key, topic) = (&self.binding.key, &message.message.topic);
        let known = self.binding.store.retained(key, topic, message.received);
        match (known, token) {
            (Some(known), Some(token)) => self.moves.push(Box::pin(async move {
                Moving::Known(known.await.is_ok().then_some(token))
            })),
            (_, Some(token)) => token.settled(),
            (_, None) => {}
        }
    }

    /// Moves a message within the store.
    fn move_to(&mut self, seq: Seq, to: Placement) {
        let binding = self.binding.key.clone();
        let change = match to {
            Placement::Deferred(info) => Move::Defer { binding, seq, info },
            Placement::DeadLetter(info) => Move::DeadLetter { binding, seq, info },
            // The message is already in the queue.
            Placement::Queue => return,
        };
        let moved = self.binding.store.apply(change);
        self.moves.push(Box::pin(async move {
            let result = moved.await.map(|moved| match moved {
                Moved::Done { seq } => Some(seq),
                Moved::NotThere => None,
            });
            Moving::Message(Place::Stored(seq), result)
        }));
    }

    /// Processes the answer to a put, and the answers to other puts that were written to disk
    /// together with it.
    fn stored(&mut self, place: Place, result: Result<Seq, StoreError>) {
        let mut lane = self.binding.lane();
        lane.stored(place, result.map(Some));
        while let Some((place, put)) = self.puts.front_mut()
            && let Some(result) = put.now_or_never()
        {
            lane.stored(*place, result.map(Some));
            self.puts.pop_front();
        }
    }

    /// Publishes a message. Returns whether the next one may follow at once. If there is no
    /// connection, the worker waits until the link changes.
    fn offer(&mut self, place: Place, message: Outgoing) -> bool {
        let mut admission = self.sink.publish(message);
        let Some(result) = (&mut admission).now_or_never() else {
            self.admission = Some((place, admission));
            return true;
        };
        let there = !matches!(result, Err(NotAdmitted::LinkDown));
        self.admitted(place, result);
        there
    }

    fn admitted(&mut self, place: Place, result: Result<Admitted, NotAdmitted>) {
        match result {
            Ok(answer) => self.under_way.push(place, answer),
            Err(why) => self.binding.lane().not_admitted(place, &why),
        }
    }
}

/// Waits until the message has a place in the window, or cannot get one.
async fn admitted(admission: &mut Option<Admission<'_>>) -> (Place, Result<Admitted, NotAdmitted>) {
    match admission {
        Some((place, future)) => (*place, future.await),
        None => pending().await,
    }
}

/// Waits for the result of the current read.
async fn read(reading: &mut Option<Pending<Vec<Seated>>>) -> Result<Vec<Seated>, StoreError> {
    match reading {
        Some(reading) => reading.await,
        None => pending().await,
    }
}

/// Waits for the answer to the first of `puts`. The store answers them in order.
async fn stored(puts: &mut VecDeque<(Place, Pending<Seq>)>) -> (Place, Result<Seq, StoreError>) {
    match puts.front_mut() {
        Some((place, put)) => (*place, put.await),
        None => pending().await,
    }
}
