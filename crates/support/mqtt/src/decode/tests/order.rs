//! Which packets a broker may send, and when.

use super::*;

fn first_of(protocol: Protocol, bytes: &[u8]) -> Result<Packet, ProtocolViolation> {
    let mut decoder = Decoder::new(protocol, None, KEEP);
    read(&mut decoder, bytes, 9).remove(0)
}

#[test]
fn nothing_but_a_disconnect_comes_before_the_connack() {
    for protocol in [Protocol::V5, Protocol::V311] {
        for first in [0x30, 0x40, 0x50, 0x62, 0x70, 0x90, 0xB0, 0xD0] {
            let packet = PacketType::of(first).name();
            let too_soon = ProtocolViolation::TooSoon { packet };
            assert_eq!(first_of(protocol, &[first, 0]), Err(too_soon));
            assert_eq!(too_soon.code().get(), 0x82);
        }
    }
    let bytes = [0xE0, 1, 0x8B, 0xD0, 0];
    let mut decoder = Decoder::new(Protocol::V5, None, KEEP);
    let read = read(&mut decoder, &bytes, 1);
    assert!(matches!(read[0], Ok(Packet::Disconnect(_))));
    assert_eq!(
        read[1],
        Err(ProtocolViolation::TooSoon { packet: "PINGRESP" })
    );
}

#[test]
fn a_client_only_packet_or_a_second_connack_ends_the_connection() {
    for first in [0x00, 0x10, 0x20, 0x82, 0xA2, 0xC0, 0xF0] {
        let packet = PacketType::of(first).name();
        let unexpected = ProtocolViolation::Unexpected { packet };
        for protocol in [Protocol::V5, Protocol::V311] {
            assert_eq!(packets(protocol, &[first, 0]), [Err(unexpected)]);
        }
        assert_eq!(unexpected.code().get(), 0x82);
    }
    let goodbye = ProtocolViolation::Unexpected {
        packet: "DISCONNECT",
    };
    assert_eq!(packets(Protocol::V311, &[0xE0, 0]), [Err(goodbye)]);
}
