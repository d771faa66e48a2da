//! The pages of several replicas.

use bridge_testkit::{Installation, Mosquitto, PortLease, Postgres};
use tempfile::tempdir;

use crate::PROGRAM;
use crate::page::driver::PageDriver;
use crate::page::fixture::TOKEN;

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
  plant: {{ url: \"{}\", client_id: pair, client_id_suffix: nonce }}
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
