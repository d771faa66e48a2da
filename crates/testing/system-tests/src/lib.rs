//! Tests of the executable between real servers, judged from outside: [`chaos`] causes faults, and
//! [`interop`] tries a broker. [`deployment`], [`recipe`] and [`transports`] have what several test
//! programs share.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::missing_panics_doc,
    reason = "test code should fail loudly"
)]

pub mod chaos;
pub mod deployment;
pub mod interop;
pub mod recipe;
pub mod transports;
