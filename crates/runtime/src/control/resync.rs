//! Fetches the retained values of a route again.

use bridge_core::{Name, RetainedRequest};

use super::{Control, ControlError};
use crate::reconcile::restore::{fetch, filters_of};

impl Control {
    /// Asks the source of a route for its retained values, and gives them to the bindings of this
    /// route, also if it skips other replays. Returns how many values have arrived.
    ///
    /// A fetch that has begun is finished, also when the future is dropped.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::NoSuchRoute`], [`ControlError::OnStandby`] if another replica serves
    /// the route, [`ControlError::NotResynced`] if the source has not sent all values, or
    /// [`ControlError::Stopping`] if the bridge is stopping.
    pub async fn resync(&self, route: &Name) -> Result<u64, ControlError> {
        let (source, request, has_steps, stopping) = {
            let shared = self.running()?;
            let topology = shared.topology.current();
            let route = topology.routes.iter().find(|known| known.name == *route);
            let route = route.ok_or(ControlError::NoSuchRoute)?;
            let (source, _) = topology
                .sources
                .get(&route.source)
                .ok_or(ControlError::NoSuchSession)?;
            if !route.keys().all(|key| shared.store.sends(&key)) {
                return Err(ControlError::OnStandby);
            }
            let request = RetainedRequest {
                filters: filters_of(route).collect(),
                bindings: route.keys().collect(),
                unless_sent_since: None,
            };
            (
                source.clone(),
                request,
                route.has_steps(),
                shared.stopping.clone(),
            )
        };
        let fetched = stopping.run_until_cancelled(fetch(&*source, request, has_steps));
        let fetched = fetched.await.ok_or(ControlError::Stopping)?;
        fetched.map_err(ControlError::NotResynced)
    }
}
