//! One broker of [Apache Kafka](ApacheKafka), for the conformance suite.

use std::ops::Range;

use super::{
    ApacheKafka, EndlessAnswer, ServerMessage, SystemUnderTest, SystemWithAnswers, SystemWithLogin,
};
use crate::{Proxy, RawPublish};

/// The limit of the topic `numbers` for a batch. It is below that of librdkafka, so the broker has to refuse.
const MAX_BYTES: usize = 500_000;

/// A running broker behind a proxy. It has the topic `numbers`, and creates no topic by itself.
#[derive(Debug)]
pub struct KafkaServer {
    /// The cluster with this one broker.
    pub cluster: ApacheKafka,
    proxy: Proxy,
}

impl SystemWithLogin for KafkaServer {
    const LOGIN_REFUSAL: &str = "SASL";

    fn rotating_login(&self, file: &str) -> String {
        let url = self.cluster.login_url();
        format!("url: '{url}', username: rotating, password_file: '{file}'")
    }

    async fn set_password(&mut self, password: &str) {
        self.cluster.set_password(password).await;
    }
}

impl SystemWithAnswers for KafkaServer {
    const URL: &str = "kafka://127.0.0.1:PORT";
    const ENDLESS_ANSWERS: &[EndlessAnswer] = &[EndlessAnswer::after(b"\x05\xf5\xe0\0\0\0\0\x01")];
}

impl SystemUnderTest for KafkaServer {
    const BINDING: &str = "topic: '{topic}'";
    const WHEN_FULL: &[&str] = &["blocked"];
    /// Offsets are committed every 200 ms, and the messages of a test need less time.
    const UNACKNOWLEDGED: u64 = 200;
    const REFUSAL: (&str, &str) = ("too_large", "MessageSizeTooLarge");

    async fn start() -> Self {
        let (cluster, proxy) = ApacheKafka::behind_proxy().await;
        let create = format!("create numbers 1 max.message.bytes={MAX_BYTES}");
        cluster.client(&create, "").await;
        Self { cluster, proxy }
    }

    fn destination(&self) -> (String, &Proxy) {
        (
            format!("kafka://127.0.0.1:{}", self.proxy.port()),
            &self.proxy,
        )
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("numbers", vec![b'1'; MAX_BYTES + 1])
    }

    async fn kill(&mut self) {
        self.cluster.kill(0).await;
    }

    async fn restart(&mut self) {
        self.cluster.restart(0).await;
    }

    /// The topic has too few replicas.
    async fn set_full(&self, full: bool) {
        let action = format!("set-full numbers {full}");
        self.cluster.client(&action, "").await;
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        if !missing {
            self.cluster.client(&format!("create {topic} 1"), "").await;
        }
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        self.cluster.arrivals_at(topic).await
    }

    async fn feed(&mut self, numbers: Range<u64>) {
        let lines: String = numbers.map(|number| number.to_string() + "\n").collect();
        self.cluster.client("write numbers", &lines).await;
    }
}
