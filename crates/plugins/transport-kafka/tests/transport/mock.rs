//! The cluster that librdkafka has for its own tests, with a producer and a consumer for the test.

use std::ops::Range;

use bridge_testkit::systems::{ServerMessage, SystemUnderTest, TIMEOUT};
use bridge_testkit::{Proxy, RawPublish};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::message::{Header, Headers as _, OwnedHeaders, OwnedMessage};
use rdkafka::mocking::MockCluster;
use rdkafka::producer::{DefaultProducerContext, FutureProducer, FutureRecord};
use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr as Error};
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};

pub(crate) type Cluster = MockCluster<'static, DefaultProducerContext>;

/// Starts this many brokers. Returns the port of one of them too.
pub(crate) fn start(brokers: i32) -> (Cluster, u16) {
    // The transport does this before its first client. Here the cluster is the first user of OpenSSL,
    // which would then free its memory at the exit, under the threads of clients that still close.
    openssl_sys::init();
    let cluster = MockCluster::new(brokers).unwrap();
    let servers = cluster.bootstrap_servers();
    let port = servers.rsplit(':').next().unwrap().parse().unwrap();
    (cluster, port)
}

/// One broker. It names its own port to its clients, so only their first connection passes the proxy.
pub(crate) struct MockKafka {
    producer: FutureProducer,
    cluster: Cluster,
    pub(crate) port: u16,
    proxy: Proxy,
}

impl MockKafka {
    /// Starts the broker with these topics, each with its number of partitions.
    pub(crate) async fn with_topics(topics: &[(&str, i32)]) -> Self {
        let (cluster, port) = start(1);
        for (topic, partitions) in topics {
            cluster.create_topic(topic, *partitions, 1).unwrap();
        }
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", cluster.bootstrap_servers());
        Self {
            producer: config.set("linger.ms", "0").create().unwrap(),
            cluster,
            port,
            proxy: Proxy::start(port).await,
        }
    }

    /// The fields of a session with this broker.
    pub(crate) fn fields(&self) -> String {
        Self::session(&self.destination().0)
    }

    pub(crate) async fn write(&self, record: FutureRecord<'_, [u8], str>) {
        self.producer.send(record, TIMEOUT).await.unwrap();
    }

    /// All records of a topic, one partition after the other.
    pub(crate) fn records(&self, topic: &str) -> Vec<OwnedMessage> {
        let consumer: BaseConsumer = ClientConfig::new()
            .set("bootstrap.servers", self.cluster.bootstrap_servers())
            .set("group.id", "test")
            .set("enable.auto.commit", "false")
            .set("enable.partition.eof", "true")
            .set("fetch.wait.max.ms", "10")
            .create()
            .unwrap();
        let metadata = consumer.fetch_metadata(Some(topic), TIMEOUT).unwrap();
        let mut records = Vec::new();
        for partition in metadata.topics()[0].partitions() {
            let mut start = TopicPartitionList::new();
            (start.add_partition_offset(topic, partition.id(), Offset::Beginning)).unwrap();
            consumer.assign(&start).unwrap();
            loop {
                match consumer.poll(TIMEOUT).expect("a record or the end") {
                    Err(KafkaError::PartitionEOF(_)) => break,
                    record => records.push(record.unwrap().detach()),
                }
            }
        }
        records
    }
}

impl SystemUnderTest for MockKafka {
    const BINDING: &str = "topic: '{topic}'";
    const UNACKNOWLEDGED: u64 = 200;
    const REFUSAL: (&str, &str) = ("too_large", "MessageSizeTooLarge");

    async fn start() -> Self {
        Self::with_topics(&[("numbers", 1)]).await
    }

    fn destination(&self) -> (String, &Proxy) {
        (
            format!("kafka://127.0.0.1:{}", self.proxy.port()),
            &self.proxy,
        )
    }

    /// This cluster looks at no record, so the refusal has to come from librdkafka.
    fn bad_message() -> RawPublish {
        RawPublish::new("numbers", vec![b'1'; 2 << 20])
    }

    async fn kill(&mut self) {
        self.cluster.broker_down(1).unwrap();
    }

    async fn restart(&mut self) {
        self.cluster.broker_up(1).unwrap();
    }

    async fn set_full(&self, full: bool) {
        self.cluster.clear_request_errors(RDKafkaApiKey::Produce);
        if full {
            let errors = [Error::RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR; 1_000];
            self.cluster.request_errors(RDKafkaApiKey::Produce, &errors);
        }
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        let error = if missing {
            Error::RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART
        } else {
            Error::RD_KAFKA_RESP_ERR_NO_ERROR
        };
        self.cluster.topic_error(topic, error).unwrap();
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        let text = |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap()).into_owned();
        let arrival = |record: &OwnedMessage| {
            let headers = record.headers().unwrap().iter();
            let headers = headers.map(|header| (header.key.to_owned(), text(header.value)));
            ServerMessage {
                payload: text(record.payload()),
                headers: headers.collect(),
            }
        };
        self.records(topic).iter().map(arrival).collect()
    }

    async fn feed(&mut self, numbers: Range<u64>) {
        for number in numbers {
            let (key, value) = ("unit", Some("K"));
            let headers = OwnedHeaders::new().insert(Header { key, value });
            let payload = number.to_string();
            let record = FutureRecord::to("numbers")
                .key(&b"key"[..])
                .headers(headers);
            self.write(record.payload(&*payload)).await;
        }
    }
}
