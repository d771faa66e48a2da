use std::future::ready;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

use super::*;
use crate::{BoxFuture, MemoryState};

static FIRST: Document<Vec<u8>> = Document::json("a", 1);
static SECOND: Document<Vec<u8>> = Document::json("a", 2);

#[derive(Debug, Default)]
struct TestStore {
    documents: MemoryState,
    faults: Mutex<Vec<DocumentFault>>,
    /// As on a full disk, no new document can be made.
    is_full: bool,
}

impl StateStore for TestStore {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        self.documents.load(name)
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        if self.is_full && old.is_none() {
            let place = name.to_owned();
            return Box::pin(ready(Err(StoreError::Full { place })));
        }
        self.documents.replace(name, old, new)
    }

    fn report(&self, fault: DocumentFault) {
        self.faults.lock().push(fault);
    }
}

impl TestStore {
    fn with(text: &str) -> Self {
        let store = Self::default();
        assert!(now(store.replace("a", None, Some(text))).unwrap());
        store
    }

    fn text(&self, name: &str) -> Option<String> {
        now(self.load(name)).unwrap()
    }

    /// Returns what the change has found.
    fn write(&self, document: &Document<Vec<u8>>, number: u8) -> Stored<Vec<u8>> {
        now(document.update(self, |old| (Some(vec![number]), old))).unwrap()
    }
}

fn now<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("a store in memory never waits"),
    }
}

#[test]
fn a_document_without_a_version_has_the_first_one() {
    let store = TestStore::with("[1]");
    assert_eq!(store.write(&FIRST, 2), Stored::Found(vec![1]));
    assert_eq!(store.text("a").unwrap(), "[2]");
    assert_eq!(store.write(&SECOND, 3), Stored::Found(vec![2]));
    assert_eq!(store.text("a").unwrap(), "version 2\n[3]");
    assert_eq!(now(SECOND.read(&store)), Ok(Stored::Found(vec![3])));
    assert_eq!(*store.faults.lock(), []);
}

#[test]
fn i14_a_damaged_document_is_reported_and_copied_before_it_is_replaced() {
    for text in ["", "[1", "{}", "version x\n[1]", "version 0\n[1]"] {
        let store = TestStore::with(text);
        assert_eq!(now(FIRST.read(&store)), Ok(Stored::Unreadable), "{text}");
        let Some(DocumentFault::Damaged { copy, .. }) = store.faults.lock().pop() else {
            panic!("{text} is not reported");
        };
        assert_eq!(store.text(&copy), None, "a read writes nothing");
        assert_eq!(store.write(&FIRST, 2), Stored::Unreadable);
        assert_eq!(store.text(&copy).unwrap(), text);
        assert_eq!(store.write(&FIRST, 3), Stored::Found(vec![2]));
    }
}

#[test]
fn i14_a_damaged_document_stays_while_there_is_no_room_for_its_copy() {
    let store = TestStore {
        is_full: true,
        ..TestStore::with("[1")
    };
    assert!(now(FIRST.update(&store, |_| (None, ()))).is_err());
    assert_eq!(store.text("a").unwrap(), "[1");
}

#[test]
fn i14_a_newer_document_is_neither_read_nor_changed() {
    let store = TestStore::with("version 2\n[1]");
    assert_eq!(store.write(&FIRST, 2), Stored::Unreadable);
    assert_eq!(store.write(&FIRST, 3), Stored::Found(vec![2]));
    now(FIRST.update(&store, |_| (None, ()))).unwrap();
    assert_eq!(now(SECOND.read(&store)), Ok(Stored::Found(vec![1])));
    let expected = DocumentFault::Newer {
        name: "a".to_owned(),
        version: 2,
        substitute: "a.v1".to_owned(),
    };
    assert_eq!(store.faults.lock()[0], expected);
}
