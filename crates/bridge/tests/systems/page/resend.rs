//! From the configuration of the README: find an order by its number, correct a step, and resend it.

use bridge_testkit::browser::ENTER;
use bridge_testkit::{Mosquitto, PortLease};

use crate::page::desk::Desk;
use crate::recipes::{CLOUD, PLANT, Recipe, block, command, next, publish, subscriber};

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for the night call and for markup"]
async fn an_order_that_a_transform_spoiled_is_found_by_its_number_and_resent() {
    let cloud = Mosquitto::builder().config_line("max_packet_size 150");
    let (plant, cloud) = tokio::join!(Mosquitto::start(), cloud.start());
    let admin = PortLease::take();
    let ports = [
        (PLANT, plant.port()),
        (CLOUD, cloud.port()),
        ("127.0.0.1:8080", admin.port()),
    ];
    let unit = "C".repeat(200);
    let spoiling = format!("      - transform: '{{nr: .order, unit: \"{unit}\"}}'\n    bindings:");
    let text = block("README.md", "yaml").replace("    bindings:", &spoiling);
    let recipe = Recipe::of_text(text, &ports).await;
    let mut reader = subscriber(&cloud, "#").await;
    publish(
        &plant,
        &[("sensors/boiler", r#"{"order": 4711, "temp": 90}"#)],
    )
    .await;
    recipe.settled("telemetry", "to-cloud", 0, 1).await;

    let desk = Desk::at_url(&format!("http://127.0.0.1:{}/", admin.port())).await;
    desk.log_in("choose-a-long-password").await;
    desk.browser.sees("Routes and their bindings").await;
    desk.fill("message", &format!("4711{ENTER}")).await;
    desk.browser.sees(r#"{"order": 4711, "temp": 90}"#).await;
    desk.browser.sees("packet_too_large").await;
    desk.click("a", "Look at it").await;
    desk.browser.sees("CCCCCCCC").await;

    recipe.installation.edit(|text| text.replace(&unit, "C"));
    command(&recipe.installation, "reload").await;
    desk.click("button", "Resend the originals").await;
    desk.browser
        .sees("the parts that were delivered come again")
        .await;
    desk.click("button", "Dry run").await;
    desk.browser.sees(r#"{"nr":4711,"unit":"C"}"#).await;
    desk.click("button", "Resend").await;
    desk.browser
        .sees("Done: 1 original found; 1 delivered")
        .await;
    assert_eq!(
        next(&mut reader, 1).await,
        [r#"plants/7/sensors/boiler {"nr":4711,"unit":"C"}"#]
    );
    desk.click("button", "Close").await;

    desk.fill("message", &format!(".order == 4711{ENTER}"))
        .await;
    desk.browser.sees("resent from the archive").await;
    desk.go("#/dead-letters").await;
    desk.browser.sees("1 × packet_too_large").await;
    desk.go("#/jobs").await;
    desk.browser.sees("1 delivered").await;
    desk.fill("message", &format!("4712{ENTER}")).await;
    desk.browser.sees("the archive was searched").await;
    assert_eq!(desk.violations().await, [""; 0]);
}
