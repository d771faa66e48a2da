//! The pages of several replicas.

use bridge_testkit::{Installation, Mosquitto, PortLease, Postgres, RawPublish};
use tempfile::tempdir;

use crate::PROGRAM;
use crate::page::driver::PageDriver;
use crate::page::fixture::TOKEN;
use crate::replicas::group::{self, ALLOWED, TIMEOUT};
use crate::replicas::one_address::BalancedGroup;

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn a_standby_is_shown_as_standby_and_not_as_a_problem() {
    let broker = Mosquitto::start().await;
    let shared = tempdir().unwrap();
    let lease = shared.path().join("lease");
    let ports = [PortLease::take(), PortLease::take()];
    let [active, standby] = ports.each_ref().map(|admin| {
        Installation::with(|monitor| {
            format!(
                "bridge: {{ id: pair }}
data_dir: data
monitor: {{ listen: \"127.0.0.1:{monitor}\" }}
admin: {{ listen: \"127.0.0.1:{}\", token: {TOKEN} }}
lease: {{ store: file, path: {} }}
sessions:
  plant: {{ url: \"{}\", client_id: pair, session_mode: exclusive }}
routes:
  all:
    from: {{ session: plant, topics: [\"in/#\"], qos: 1 }}
    bindings:
      out: {{ session: plant, topic: \"out/{{topic}}\" }}
",
                admin.port(),
                lease.display(),
                broker.url(),
            )
        })
    });
    let _active = active.bridge(PROGRAM).start().await;
    let _standby = standby.bridge(PROGRAM).ready_path("/livez").start().await;

    let [first, second] = ports.map(|admin| format!("http://127.0.0.1:{}/", admin.port()));
    let page = PageDriver::at_url(&first).await;
    page.log_in(TOKEN).await;
    page.browser.sees("active").await;
    page.browser.sees("All is well.").await;
    page.browser
        .sees("Everything here is only at replica")
        .await;
    let page = PageDriver::at_url(&second).await;
    page.log_in(TOKEN).await;
    page.browser.sees("This replica is on standby:").await;
    assert!(
        page.browser
            .is("!document.querySelector('main .bad:not([hidden])')")
            .await
    );
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn the_page_shows_the_other_replicas_and_pauses_them_too() {
    let (broker, database) = (Mosquitto::start().await, Postgres::start().await);
    let ports = [PortLease::take(), PortLease::take()];
    let names = ["north", "south"];
    let [north, south] = [0, 1].map(|at| {
        Installation::with(|monitor| {
            format!(
                "bridge: {{ id: pair, instance_id: {} }}
data_dir: data
monitor: {{ listen: \"127.0.0.1:{monitor}\" }}
admin: {{ listen: \"127.0.0.1:{}\", token: {TOKEN} }}
store: {{ postgres: {{ url: \"{}\", password_file: \"{}\" }} }}
sessions:
  plant: {{ url: \"{}\", client_id: pair, client_id_suffix: nonce, session_mode: ephemeral }}
routes:
  all:
    from: {{ session: plant, topics: [\"$share/pair/in/#\"], qos: 1 }}
    bindings:
      out: {{ session: plant, topic: \"out/{{topic}}\" }}
",
                names[at],
                ports[at].port(),
                database.url(),
                database.password_file().display(),
                broker.url(),
            )
        })
    });
    let _north = north.bridge(PROGRAM).start().await;
    let _south = south.bridge(PROGRAM).start().await;
    let page = PageDriver::at_url(&format!("http://127.0.0.1:{}/", ports[0].port())).await;
    page.log_in(TOKEN).await;
    page.browser.sees("north (this one)").await;
    page.browser.sees("south").await;
    let pause = "//button[@aria-label='Pause all/out']";
    page.browser.find(pause).await.click().await;
    let south =
        "document.querySelectorAll('[aria-label=\"Bindings of all replicas\"] tbody tr')[1]";
    let follows = format!("/south.*member.*1 paused/.test({south}?.textContent)");
    page.browser.until(&follows).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn i41_the_page_works_behind_a_balancer_as_with_one_process() {
    let BalancedGroup { group, balancer } = &BalancedGroup::start().await;
    let collector = group.collector().await;
    group
        .destination
        .reload(&format!("{ALLOWED}topic deny t/secret\n"))
        .await;
    group
        .publish((0..9).map(|n| RawPublish::new("t/secret", n.to_string())))
        .await;
    let page = PageDriver::at_url(&format!("http://127.0.0.1:{}/", balancer.port())).await;
    let browser = &page.browser;
    page.log_in(group::TOKEN).await;
    browser.sees("Sessions at replica replica-").await;
    browser
        .until("document.querySelector('#nav-dead').textContent === '9'")
        .await;
    assert_eq!(page.count("#scope").await, 0);

    browser
        .find("//button[@aria-label='Pause all/out']")
        .await
        .click()
        .await;
    browser.find("//button[@aria-label='Resume all/out']").await;
    group.publish_numbers(0..30).await;
    browser
        .until("document.querySelectorAll('.totals b')[2].textContent === '30'")
        .await;
    browser
        .find("//button[@aria-label='Resume all/out']")
        .await
        .click()
        .await;
    collector.until(30, TIMEOUT).await;

    group.destination.reload(ALLOWED).await;
    page.click("a", "Show dead letters").await;
    page.click("button", "Send all 9 again").await;
    page.click("button", "Redrive").await;
    browser.sees("9 delivered").await;
    page.click("button", "Close").await;
    page.click("a", "Tap").await;
    browser.sees("Listening at replica replica-").await;
    page.click("button", "Log out").await;
    browser.sees("You have logged out.").await;
}
