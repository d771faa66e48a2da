//! How a [`Source`](crate::Source) learns that it may forget its messages.

use std::fmt;
use std::sync::Arc;

/// The right to acknowledge one delivery. Dropping it unused leaves the message with the source.
#[derive(Debug)]
pub struct Receipt(Option<ReceiptKind>);

#[derive(Debug)]
enum ReceiptKind {
    Ticket(Arc<dyn AcknowledgeMany>, u64),
    Own(Box<dyn Acknowledge>),
}

/// Acknowledges the messages of a source by their tickets, many at once.
pub trait AcknowledgeMany: Send + Sync + fmt::Debug {
    /// These messages are settled: the source may forget them.
    fn settled(&self, tickets: &[u64]);

    /// See [`Acknowledge::leave`].
    fn leave(&self, ticket: u64);
}

/// Acknowledges one message. Dropping it unused leaves the message with the source.
pub trait Acknowledge: Send + Sync + fmt::Debug {
    /// The message is settled: the source may forget it.
    fn settled(self: Box<Self>);

    /// The message stays with the source, which has to deliver it again. An MQTT source does this
    /// on the next connection; the implementation decides when to reconnect for this.
    fn leave(self: Box<Self>);
}

/// Collects settled messages, and acknowledges them together when it is dropped.
#[derive(Debug, Default)]
pub struct AckRun {
    source: Option<Arc<dyn AcknowledgeMany>>,
    tickets: Vec<u64>,
}

// === impl Receipt ===

impl Receipt {
    /// For a message that needs no acknowledgement.
    pub const NONE: Self = Self(None);

    /// For a message whose acknowledgement has a state of its own.
    pub fn new(acknowledge: impl Acknowledge + 'static) -> Self {
        Self(Some(ReceiptKind::Own(Box::new(acknowledge))))
    }

    /// For a message that `source` knows by a number.
    pub fn ticket(source: Arc<dyn AcknowledgeMany>, ticket: u64) -> Self {
        Self(Some(ReceiptKind::Ticket(source, ticket)))
    }

    /// See [`Acknowledge::settled`].
    pub fn settled(mut self) {
        match self.0.take() {
            Some(ReceiptKind::Ticket(source, ticket)) => source.settled(&[ticket]),
            Some(ReceiptKind::Own(own)) => own.settled(),
            None => {}
        }
    }

    /// See [`Acknowledge::leave`].
    pub fn leave(mut self) {
        // A ticket needs no call here: `Drop` leaves its message with the source.
        if let Some(ReceiptKind::Own(own)) = self.0.take_if(|it| matches!(it, ReceiptKind::Own(_)))
        {
            own.leave();
        }
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        if let Some(ReceiptKind::Ticket(source, ticket)) = &self.0 {
            source.leave(*ticket);
        }
    }
}

// === impl AckRun ===

impl AckRun {
    /// Adds a message that is settled.
    pub fn push(&mut self, mut receipt: Receipt) {
        match receipt.0.take() {
            Some(ReceiptKind::Ticket(source, ticket)) => {
                if !(self.source.as_ref()).is_some_and(|known| Arc::ptr_eq(known, &source)) {
                    self.flush();
                    self.source = Some(source);
                }
                self.tickets.push(ticket);
            }
            Some(ReceiptKind::Own(own)) => own.settled(),
            None => {}
        }
    }

    fn flush(&mut self) {
        if let Some(source) = self.source.take() {
            source.settled(&self.tickets);
            self.tickets.clear();
        }
    }
}

impl Drop for AckRun {
    fn drop(&mut self) {
        self.flush();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[derive(Debug, Default)]
    struct CallLog(Mutex<Vec<String>>);

    impl AcknowledgeMany for CallLog {
        fn settled(&self, tickets: &[u64]) {
            self.0.lock().unwrap().push(format!("settled {tickets:?}"));
        }

        fn leave(&self, ticket: u64) {
            self.0.lock().unwrap().push(format!("left {ticket}"));
        }
    }

    #[test]
    fn a_run_is_one_call_and_each_ticket_goes_to_its_own_source() {
        let [one, other] = [(); 2].map(|()| Arc::<CallLog>::default());
        let mut run = AckRun::default();
        for (source, ticket) in [(&one, 1), (&one, 3), (&other, 1)] {
            run.push(Receipt::ticket(source.clone(), ticket));
        }
        drop(run);
        assert_eq!(*one.0.lock().unwrap(), ["settled [1, 3]"]);
        assert_eq!(*other.0.lock().unwrap(), ["settled [1]"]);
    }

    #[test]
    fn i07_a_receipt_ends_once_and_a_dropped_one_leaves_its_message() {
        let source = Arc::<CallLog>::default();
        let [settled, left, dropped] = [1, 2, 3].map(|it| Receipt::ticket(source.clone(), it));
        settled.settled();
        left.leave();
        drop(dropped);
        let calls = source.0.lock().unwrap();
        assert_eq!(*calls, ["settled [1]", "left 2", "left 3"]);
    }
}
