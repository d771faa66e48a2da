//! Fetches the retained messages of a route again.

use bridge_core::Name;
use bridge_runtime::operator;

use crate::{Control, ControlError};

impl Control {
    /// Asks the source of a route for its retained messages, and gives them to the bindings of this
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
        let shared = self.running()?;
        let topology = shared.runtime.topology.current();
        let route = topology.routes.iter().find(|known| known.name == *route);
        let route = route.ok_or(ControlError::NoSuchRoute)?.clone();
        let source = topology.source(&route.source).cloned();
        let source = source.ok_or_else(|| self.unknown_session())?;
        if !self.serves(&route.name) {
            return Err(ControlError::OnStandby);
        }
        let stopping = shared.runtime.stopping.clone();
        // A long fetch must not keep the store open.
        drop((shared, topology));
        let fetched = stopping.run_until_cancelled(operator::resync(&*source, &route));
        let fetched = fetched.await.ok_or(ControlError::Stopping)?;
        fetched.map_err(ControlError::NotResynced)
    }
}
