//! The relay's bookkeeping on single packets, and the relay between two brokers.

use bridge_testkit::{Mosquitto, RawPublish};

use super::super::generator::Generator;
use super::super::load::Load;
use super::*;

/// A PUBLISH as the relay gets it: the first byte, and the bytes after the length.
fn publish(id: u16) -> (u8, Vec<u8>) {
    let packet = RawPublish::new("a/b", "payload").id(id);
    let mut bytes = Vec::new();
    packet.put(&mut bytes);
    (bytes[0], bytes.split_off(2))
}

#[test]
fn a_message_gets_an_identifier_of_the_relay_and_its_answer_the_old_one() {
    let mut open = Open::new(2);
    open.sent = u16::MAX - 1;
    open.acknowledged = u16::MAX - 1;
    for (at_source, at_destination) in [(500, u16::MAX), (7, 1)] {
        let (mut kind, mut body) = publish(at_source);
        kind |= 0x08;
        assert!(open.publish(&mut kind, &mut body).unwrap());
        assert_eq!((kind, body), publish(at_destination));
    }
    let (mut kind, mut body) = publish(8);
    assert!(!open.publish(&mut kind, &mut body).unwrap(), "it is full");
    for (at_source, at_destination) in [(500, u16::MAX), (7, 1)] {
        let mut body = at_destination.to_be_bytes();
        assert!(open.answer(0x40, &mut body).unwrap());
        assert_eq!(u16::from_be_bytes(body), at_source);
    }
    assert!(open.publish(&mut kind, &mut body).unwrap());
}

#[test]
fn an_answer_that_is_not_to_the_oldest_message_ends_the_relay() {
    let mut open = Open::new(2);
    for id in [1, 2] {
        let (mut kind, mut body) = publish(id);
        open.publish(&mut kind, &mut body).unwrap();
    }
    for (kind, body) in [
        (0x40, &mut [0, 2][..]),
        (0x50, &mut [0, 1]),
        (0x40, &mut [0, 1, 0x87]),
        (0x40, &mut [0]),
    ] {
        open.answer(kind, body).unwrap_err();
    }
    open.answer(0x40, &mut [0, 1, 0x10]).unwrap();
}

#[tokio::test]
#[ignore = "long suite: it needs Mosquitto"]
async fn the_relay_carries_between_two_brokers_until_one_ends() {
    let load = Load {
        messages: 3_000,
        payload: 64,
        window: 50,
        ..Load::DEFAULT
    };
    let source = Mosquitto::start().await;
    let destination = Mosquitto::start().await;
    let args = RelayArgs {
        source: source.port(),
        destination: destination.port(),
        window: load.window,
    };
    let relay = tokio::task::spawn_blocking(move || run(&args));
    let mut generator = Generator::connect(&source, &destination, load)
        .await
        .unwrap();
    generator.carry(load.messages).unwrap();
    drop(destination);
    let error = relay.await.unwrap().unwrap_err();
    assert!(format!("{error:#}").contains("destination"), "{error:#}");
}
