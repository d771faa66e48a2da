//! A destination that cannot keep up costs no message at a stock Mosquitto. This is the short form
//! of `cargo xtask overload`.

use std::path::Path;
use std::time::Duration;

use bridge_testkit::overload::{
    DestinationFault, DestinationProtocol, Overload, RouteLayout, SourceProtocol,
};

/// At this rate, Mosquitto's queue lasts for about four seconds in which a busy machine does not
/// run the bridge.
const RATE: u32 = 200;
/// This allows for a busy machine. A route that waits for the end of the fault needs 10 s.
const MAX_P99: Duration = Duration::from_secs(4);

async fn check(
    source: SourceProtocol,
    fault: DestinationFault,
    destination: DestinationProtocol,
    routes: RouteLayout,
) {
    let run = Overload {
        destination,
        routes,
        rate: RATE,
        ..Overload::new(source, fault)
    };
    let report = Box::pin(run.run(Path::new(env!("CARGO_BIN_EXE_mqtt-bridge")))).await;
    let failures = report.failures(MAX_P99);
    assert!(failures.is_empty(), "{run:?}: {failures:?}\n{}", report.log);
    assert!(report.backlog > 0, "{run:?}: the surplus was not on disk");
}

/// The runs mostly wait, so they share one test.
#[tokio::test]
async fn i31_a_slow_or_halted_destination_costs_no_message() {
    use SourceProtocol::{V5, V311};
    let far = async {
        if cfg!(feature = "http") {
            check(
                V5,
                DestinationFault::Latency,
                DestinationProtocol::Http,
                RouteLayout::Alone,
            )
            .await;
        }
    };
    tokio::join!(
        check(
            V311,
            DestinationFault::Slow,
            DestinationProtocol::Mqtt,
            RouteLayout::Alone
        ),
        check(
            V5,
            DestinationFault::Halted,
            DestinationProtocol::Mqtt,
            RouteLayout::Beside
        ),
        far,
    );
}
