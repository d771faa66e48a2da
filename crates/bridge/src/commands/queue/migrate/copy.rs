//! Copies the messages of one store to another one, and compares both.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bridge_core::{
    BindingKey, DeadLetterInfo, Placement, PutTarget, ReadLimit, Seq, Store, StoreError,
    StoreFuture, StoredEntry, StoredMessage, View,
};

use super::progress::MessageCounter;

const VIEWS: [View; 3] = [View::Queue, View::Deferred, View::DeadLetters];
/// How much is read at once from each view of a binding.
const PAGE: ReadLimit = ReadLimit {
    entries: 500,
    bytes: 1 << 20,
};
/// The most messages, and the most bytes, that are being stored at the same time.
const MAX_IN_FLIGHT: (usize, u64) = (8_192, 32 << 20);

/// How many messages a binding has: in its queue, deferred, and dead letters.
pub(super) type Counts = [u64; 3];

/// Why a copy cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum CopyError {
    /// One of the stores could not be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The copy differs from the original.
    #[error("message {number} of {binding} is not the same in the copy; please report this")]
    Differs {
        /// The binding.
        binding: BindingKey,
        /// The place of the message in its view, from 1.
        number: u64,
    },
}

/// Reads one view of a binding. If several stores have messages of it, one store follows the other.
struct EntryReader<'a> {
    stores: &'a [&'a dyn Store],
    binding: &'a BindingKey,
    view: View,
    after: Option<Seq>,
    page: VecDeque<StoredEntry>,
}

impl<'a> EntryReader<'a> {
    const fn new(stores: &'a [&'a dyn Store], binding: &'a BindingKey, view: View) -> Self {
        Self {
            stores,
            binding,
            view,
            after: None,
            page: VecDeque::new(),
        }
    }

    /// The number of the next entry.
    async fn peek(&mut self) -> Result<Option<Seq>, StoreError> {
        while self.page.is_empty() {
            let Some((store, others)) = self.stores.split_first() else {
                return Ok(None);
            };
            let page = store.read(self.binding, self.view, self.after, PAGE);
            self.page = page.await?.into();
            self.after = self.page.back().map(|last| last.seq);
            if self.page.is_empty() {
                self.stores = others;
            }
        }
        Ok(self.page.front().map(|entry| entry.seq))
    }

    async fn next(&mut self) -> Result<Option<StoredEntry>, StoreError> {
        self.peek().await?;
        Ok(self.page.pop_front())
    }
}

/// The message of an entry, and its circumstances.
fn content(entry: StoredEntry) -> Result<(Arc<StoredMessage>, Placement), StoreError> {
    let placement = match (entry.deferred, entry.dead_letter) {
        (Some(info), _) => Placement::Deferred(info),
        (None, Some(info)) => Placement::DeadLetter(DeadLetterInfo {
            // PostgreSQL cannot store this character in a text.
            reason_string: info
                .reason_string
                .map(|text| text.replace('\0', "\u{fffd}")),
            ..info
        }),
        (None, None) => Placement::Queue,
    };
    Ok((entry.message?, placement))
}

/// Copies the queue, the deferred messages and the dead letters of `bindings`, in order. A message
/// that is at several bindings is one message in the other store, too.
pub(super) async fn copy(
    from: &dyn Store,
    to: &dyn Store,
    bindings: &[BindingKey],
    progress: &mut MessageCounter,
) -> Result<(), StoreError> {
    let from = [from];
    let all = bindings
        .iter()
        .flat_map(|key| VIEWS.map(|view| (key, view)));
    let mut views: Vec<EntryReader<'_>> = all
        .map(|(binding, view)| EntryReader::new(&from, binding, view))
        .collect();
    let mut coming: VecDeque<(u64, StoreFuture<Seq>)> = VecDeque::new();
    let mut bytes = 0;
    loop {
        let mut next: Option<Seq> = None;
        for view in &mut views {
            let seq = view.peek().await?;
            next = next.into_iter().chain(seq).min();
        }
        // A store gives one number to all entries of a message.
        let mut message = None;
        let mut destinations = Vec::new();
        for view in &mut views {
            if next.is_some()
                && view.peek().await? == next
                && let Some(entry) = view.next().await?
            {
                let (stored, placement) = content(entry)?;
                message = Some(stored);
                destinations.push(PutTarget {
                    binding: view.binding.clone(),
                    placement,
                });
            }
        }
        let Some(message) = message else {
            break;
        };
        progress.add(destinations.len() as u64);
        let size = message.message.size();
        bytes += size;
        coming.push_back((size, to.put(message, destinations)));
        while coming.len() > MAX_IN_FLIGHT.0 || bytes > MAX_IN_FLIGHT.1 {
            let Some((size, put)) = coming.pop_front() else {
                break;
            };
            put.await?;
            bytes -= size;
        }
    }
    for (_, put) in coming {
        put.await?;
    }
    Ok(())
}

