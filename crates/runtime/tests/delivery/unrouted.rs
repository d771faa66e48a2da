//! Messages that no route takes.

use std::time::Duration;

use bridge_runtime::{ConditionType, DeliveryMode};
use bridge_runtime_fixture::Setup;
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn i32_messages_without_a_route_are_no_refusals_of_the_destination() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.go_live().await;
    for count in 1..=10 {
        // The filter `#` of the route does not match a topic that begins with `$`.
        fixture.source.arrive("$other/a");
        fixture.waits(0, (0, 0, count)).await;
        sleep(Duration::from_secs(1)).await;
    }
    let conditions = fixture.runtime.overview().check().conditions;
    let has = |kind| conditions.iter().any(|it| it.kind == kind);
    assert!(has(ConditionType::MessagesUnrouted), "{conditions:?}");
    assert!(!has(ConditionType::DestinationRefusing), "{conditions:?}");
}
