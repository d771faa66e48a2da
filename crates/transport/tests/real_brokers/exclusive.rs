//! An exclusive session resets its socket, so that the operating system sends nothing later (I18).

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::Sink;
use bridge_testkit::ScriptedPermit;
use bridge_transport::{MqttWriter, WriterIdentity};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::common::{config, up, within};
use crate::world::clock;

/// How long the session may still write after the end of its permission.
const GRACE: Duration = Duration::from_secs(3_600);

/// A permitted writer, and a broker that has read its CONNECT and does not close the connection.
async fn one_peer() -> (Arc<ScriptedPermit>, MqttWriter, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let permit = Arc::<ScriptedPermit>::default();
    permit.grant(1, GRACE, GRACE);
    let writer = MqttWriter::start_with_permit(
        config(listener.local_addr().unwrap().port(), "w"),
        WriterIdentity::ClientId,
        clock(),
        permit.clone(),
    );
    let (mut peer, _) = within("it connects", listener.accept()).await.unwrap();
    let mut connect = vec![0; 1024];
    let length = within("CONNECT comes", peer.read(&mut connect)).await;
    connect.truncate(length.unwrap());
    assert_eq!(connect.first(), Some(&0x10));
    (permit, writer, peer)
}

/// The unsent data in the buffer of the operating system is dropped. Otherwise a CONNECT could
/// arrive after that of the next holder.
#[tokio::test]
async fn i18_an_attempt_that_is_given_up_is_cut() {
    for stop in [false, true] {
        let (permit, writer, mut peer) = one_peer().await;
        if stop {
            within("it stops", writer.close()).await;
        } else {
            permit.grant(1, Duration::ZERO, GRACE);
        }
        let end = within("it is closed", peer.read(&mut [0; 1024])).await;
        assert_eq!(
            end.unwrap_err().kind(),
            ErrorKind::ConnectionReset,
            "{stop}"
        );
        writer.close().await;
    }
}

/// The DISCONNECT was sent, but the broker does not confirm that it has read it.
#[tokio::test]
async fn i18_a_disconnect_that_the_peer_ignores_ends_with_a_connection_reset() {
    for stop in [false, true] {
        let (permit, writer, mut peer) = one_peer().await;
        peer.write_all(&[0x20, 3, 0, 0, 0]).await.unwrap();
        up(&writer, 0).await;
        let closing = async {
            if stop {
                writer.close().await;
            } else {
                permit.grant(1, Duration::ZERO, GRACE);
            }
        };
        let reading = async {
            let mut read = Vec::new();
            let end = peer.read_to_end(&mut read).await;
            (read, end)
        };
        let ((), (read, end)) =
            within("it is closed", async { tokio::join!(closing, reading) }).await;
        assert_eq!(read.first(), Some(&0xE0), "a goodbye: {read:?}");
        assert_eq!(
            end.unwrap_err().kind(),
            ErrorKind::ConnectionReset,
            "{stop}"
        );
        writer.close().await;
    }
}
