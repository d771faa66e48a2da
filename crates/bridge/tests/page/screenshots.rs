//! Takes pictures of the views for the book: `cargo xtask screenshots`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bridge_testkit::browser::Scheme;
use bridge_testkit::{RawClient, RawProperty, RawPublish};
use tokio::time::sleep;

use crate::desk::Desk;
use crate::stage::Stage;

/// The topics that the cloud accepts at the end. It still refuses those of the kiln.
const MENDED: &str = "topic read #\n\
    topic write plants/7/sensors/line-1/#\n\
    topic write plants/7/sensors/boiler-3/#\n";

const LIGHT: (Scheme, &str) = (Scheme::Light, "light");
const DARK: (Scheme, &str) = (Scheme::Dark, "dark");

/// The window of a phone.
const PHONE: (u32, u32) = (390, 844);

async fn picture(desk: &Desk, name: &str, schemes: &[(Scheme, &str)]) {
    picture_of(desk, name, schemes, (1280, 800)).await;
}

async fn picture_of(
    desk: &Desk,
    name: &str,
    schemes: &[(Scheme, &str)],
    (width, height): (u32, u32),
) {
    for (scheme, ending) in schemes {
        desk.browser.look(*scheme, width, height).await;
        let png = STANDARD.decode(desk.browser.screenshot().await).unwrap();
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src/images");
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join(format!("page-{name}-{ending}.png")), png).unwrap();
    }
}

fn reading(sensor: &str, value: u32) -> RawPublish {
    let payload = format!(
        r#"{{"sensor":"{sensor}","value":{value}.50,"unit":"°C","quality":"good","limits":{{"low":20,"high":400}},"tags":["kiln-hall","shift-2"]}}"#
    );
    RawPublish::new(format!("sensors/{sensor}"), payload)
        .with(RawProperty::ContentType("application/json".to_owned()))
        .with(RawProperty::user(
            "trace",
            "4bf92f3577b34da6a3ce929d0e0e4736",
        ))
}

/// Publishes the messages of line 1 until it is aborted.
async fn traffic(port: u16) {
    let mut client = RawClient::connect(port, "line-1").await.unwrap();
    for n in 0_u32.. {
        let message = RawPublish::new(format!("sensors/line-1/axis-{}", n % 3), n.to_string());
        client.publish(message.qos(1)).await.unwrap();
        let wave = 12 + 6 * (n / 50 % 3) + n % 5;
        sleep(Duration::from_millis(wave.into())).await;
    }
}

#[tokio::test]
#[ignore = "writes the pictures of the book: cargo xtask screenshots"]
async fn screenshots() {
    let mut stage = Stage::start().await;
    let fed = tokio::spawn(traffic(stage.plant.port()));
    let denied = [
        reading("boiler-3/pressure", 7),
        reading("kiln/zone-1", 812),
        reading("kiln/zone-2", 806),
        RawPublish::new("sensors/<img src=x onerror=alert(1)>", "x".repeat(700)),
        reading("boiler-3/temperature", 411),
        reading("boiler-3/temperature", 412),
    ];
    stage.publish(denied).await;
    stage.dead_letters(6).await;
    let desk = Desk::logged_in(&stage).await;
    let browser = &desk.browser;
    // Redrive one dead letter. It is refused again, and is now deferred.
    desk.go("#/dead-letters?search=sensors/kiln/zone-1").await;
    browser.sees("1 dead letter found").await;
    desk.click("button", "Redrive all 1").await;
    desk.click("button", "Redrive").await;
    browser.sees("1 deferred").await;
    desk.click("button", "Close").await;
    stage.historian.stop().await;
    desk.go("#/").await;
    browser.sees("link down").await;
    // The curves begin with the bridge, and have a point every 30 seconds.
    sleep(Duration::from_secs(180)).await;
    picture(&desk, "overview", &[LIGHT, DARK]).await;
    picture_of(&desk, "phone", &[LIGHT], PHONE).await;

    desk.go("#/messages?search=kiln").await;
    browser.sees("5 messages").await;
    picture(&desk, "messages", &[LIGHT]).await;
    picture_of(&desk, "phone", &[DARK], PHONE).await;

    desk.go("#/dead-letters").await;
    browser.sees("5 dead letters").await;
    for row in 1..=2 {
        let path = format!("//tbody/tr[{row}]//input");
        browser.find(&path).await.click().await;
    }
    picture(&desk, "dead-letters", &[LIGHT]).await;
    browser.find("//tbody/tr[1]//a").await.click().await;
    browser.sees("\"value\": 412.50").await;
    picture(&desk, "dead-letter", &[LIGHT, DARK]).await;

    stage.cloud.reload(MENDED).await;
    desk.click("a", "← Dead letters").await;
    browser.sees("5 dead letters").await;
    desk.click("button", "Redrive all 5").await;
    desk.click("button", "Redrive").await;
    browser.sees("3 delivered").await;
    picture(&desk, "redriven", &[LIGHT]).await;
    fed.abort();
    assert!(fed.await.unwrap_err().is_cancelled());
}
