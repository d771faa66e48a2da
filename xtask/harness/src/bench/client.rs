//! A minimal MQTT client on a plain socket, for the load generator and the relay.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use bridge_testkit::codec::RawFrame;
use bridge_testkit::{ProtocolLevel, RawConnect, RawPacket, RawSubscribe};
use rustix::event::PollFlags;

use super::load::FILTER;

/// How long a broker may take to answer CONNECT and SUBSCRIBE.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Connects to a port of 127.0.0.1.
pub(super) fn connect(port: u16, connect: RawConnect) -> Result<TcpStream> {
    let socket = TcpStream::connect(("127.0.0.1", port))?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(TIMEOUT))?;
    let protocol = connect.protocol;
    match ask(&socket, &RawPacket::Connect(connect), protocol)? {
        RawPacket::ConnAck(answer) if answer.code == 0 => Ok(socket),
        other => bail!("a broker does not accept a client: {other:?}"),
    }
}

/// Subscribes to all messages of the benchmark.
pub(super) fn subscribe(socket: &TcpStream, protocol: ProtocolLevel, qos: u8) -> Result<()> {
    let subscribe = RawPacket::Subscribe(RawSubscribe {
        id: 1,
        filters: vec![(FILTER.to_owned(), qos)],
        ..RawSubscribe::default()
    });
    match ask(socket, &subscribe, protocol)? {
        RawPacket::SubAck(answer) if answer.codes == [qos] => Ok(()),
        other => bail!("a broker does not grant a subscription: {other:?}"),
    }
}

/// Sends a packet and reads its answer. Does not read more than the answer.
fn ask(mut socket: &TcpStream, packet: &RawPacket, protocol: ProtocolLevel) -> Result<RawPacket> {
    socket.write_all(&packet.encode_as(protocol))?;
    let mut header = [0; 2];
    socket.read_exact(&mut header)?;
    let [first, length] = header;
    ensure!(length < 0x80, "the answer of a broker is too long");
    let mut body = vec![0; length.into()];
    socket.read_exact(&mut body)?;
    let body = body.into();
    Ok(RawPacket::decode_as(RawFrame { first, body }, protocol)?)
}

/// The flags for `poll`: whether to wait for bytes to read, and for room to write.
pub(super) fn interest(reading: bool, writing: bool) -> PollFlags {
    let mut flags = PollFlags::empty();
    flags.set(PollFlags::IN, reading);
    flags.set(PollFlags::OUT, writing);
    flags
}

/// Whether `poll` has found bytes to read. Returns an error if the connection has ended.
pub(super) fn readable(found: PollFlags) -> Result<bool> {
    let readable = found.contains(PollFlags::IN);
    if !readable && found.intersects(PollFlags::HUP | PollFlags::ERR) {
        bail!("the connection has ended");
    }
    Ok(readable)
}

/// Writes as much as the socket accepts without blocking. Returns the number of written bytes.
pub(super) fn write_some(mut to: impl std::io::Write, bytes: &[u8]) -> Result<usize> {
    let mut written = 0;
    while let Some(rest) = bytes.get(written..)
        && !rest.is_empty()
    {
        match to.write(rest) {
            Ok(count) => written += count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            Err(error) => return Err(error.into()),
        }
    }
    Ok(written)
}
