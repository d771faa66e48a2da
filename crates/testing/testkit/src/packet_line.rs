//! A slow line that carries IP packets, as a mobile modem does.
//!
//! A [`Proxy`](crate::Proxy) acknowledges bytes by itself, so it hides what TCP does on a bad line.
//! Here the kernel runs TCP at both ends, and this process only delays and drops packets.
//!
//! ```text
//! client ── from 127.0.0.1 to 10.9.0.N ──► TUN ──► delay, drop ──► swap the two addresses ─┐
//! server ◄─ from 10.9.0.N to 127.0.0.1 ─── TUN ◄───────────────────────────────────────────┘
//! ```
//!
//! So each server on 127.0.0.1 can be reached through the line. The swap changes no checksum.

use std::collections::{HashSet, VecDeque};
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::Ipv4Addr;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use std::{env, io};

use parking_lot::Mutex;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

use crate::{SeededRng, require_program};

/// Set in a process that has a network namespace of its own.
const OWN_NETWORK: &str = "BRIDGE_TEST_OWN_NETWORK";
/// Turns the standard input into the TUN device `argv[1]` (`TUNSETIFF`, without packet information).
/// In Rust, this call would need unsafe code.
const ATTACH: &str = "import fcntl, struct, sys; fcntl.ioctl(0, 0x400454ca, struct.pack('16sH22x', sys.argv[1].encode(), 0x1001))";
/// The flags of the segment with which a server accepts a connection.
const SYN_ACK: u8 = 0x12;

/// The properties of a line. Both directions are alike.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LineSettings {
    /// The rate, including the headers of IP and TCP.
    pub bits_per_second: u32,
    /// The round trip of a packet that does not wait.
    pub round_trip: Duration,
    /// How many bytes may wait in the modem. Further packets are dropped.
    pub buffer: u32,
    /// How many of 100 packets are lost by chance.
    pub loss_percent: u32,
}

/// What a line has carried.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LineCounts {
    /// The bytes of all packets that have arrived, in both directions.
    pub bytes: u64,
    /// The TCP connections that the server has answered, also those that the client has given up by then.
    pub connections: u64,
}

/// A line to one server. It is removed on drop.
#[derive(Debug)]
pub struct PacketLine {
    address: Ipv4Addr,
    model: Arc<Mutex<LineModel>>,
    relay: JoinHandle<()>,
}

/// Decides when each packet arrives. It does no I/O.
#[derive(Debug)]
struct LineModel {
    settings: LineSettings,
    server_port: u16,
    chance: SeededRng,
    is_down: bool,
    /// Towards the server, and from it.
    directions: [LineDirection; 2],
    bytes: u64,
    /// The port of the client and the first sequence number of the server, for each connection.
    connections: HashSet<Vec<u8>>,
}

#[derive(Debug, Default)]
struct LineDirection {
    /// When the modem has sent all packets that wait in it.
    free_at: Option<Instant>,
    /// Each with the time of its arrival.
    packets: VecDeque<(Instant, Vec<u8>)>,
}

/// Starts this program again, with the same arguments, in a network namespace of its own. Returns
/// only there. Call this first, because a [`PacketLine`] changes the routes of its network.
///
/// # Panics
/// If this machine allows no such namespace.
pub fn enter_own_network() {
    if env::var_os(OWN_NETWORK).is_some() {
        return ip("link set lo up");
    }
    let mut unshare = Command::new("unshare");
    if !rustix::process::geteuid().is_root() {
        unshare.args(["--user", "--map-root-user"]);
    }
    unshare.arg("--net").arg(env::current_exe().unwrap());
    let error = unshare
        .args(env::args_os().skip(1))
        .env(OWN_NETWORK, "1")
        .exec();
    panic!("cannot run unshare: {error}");
}

impl LineSettings {
    /// How long the line needs for this many bytes.
    pub fn time_for(&self, bytes: u64) -> Duration {
        Duration::from_micros(bytes * 8_000_000 / u64::from(self.bits_per_second))
    }
}

