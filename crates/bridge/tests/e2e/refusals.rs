//! Messages that a destination refuses.

mod acl;
mod deferral;
mod head_of_line;
mod poison_messages;
mod reporting;
mod verdicts;