/// Reads everything again, and checks that the copies have the same messages as the originals, with
/// the same circumstances and in the same order. Returns how many messages each binding has.
pub(super) async fn compare(
    originals: &[&dyn Store],
    copies: &[&dyn Store],
    bindings: &[BindingKey],
    progress: &mut MessageCounter,
) -> Result<BTreeMap<BindingKey, Counts>, CopyError> {
    let mut all = BTreeMap::new();
    for binding in bindings {
        let mut counts = Counts::default();
        for (view, count) in VIEWS.into_iter().zip(&mut counts) {
            let mut originals = EntryReader::new(originals, binding, view);
            let mut copies = EntryReader::new(copies, binding, view);
            loop {
                let equal = match (originals.next().await?, copies.next().await?) {
                    (None, None) => break,
                    (Some(original), Some(copy)) => content(original)? == content(copy)?,
                    _ => false,
                };
                if !equal {
                    return Err(CopyError::Differs {
                        binding: binding.clone(),
                        number: *count + 1,
                    });
                }
                *count += 1;
                progress.add(1);
            }
        }
        all.insert(binding.clone(), counts);
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use bridge_core::DeliveryStore as _;
    use bridge_core::MessageStage;
    use bridge_core::{DeferInfo, Message, MessageId, Name, Reason, ReasonCode, Timestamp, Topic};
    use bridge_testkit::MemoryStore;

    use super::*;

    fn key(text: &str) -> BindingKey {
        text.parse().unwrap()
    }

    async fn put(store: &MemoryStore, number: u64, to: &[(&str, Placement)]) {
        let received = Timestamp::from_millis(number);
        let message = StoredMessage {
            id: MessageId::new(received, [7; 10]),
            cause: None,
            original: None,
            stage: MessageStage::Ready,
            session: Name::parse("plant").unwrap(),
            received,
            message: Message::new(Topic::parse("t").unwrap(), number.to_string()),
        };
        let to = to.iter().map(|(binding, placement)| PutTarget {
            binding: key(binding),
            placement: placement.clone(),
        });
        store.put(Arc::new(message), to.collect()).await.unwrap();
    }

    /// A store with messages in all views of two bindings.
    async fn filled() -> MemoryStore {
        let store = MemoryStore::new();
        let at = Timestamp::from_millis(9);
        let deferred = Placement::Deferred(DeferInfo {
            reason: Reason::Broker(ReasonCode::NOT_AUTHORIZED),
            first_refusal: at,
            last_refusal: at,
            attempts: 3,
            overtaken: true,
        });
        let given_up = Placement::DeadLetter(DeadLetterInfo {
            reason: Reason::PacketTooLarge,
            reason_string: Some("too large".to_owned()),
            first_refusal: at,
            last_refusal: at,
            attempts: 1,
        });
        let queue = || Placement::Queue;
        put(&store, 1, &[("r/a", queue()), ("r/b", queue())]).await;
        put(&store, 2, &[("r/a", deferred)]).await;
        put(&store, 3, &[("r/a", queue()), ("r/b", given_up)]).await;
        put(&store, 4, &[("r/b", queue())]).await;
        store
    }

    async fn copied(from: &MemoryStore) -> MemoryStore {
        let to = MemoryStore::new();
        let mut progress = MessageCounter::new("copied", 6);
        copy(from, &to, &[key("r/a"), key("r/b")], &mut progress)
            .await
            .unwrap();
        to
    }

    async fn compared(
        from: &MemoryStore,
        to: &MemoryStore,
    ) -> Result<BTreeMap<BindingKey, Counts>, CopyError> {
        let mut progress = MessageCounter::new("compared", 6);
        let bindings = [key("r/a"), key("r/b")];
        compare(&[from], &[to], &bindings, &mut progress).await
    }

    #[tokio::test]
    async fn a_copy_has_the_same_messages_in_the_same_order() {
        let from = filled().await;
        let to = copied(&from).await;
        let counts = compared(&from, &to).await.unwrap();
        let expected = BTreeMap::from([(key("r/a"), [2, 1, 0]), (key("r/b"), [2, 0, 1])]);
        assert_eq!(counts, expected);
        let first = async |binding: &str| {
            let page = to.read(&key(binding), View::Queue, None, PAGE);
            page.await.unwrap()[0].seq
        };
        assert_eq!(first("r/a").await, first("r/b").await, "one message");
    }

    #[tokio::test]
    async fn a_copy_that_differs_is_noticed() {
        let from = filled().await;
        let to = copied(&from).await;
        let page = to.read(&key("r/b"), View::Queue, None, PAGE).await.unwrap();
        to.settle(&key("r/b"), &[page[1].seq]);
        let unequal = compared(&from, &to).await.unwrap_err();
        assert!(
            matches!(&unequal, CopyError::Differs { binding, number: 2 } if *binding == key("r/b")),
            "{unequal}"
        );
    }
}
