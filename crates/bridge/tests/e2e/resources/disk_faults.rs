//! A full volume, and a damaged journal.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;

use bridge_testkit::{BindingLedger, Installation, Mosquitto, RawPublish};

use crate::fixture::{DENYING, Fixture, TIMEOUT, acknowledgements, eventually};

/// Fills the volume of the data folder with a file, and returns its path.
fn fill_the_volume(installation: &Installation) -> PathBuf {
    let filler = installation.data_dir().join("filler");
    let mut file = File::create(&filler).unwrap();
    while file.write_all(&[0; 16_384]).is_ok() {}
    filler
}

#[tokio::test]
async fn i14_a_full_volume_makes_the_source_wait_and_loses_nothing() {
    let (source, mut destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    destination.stop().await;
    let builder = Fixture::builder(|config| config).on_volume(64);
    let mut env = builder.between(source, destination).await;
    let filler = fill_the_volume(&env.installation);

    // It is too large for the space that the journal has allocated in advance.
    env.publish([RawPublish::new("a", vec![0; 3 << 20])]).await;
    env.until_logged("disk_full", 1).await;
    assert_eq!(acknowledgements(&env.source, "bridge-plant"), 0);

    fs::remove_file(filler).unwrap();
    eventually("it is acknowledged", || {
        acknowledgements(&env.source, "bridge-plant") == 1
    })
    .await;
    env.destination.restart().await;
    assert_eq!(env.drained(1).await.delivered, 1);
}

#[tokio::test]
async fn i20_a_refused_message_stays_with_its_source_while_the_volume_is_full() {
    let (source, destination) = tokio::join!(
        Mosquitto::start(),
        Mosquitto::builder().acl(DENYING).start()
    );

    let builder = Fixture::builder(|config| config).on_volume(64);
    let env = builder.between(source, destination).await;
    env.until_live("all/out", 1).await;
    let filler = fill_the_volume(&env.installation);
    // It is too large for the space that the journal has allocated in advance.
    env.publish([RawPublish::new("denied/1", vec![0; 3 << 20])])
        .await;
    eventually("the message is refused and cannot be stored", || {
        env.destination.log().contains("Denied PUBLISH") && env.stderr().contains("disk_full")
    })
    .await;
    assert_eq!(acknowledgements(&env.source, "bridge-plant"), 0);
    fs::remove_file(filler).unwrap();
    eventually("it is acknowledged", || {
        acknowledgements(&env.source, "bridge-plant") == 1
    })
    .await;
    let has_its_place = |ledger: &BindingLedger| ledger.dead_letters + ledger.deferred == 1;
    env.until("it is stored once", has_its_place).await;
}

#[tokio::test]
async fn i14_a_damaged_record_is_reported_and_costs_no_other_message() {
    let mut env = Fixture::start(|config| config).await;
    env.destination.stop().await;
    let sent = ["the first", "the second", "the third"];
    env.publish(sent.map(|text| RawPublish::new("a", text)))
        .await;
    env.queued(3).await;
    env.bridge.stop().await;

    let files = fs::read_dir(env.installation.data_dir().join("journal")).unwrap();
    let segment = files.map(|file| file.unwrap().path()).min().unwrap();
    let mut bytes = fs::read(&segment).unwrap();
    let place = bytes.windows(10).position(|text| text == b"the second");
    bytes[place.unwrap()] ^= 1;
    fs::write(segment, bytes).unwrap();

    env.destination.restart().await;
    let mut subscriber = env.subscriber().await;
    env.bridge.relaunch();
    for text in [sent[0], sent[2]] {
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), text);
    }
    env.until_logged("the journal was damaged", 1).await;
}
