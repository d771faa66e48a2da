//! Asks Linux what TCP has carried on a connection.
//!
//! The socket option `TCP_INFO` needs unsafe code. `sock_diag(7)` returns the same structure.

use std::os::fd::OwnedFd;

/// The counts of one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TcpCounts {
    /// How many segments with data have arrived, also out of order. The number wraps.
    data_segments: u32,
    /// How many written bytes the other end has acknowledged.
    acknowledged: u64,
    /// How many written bytes it has not acknowledged yet.
    unacknowledged: u32,
}

/// A sign that a connection works, although nothing could be read from it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TcpProgress {
    /// Segments have arrived behind one that was lost.
    Received,
    /// The other end has taken a part of a write.
    Sent,
}

impl TcpCounts {
    pub(crate) const fn progress_since(self, earlier: Self) -> Option<TcpProgress> {
        if self.data_segments != earlier.data_segments {
            Some(TcpProgress::Received)
        } else if self.acknowledged > earlier.acknowledged && self.unacknowledged > 0 {
            // A finished write proves nothing: the kernel of a halted broker still acknowledges a ping.
            Some(TcpProgress::Sent)
        } else {
            None
        }
    }
}

#[cfg(not(target_os = "linux"))]
impl TcpCounts {
    pub(super) const fn of(_: &OwnedFd) -> Option<Self> {
        None
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use std::net::{IpAddr, SocketAddr};

    use rustix::net::{
        AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, getpeername, getsockname,
        netlink, recv, send, socket_with,
    };

    use super::{OwnedFd, TcpCounts};

    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const NLM_F_REQUEST: u16 = 1;
    const IPPROTO_TCP: u8 = 6;
    /// The attribute with the `tcp_info`.
    const INET_DIAG_INFO: u16 = 2;
    /// The length of an `nlmsghdr` with an `inet_diag_req_v2`.
    const REQUEST_BYTES: u32 = 72;
    /// The offsets in an answer: of `idiag_wqueue`, and of the first attribute.
    const WRITE_QUEUE: usize = 76;
    const ATTRIBUTES: usize = 88;
    /// The offsets in a `tcp_info`: of `tcpi_bytes_acked`, and of `tcpi_data_segs_in` (since Linux 4.6).
    const BYTES_ACKED: usize = 120;
    const DATA_SEGMENTS_IN: usize = 152;

    impl TcpCounts {
        /// `None` if the kernel or a sandbox has no `sock_diag`, or if the connection has ended.
        pub(in crate::dial) fn of(socket: &OwnedFd) -> Option<Self> {
            let local = getsockname(socket).ok()?.try_into().ok()?;
            let peer = getpeername(socket).ok()??.try_into().ok()?;
            let (family, protocol) = (AddressFamily::NETLINK, Some(netlink::SOCK_DIAG));
            let kernel =
                socket_with(family, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol).ok()?;
            send(&kernel, &request(local, peer), SendFlags::DONTWAIT).ok()?;
            // The kernel has answered when `send` returns.
            let mut answer = [0; 1_024];
            let (length, _) = recv(&kernel, &mut answer, RecvFlags::DONTWAIT).ok()?;
            parse(answer.get(..length)?)
        }
    }

    fn request(local: SocketAddr, peer: SocketAddr) -> Vec<u8> {
        let (family, interface) = match peer {
            SocketAddr::V4(_) => (AddressFamily::INET, 0),
            SocketAddr::V6(peer) => (AddressFamily::INET6, peer.scope_id()),
        };
        let family = u8::try_from(family.as_raw()).unwrap_or_default();
        let address = |of: SocketAddr| match of.ip() {
            IpAddr::V4(ip) => (u128::from(ip.to_bits()) << 96).to_be_bytes(),
            IpAddr::V6(ip) => ip.octets(),
        };
        let (all_states, any_cookie) = ([0xFF; 4], [0xFF; 8]);
        let parts: [&[u8]; 12] = [
            &REQUEST_BYTES.to_ne_bytes(),
            &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
            &NLM_F_REQUEST.to_ne_bytes(),
            &[0; 8],
            &[family, IPPROTO_TCP, 1 << (INET_DIAG_INFO - 1), 0],
            &all_states,
            &local.port().to_be_bytes(),
            &peer.port().to_be_bytes(),
            &address(local),
            &address(peer),
            &interface.to_ne_bytes(),
            &any_cookie,
        ];
        parts.concat()
    }

    fn parse(answer: &[u8]) -> Option<TcpCounts> {
        if u16::from_ne_bytes(field(answer, 4)?) != SOCK_DIAG_BY_FAMILY {
            return None;
        }
        // Each attribute begins with its length and its type, and is padded to four bytes.
        let mut attributes = answer.get(ATTRIBUTES..)?;
        let length = |it: &[u8]| Some(usize::from(u16::from_ne_bytes(field(it, 0)?)).max(4));
        while u16::from_ne_bytes(field(attributes, 2)?) != INET_DIAG_INFO {
            attributes = attributes.get(length(attributes)?.next_multiple_of(4)..)?;
        }
        let info = attributes.get(4..length(attributes)?)?;
        Some(TcpCounts {
            data_segments: u32::from_ne_bytes(field(info, DATA_SEGMENTS_IN)?),
            acknowledged: u64::from_ne_bytes(field(info, BYTES_ACKED)?),
            unacknowledged: u32::from_ne_bytes(field(answer, WRITE_QUEUE)?),
        })
    }

    fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
        bytes.get(offset..)?.first_chunk().copied()
    }

    #[cfg(test)]
    mod tests {
        use std::io::{Read as _, Write as _};
        use std::net::{TcpListener, TcpStream};

        use super::*;
        use crate::dial::TcpProgress;

        #[test]
        fn i28_segments_and_parts_of_a_write_are_progress_but_an_acknowledged_ping_is_not() {
            let counts = |data_segments, acknowledged, unacknowledged| TcpCounts {
                data_segments,
                acknowledged,
                unacknowledged,
            };
            for (latest, expected) in [
                (counts(0, 100, 0), Some(TcpProgress::Received)),
                (counts(u32::MAX, 1_500, 50_000), Some(TcpProgress::Sent)),
                (counts(u32::MAX, 102, 0), None),
                (counts(u32::MAX, 100, 50_000), None),
            ] {
                assert_eq!(latest.progress_since(counts(u32::MAX, 100, 0)), expected);
            }
        }

        #[test]
        fn the_counts_follow_the_segments_and_the_bytes_of_a_connection() {
            // Not every machine has IPv6.
            let listeners = ["127.0.0.1:0", "[::1]:0"].map(TcpListener::bind);
            for listener in listeners.into_iter().flatten() {
                let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
                let (mut server, _) = listener.accept().unwrap();
                let socket = OwnedFd::from(client.try_clone().unwrap());
                let first = TcpCounts::of(&socket).unwrap();
                client.write_all(&[0; 500]).unwrap();
                server.read_exact(&mut [0; 500]).unwrap();
                server.write_all(b"answer").unwrap();
                client.read_exact(&mut [0; 6]).unwrap();
                let expected = TcpCounts {
                    data_segments: 1,
                    acknowledged: first.acknowledged + 500,
                    unacknowledged: 0,
                };
                assert_eq!(TcpCounts::of(&socket), Some(expected));

                client.set_nonblocking(true).unwrap();
                while client.write(&[0; 10_000]).is_ok() {}
                assert!(TcpCounts::of(&socket).unwrap().unacknowledged > 0);
            }
        }
    }
}
