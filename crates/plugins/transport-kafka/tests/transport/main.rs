//! Kafka. The gate uses the mock cluster of librdkafka, and the long suite Apache Kafka.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "a failed unwrap or index fails the test"
)]

mod apache_kafka;
mod cluster;
mod kafka;
mod mock;
