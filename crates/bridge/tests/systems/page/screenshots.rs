//! Takes pictures of the views for the book: `cargo xtask screenshots`.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::time::Duration;

use bridge_testkit::browser::Scheme;
use bridge_testkit::{RawClient, RawProperty, RawPublish};
use data_encoding::BASE64;
use tokio::time::sleep;

use crate::page::driver::PageDriver;
use crate::page::fixture::{FixtureOptions, PageFixture};

/// The topics that the cloud accepts at the end. It still refuses those of the kiln.
const MENDED: &str = "topic read #\n\
    topic write plants/7/sensors/line-1/#\n\
    topic write plants/7/sensors/boiler-3/#\n";

const LIGHT: (Scheme, &str) = (Scheme::Light, "light");
const DARK: (Scheme, &str) = (Scheme::Dark, "dark");

/// The window of a phone.
const PHONE: (u32, u32) = (390, 844);

async fn picture(page: &PageDriver, name: &str, schemes: &[(Scheme, &str)]) {
    picture_of(page, name, schemes, (1280, 800)).await;
}

async fn picture_of(
    page: &PageDriver,
    name: &str,
    schemes: &[(Scheme, &str)],
    (width, height): (u32, u32),
) {
    for (scheme, ending) in schemes {
        page.browser.look(*scheme, width, height).await;
        let png = BASE64
            .decode(page.browser.screenshot().await.as_bytes())
            .unwrap();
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

const MACHINES: [&str; 4] = ["press", "oven", "robot", "packer"];

/// 38 routes, which make 40 with those of the fixture. The ovens send to the historian.
fn more_routes() -> String {
    let mut routes = String::new();
    for n in 0..38 {
        let name = format!("{}-{}", MACHINES[n % 4], n / 4 + 1);
        let to = if n % 4 == 1 { "historian" } else { "cloud" };
        let from = format!("from: {{ session: plant, topics: [\"{name}/#\"] }}");
        let binding = format!("session: {to}, topic: \"plants/7/sensors/line-1/{{topic}}\"");
        writeln!(
            routes,
            "  {name}: {{ {from}, bindings: {{ {to}: {{ {binding} }} }} }}"
        )
        .unwrap();
    }
    routes
}

/// Publishes the messages of line 1 and of the machines until it is aborted.
async fn traffic(port: u16) {
    let mut client = RawClient::connect(port, "line-1").await.unwrap();
    for n in 0..u32::MAX {
        let message = RawPublish::new(format!("sensors/line-1/axis-{}", n % 3), n.to_string());
        client.publish(message.qos(1)).await.unwrap();
        let machine = n as usize * 7 % 38;
        let topic = format!("{}-{}/power", MACHINES[machine % 4], machine / 4 + 1);
        let message = RawPublish::new(topic, format!(r#"{{"kw":{}.5}}"#, 20 + n % 17));
        client.publish(message.qos(1)).await.unwrap();
        let wave = 20 + 6 * (n / 900 % 3) + n % 5;
        sleep(Duration::from_millis(wave.into())).await;
    }
}

#[tokio::test]
#[ignore = "a tool: `cargo xtask screenshots` writes the pictures of the book with it"]
async fn screenshots() {
    let mut fixture = PageFixture::with(FixtureOptions {
        routes: &(more_routes() + "archive: { keep: 24h }\n"),
        reconnect: "{ min: 1s, max: 60s }",
        ..FixtureOptions::default()
    })
    .await;
    let fed = tokio::spawn(traffic(fixture.plant.port()));
    let denied = [
        reading("boiler-3/pressure", 7),
        reading("kiln/zone-1", 812),
        reading("kiln/zone-2", 806),
        RawPublish::new("sensors/<img src=x onerror=alert(1)>", "x".repeat(700)),
        reading("boiler-3/temperature", 411),
        reading("boiler-3/temperature", 412),
    ];
    fixture.publish(denied).await;
    fixture.dead_letters(6).await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    // Redrive one dead letter. It is refused again, and is now deferred.
    page.go("#/dead-letters?search=sensors/kiln/zone-1").await;
    browser.sees("1 dead letter found").await;
    page.click("button", "Send all 1 again").await;
    page.click("button", "Redrive").await;
    browser.sees("1 deferred").await;
    page.click("button", "Close").await;
    // The curves begin with the bridge, and have a point every 30 seconds.
    sleep(Duration::from_secs(90)).await;
    fixture.historian.stop().await;
    sleep(Duration::from_secs(95)).await;
    page.go("#/").await;
    browser.sees("Curves:").await;
    picture_of(&page, "overview", &[LIGHT], (1280, 1004)).await;
    picture_of(&page, "phone", &[LIGHT, DARK], PHONE).await;
    browser.look(Scheme::Light, 1280, 480).await;
    let incident = "document.querySelector('.incidents li')";
    let scroll =
        format!("({incident}?.scrollIntoView({{ block: 'center' }}), {incident} !== null)");
    browser.until(&scroll).await;
    picture_of(&page, "timeline", &[LIGHT], (1280, 480)).await;

    page.go("#/tail?route=telemetry").await;
    browser.sees("Listening").await;
    page.click("label", "Show payloads").await;
    browser
        .until("document.querySelectorAll('.topic code').length > 12")
        .await;
    picture_of(&page, "tail", &[LIGHT], (1280, 620)).await;

    page.go("#/messages?search=kiln/zone").await;
    browser.sees("Resend all that match").await;
    picture(&page, "messages", &[LIGHT]).await;

    page.go("#/dead-letters").await;
    browser.sees("5 dead letters").await;
    for row in 1..=2 {
        let path = format!("//tbody/tr[{row}]//input");
        browser.find(&path).await.click().await;
    }
    picture(&page, "dead-letters", &[LIGHT]).await;
    browser.find("//tbody/tr[1]//a").await.click().await;
    browser.sees("\"value\": 412.50").await;
    picture(&page, "dead-letter", &[LIGHT]).await;

    fixture.cloud.reload(MENDED).await;
    page.click("a", "← Dead letters").await;
    browser.sees("5 dead letters").await;
    page.click("button", "Send all 5 again").await;
    page.click("button", "Redrive").await;
    browser.sees("3 delivered").await;
    picture(&page, "redriven", &[LIGHT]).await;
    fed.abort();
    assert!(fed.await.unwrap_err().is_cancelled());
}
