//! From the configuration of the README: find an order by its number, correct a step, and resend it.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_system_tests::recipe::{CLOUD, PLANT, Recipe, block, next, publish, subscriber};
use bridge_testkit::browser::ENTER;
use bridge_testkit::{Mosquitto, PortLease};
use serde_json::json;

use crate::PROGRAM;
use crate::page::driver::PageDriver;

const TOKEN: &str = "only-for-this-test";

async fn an_order_that_a_transform_spoiled_is_found_by_its_number_and_resent(
    deployment: Deployment,
) {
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
    let text = format!("{text}admin: {{ listen: \"127.0.0.1:8080\", token: {TOKEN} }}\n");
    let recipe = Recipe::deployed(PROGRAM, text, &ports, deployment, (admin.port(), TOKEN)).await;
    let mut reader = subscriber(&cloud, "#").await;
    publish(
        &plant,
        &[("sensors/boiler", r#"{"order": 4711, "temp": 90}"#)],
    )
    .await;
    recipe.settled("telemetry", "to-cloud", 0, 1).await;

    let page = PageDriver::at_url(&format!("http://127.0.0.1:{}/", admin.port())).await;
    page.log_in(TOKEN).await;
    page.browser.sees("Routes and their bindings").await;
    page.fill("message", &format!("4711{ENTER}")).await;
    page.browser.sees(r#"{"order": 4711, "temp": 90}"#).await;
    page.browser.sees("packet_too_large").await;
    page.click("a", "Look at it").await;
    page.browser.sees("CCCCCCCC").await;
    // The steps give the same result, so the page chooses a redrive.
    page.click("button", "Send again").await;
    page.browser.sees("Redrive 1 dead letter?").await;
    page.click("button", "Cancel").await;

    recipe.installation.edit(|text| text.replace(&unit, "C"));
    recipe.reload(TOKEN).await;
    page.click("button", "Send again").await;
    page.browser.sees("The steps have changed since").await;
    page.browser
        .sees("the parts that were delivered come again")
        .await;
    page.browser.sees(r#"{"nr":4711,"unit":"C"}"#).await;
    page.click("button", "Resend 1 message").await;
    page.browser
        .sees("Done: 1 original found; 1 delivered")
        .await;
    assert_eq!(
        next(&mut reader, 1).await,
        [r#"plants/7/sensors/boiler {"nr":4711,"unit":"C"}"#]
    );
    page.click("button", "Close").await;

    page.fill("message", &format!(".order == 4711{ENTER}"))
        .await;
    page.browser.sees("resent from the archive").await;
    page.go("#/dead-letters").await;
    page.browser.sees("1 × packet_too_large").await;
    page.go("#/jobs").await;
    page.browser.sees("1 delivered").await;
    page.fill("message", &format!("4712{ENTER}")).await;
    page.browser.sees("the archive was searched").await;
    assert_eq!(page.violations().await, [""; 0]);
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    an_order_that_a_transform_spoiled_is_found_by_its_number_and_resent
);

/// A bridge with the file of the README and one more step, and a browser at its page.
async fn shop(
    deployment: Deployment,
    step: &str,
) -> (Mosquitto, Mosquitto, Recipe, PageDriver, PortLease) {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let admin = PortLease::take();
    let ports = [
        (PLANT, plant.port()),
        (CLOUD, cloud.port()),
        ("127.0.0.1:8080", admin.port()),
    ];
    let steps = format!("      - {step}\n    bindings:");
    let text = block("README.md", "yaml").replace("    bindings:", &steps);
    let text = format!("{text}admin: {{ listen: \"127.0.0.1:8080\", token: {TOKEN} }}\n");
    let recipe = Recipe::deployed(PROGRAM, text, &ports, deployment, (admin.port(), TOKEN)).await;
    let page = PageDriver::at_url(&format!("http://127.0.0.1:{}/", admin.port())).await;
    page.log_in(TOKEN).await;
    page.browser.sees("Routes and their bindings").await;
    (plant, cloud, recipe, page, admin)
}

async fn a_delivered_order_shows_what_was_sent_and_is_sent_again_only_with_the_corrected_step(
    deployment: Deployment,
) {
    let (plant, cloud, recipe, page, _admin) =
        shop(deployment, "transform: '{order, price: (.cents / 10)}'").await;
    let browser = &page.browser;
    let steps = "[...document.querySelectorAll('.flow .chain i')].map((it) => it.textContent)";
    browser
        .until(&format!("{steps}.join() === 'filter,transform'"))
        .await;
    let mut reader = subscriber(&cloud, "#").await;
    let order = r#"{"order": 4711, "cents": 1299, "temp": 90}"#;
    publish(&plant, &[("sensors/shop", order)]).await;
    let spoiled = r#"{"order":4711,"price":129.9}"#;
    assert_eq!(
        next(&mut reader, 1).await,
        [format!("plants/7/sensors/shop {spoiled}")]
    );
    recipe.settled("telemetry", "to-cloud", 1, 0).await;

    page.fill("message", &format!("4711{ENTER}")).await;
    for text in [order, spoiled, "Sent: changed by route.2.transform;"] {
        browser.sees(text).await;
    }

    let file = recipe.installation.config_path();
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, text.replace("/ 10)", "/ 100)")).unwrap();
    page.click("button", "Resend").await;
    browser
        .sees("the configuration file differs from what runs")
        .await;
    assert!(
        browser
            .is("document.querySelector('dialog .main').disabled")
            .await
    );

    recipe.reload(TOKEN).await;
    page.click("button", "Count again").await;
    let corrected = r#"{"order":4711,"price":12.99}"#;
    browser.sees(corrected).await;
    page.click("button", "Resend 1 message").await;
    assert_eq!(
        next(&mut reader, 1).await,
        [format!("plants/7/sensors/shop {corrected}")]
    );
    browser.sees("Done: 1 original found; 1 delivered").await;
    page.click("button", "Close").await;

    // A search by topic leads to the payloads too.
    page.fill("message", &format!("sensors/#{ENTER}")).await;
    page.click("a", "Payload").await;
    browser
        .sees("the steps or the clock have changed since")
        .await;
    browser.sees("confirmed by its digest").await;
    assert_eq!(page.violations().await, [""; 0]);
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_delivered_order_shows_what_was_sent_and_is_sent_again_only_with_the_corrected_step
);

async fn a_list_that_shows_a_part_of_a_period_counts_all_of_it_before_it_sends_only_these(
    deployment: Deployment,
) {
    let (plant, _cloud, recipe, page, _admin) = shop(deployment, "transform: '{order}'").await;
    let browser = &page.browser;
    let order = |number| {
        (
            "sensors/shop",
            format!(r#"{{"order": {number}, "temp": 90}}"#),
        )
    };
    publish(&plant, &(0..120).map(order).collect::<Vec<_>>()).await;
    recipe.settled("telemetry", "to-cloud", 120, 0).await;

    // The browser may have any zone, so the period reaches two days in each direction.
    let day = |hours| {
        (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours))
            .strftime("%FT%R")
            .to_string()
    };
    page.go("#/messages?search=order&when=between").await;
    let fill = "const { since, until } = document.querySelector('form.filters').elements; \
                [since.value, until.value] = arguments";
    for (hours, expected) in [
        ([-96, -48], "no such message was found"),
        ([-48, 48], "50 messages so far"),
    ] {
        browser.sees("Until (").await;
        browser.run(fill, json!(hours.map(day))).await;
        browser
            .find("//form[@class='filters']//button")
            .await
            .click()
            .await;
        browser.sees(expected).await;
    }

    page.click("button", "Resend all that match").await;
    browser.sees("Resend 120 messages").await;
    publish(&plant, &[order(120)]).await;
    recipe.settled("telemetry", "to-cloud", 121, 0).await;
    page.click("button", "Resend 120 messages").await;
    browser
        .sees("Done: 120 originals found; 120 delivered")
        .await;
    recipe.settled("telemetry", "to-cloud", 241, 0).await;
    assert_eq!(page.violations().await, [""; 0]);
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_list_that_shows_a_part_of_a_period_counts_all_of_it_before_it_sends_only_these
);

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn a_curve_names_its_largest_value_and_its_first_and_last_time() {
    let (_plant, _cloud, _recipe, page, _admin) =
        shop(Deployment::Single, "transform: '{order}'").await;
    // The bridge has a new point only every 30 s.
    let history = "const ask = window.fetch; \
        const point = (minute, queued) => ({ at: new Date(2026, 10, 30, 3, minute).toJSON(), received: 0, delivered: 0, queued, dead_letters: 0 }); \
        window.fetch = (path, options) => (path === '/api/v1/history' \
          ? Response.json({ points: [point(0, 0), point(10, 1500), point(20, 30)] }) : ask(path, options))";
    page.go("#/jobs").await;
    page.browser.sees("There are no jobs.").await;
    page.browser.run(history, json!([])).await;
    page.go("#/").await;
    let labels = "document.querySelectorAll('.graph')[2]?.innerText.trim().split(/\\s+/)";
    page.browser
        .until(&format!(
            "{labels}?.slice(0, 4).join(' ') === '1,500 0 03:00 03:20'"
        ))
        .await;
}
