//! Fetches the retained messages that have changed while a source was not connected (I44). For the design see
//! `docs/dev/design-mqtt.md#catching-up`.

use std::time::Duration;

use bridge_core::{FetchPurpose, RetainedError, RetainedRequest};
use bridge_retained::FetchDamping;
use tokio::time::sleep;

use super::Intake;
use crate::reconcile::restore::filters_of;

/// How soon the intake looks again if the source cannot fetch yet.
const RETRY_DELAY: Duration = Duration::from_millis(250);

impl Intake {
    /// Never returns.
    pub(super) async fn catch_up(&self) {
        let retained = self.source.retained();
        let mut damping = FetchDamping::default();
        let mut caught_up_on = None;
        loop {
            retained.connected_after(caught_up_on).await;
            sleep(damping.delay(self.clock.monotonic())).await;
            let connection = retained.connected_after(caught_up_on).await;
            // A fetched message would overtake the backlog of the broker, and an older one would then replace it.
            if self.catch_up_request().is_some() && !self.source.connection().caught_up().await {
                sleep(RETRY_DELAY).await;
                continue;
            }
            let Some(request) = self.catch_up_request() else {
                caught_up_on = Some(connection);
                continue;
            };
            let result = retained.fetch_retained(request).await;
            match result {
                Err(RetainedError::Disconnected) => {
                    sleep(RETRY_DELAY).await;
                    continue;
                }
                Err(RetainedError::Interrupted | RetainedError::Incomplete { .. }) => {}
                // The conditions of the subscriptions report these errors.
                Ok(_)
                | Err(
                    RetainedError::Unsupported
                    | RetainedError::Shared
                    | RetainedError::Refused
                    | RetainedError::Unrecognised { .. },
                ) => caught_up_on = Some(connection),
            }
            damping.fetched(self.clock.monotonic());
        }
    }

    /// The request for the bindings that catch up; `None` if there are none.
    fn catch_up_request(&self) -> Option<RetainedRequest> {
        let (mut filters, mut bindings) = (Vec::new(), Vec::new());
        for route in self.router.routes().routes().filter(|it| it.catches_up()) {
            filters.extend(filters_of(route));
            let all = route.keys().zip(&route.bindings);
            let receivers = all.filter(|(_, it)| !it.retired && route.mirrors_to(it));
            bindings.extend(receivers.map(|(key, _)| key));
        }
        if bindings.is_empty() {
            return None;
        }
        Some(RetainedRequest {
            filters,
            bindings: bindings.into(),
            unless_sent_since: None,
            written_since: None,
            purpose: FetchPurpose::CatchUp,
        })
    }
}