impl PacketLine {
    /// Makes a line to the server at `server_port`. `seed` decides which packets are lost.
    ///
    /// # Panics
    /// Without [`enter_own_network`], or if this machine has no TUN devices.
    pub fn start(server_port: u16, settings: LineSettings, seed: u64) -> Self {
        static LINES: AtomicU32 = AtomicU32::new(1);
        assert!(
            env::var_os(OWN_NETWORK).is_some(),
            "call `enter_own_network` first"
        );
        let number = LINES.fetch_add(1, Ordering::Relaxed);
        let (name, address) = (
            format!("line{number}"),
            Ipv4Addr::from(0x0A09_0000 + number),
        );
        let device = File::options().read(true).write(true).open("/dev/net/tun");
        let device = device.expect("this machine has TUN devices");
        let mut attach = Command::new(require_program("python3"));
        attach
            .args(["-c", ATTACH, &name])
            .stdin(device.try_clone().unwrap());
        succeeds(&mut attach);
        rustix::io::ioctl_fionbio(&device, true).unwrap();
        fs::write(
            format!("/proc/sys/net/ipv4/conf/{name}/route_localnet"),
            "1",
        )
        .unwrap();
        ip(&format!("link set {name} txqueuelen 10000 up"));
        // CUBIC is the default of Linux, but perhaps not that of this machine.
        ip(&format!(
            "route add {address} dev {name} src 127.0.0.1 congctl cubic"
        ));
        let model = Arc::new(Mutex::new(LineModel::new(server_port, settings, seed)));
        #[expect(
            deprecated,
            reason = "the successor is unsafe, and a `File` keeps its descriptor"
        )]
        let device = AsyncFd::new(device).unwrap();
        Self {
            address,
            relay: tokio::spawn(relay(device, model.clone())),
            model,
        }
    }

    /// The address at which a client reaches the server through this line.
    pub const fn address(&self) -> Ipv4Addr {
        self.address
    }

    /// While the line is down, it drops all packets, and tells nobody.
    pub fn set_down(&self, is_down: bool) {
        self.model.lock().is_down = is_down;
    }

    /// What the line has carried so far.
    pub fn counts(&self) -> LineCounts {
        let model = self.model.lock();
        LineCounts {
            bytes: model.bytes,
            connections: model.connections.len() as u64,
        }
    }
}

impl Drop for PacketLine {
    fn drop(&mut self) {
        self.relay.abort();
    }
}

impl LineModel {
    fn new(server_port: u16, settings: LineSettings, seed: u64) -> Self {
        Self {
            settings,
            server_port,
            chance: SeededRng::new(seed),
            is_down: false,
            directions: Default::default(),
            bytes: 0,
            connections: HashSet::new(),
        }
    }

    /// Gives a packet to its modem.
    fn send(&mut self, packet: &[u8], now: Instant) {
        let Some(segment) = tcp_segment(packet).filter(|_| !self.is_down) else {
            return;
        };
        let is_from_server = segment[..2] == self.server_port.to_be_bytes();
        let direction = &mut self.directions[usize::from(is_from_server)];
        let sent_at =
            direction.free_at.unwrap_or(now).max(now) + self.settings.time_for(packet.len() as u64);
        if sent_at - now > self.settings.time_for(self.settings.buffer.into()) {
            return;
        }
        // A packet that is lost in the air has used the line too.
        direction.free_at = Some(sent_at);
        if self.chance.below(100) >= self.settings.loss_percent.into() {
            let arrival = sent_at + self.settings.round_trip / 2;
            direction.packets.push_back((arrival, packet.to_vec()));
        }
    }

    fn next_arrival(&self) -> Option<Instant> {
        let fronts = self.directions.iter().filter_map(|it| it.packets.front());
        fronts.map(|(at, _)| *at).min()
    }

    /// The packets that have arrived by `now`, with their addresses swapped.
    fn arrived(&mut self, now: Instant) -> Vec<Vec<u8>> {
        let mut arrived = Vec::new();
        for direction in &mut self.directions {
            let count = direction.packets.partition_point(|(at, _)| *at <= now);
            arrived.extend(direction.packets.drain(..count).map(|(_, packet)| packet));
        }
        arrived.retain(|_| !self.is_down);
        for packet in &mut arrived {
            self.bytes += packet.len() as u64;
            if let Some(segment) = tcp_segment(packet).filter(|it| it[13] & SYN_ACK == SYN_ACK) {
                self.connections.insert(segment[2..8].to_vec());
            }
            packet[12..20].rotate_left(4);
        }
        arrived
    }
}

async fn relay(device: AsyncFd<File>, model: Arc<Mutex<LineModel>>) {
    let mut buffer = [0; 2_048];
    loop {
        for packet in model.lock().arrived(Instant::now()) {
            device
                .get_ref()
                .write_all(&packet)
                .expect("the device takes a packet");
        }
        let next = model.lock().next_arrival();
        let read = |mut device: &File| -> io::Result<usize> { device.read(&mut buffer) };
        let length = tokio::select! {
            length = device.async_io(Interest::READABLE, read) => length.expect("the device can be read"),
            () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => continue,
        };
        model.lock().send(&buffer[..length], Instant::now());
    }
}

/// The TCP segment in a packet of IPv4, with at least its header (RFC 791, RFC 9293).
fn tcp_segment(packet: &[u8]) -> Option<&[u8]> {
    let is_tcp = packet.first()? >> 4 == 4 && *packet.get(9)? == 6;
    let segment = packet.get(usize::from(packet[0] & 0x0F) * 4..)?;
    (is_tcp && segment.len() >= 20).then_some(segment)
}

fn ip(arguments: &str) {
    succeeds(Command::new(require_program("ip")).args(arguments.split(' ')));
}

fn succeeds(command: &mut Command) {
    let output = command
        .stderr(Stdio::piped())
        .output()
        .expect("the program starts");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {error}");
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A line that needs one second for each packet of [`packet`], and has room for three.
    fn line(loss_percent: u32) -> LineModel {
        let settings = LineSettings {
            bits_per_second: 8_000,
            round_trip: Duration::from_secs(20),
            buffer: 3_000,
            loss_percent,
        };
        LineModel::new(1883, settings, 1)
    }

    fn packet(from_port: u16) -> Vec<u8> {
        let mut packet = vec![0; 1_000];
        (packet[0], packet[9]) = (0x45, 6);
        packet[20..22].copy_from_slice(&from_port.to_be_bytes());
        packet
    }

    #[test]
    fn each_direction_has_its_rate_and_drops_what_its_buffer_cannot_hold() {
        let (mut line, start) = (line(0), Instant::now());
        for port in [1883, 5000, 5000, 5000, 5000] {
            line.send(&packet(port), start);
        }
        let arrived =
            [10, 11, 12, 13, 60].map(|it| line.arrived(start + Duration::from_secs(it)).len());
        assert_eq!((arrived, line.bytes), ([0, 2, 1, 1, 0], 4_000));
    }

    #[test]
    fn a_gap_drops_the_packets_that_are_on_their_way() {
        let (mut line, start) = (line(0), Instant::now());
        line.send(&packet(5000), start);
        line.is_down = true;
        assert!(line.arrived(start + Duration::from_secs(11)).is_empty());
        assert_eq!(line.next_arrival(), None);
    }

    #[test]
    fn the_line_loses_its_share_of_the_packets() {
        let (mut line, start) = (line(10), Instant::now());
        for second in 0..10_000 {
            line.send(&packet(5000), start + Duration::from_secs(second));
        }
        let arrived = line.arrived(start + Duration::from_secs(20_000)).len();
        assert!((8_900..9_100).contains(&arrived), "{arrived}");
    }
}
