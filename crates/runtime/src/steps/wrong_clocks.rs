//! The devices of one route whose clocks have recently been wrong.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;

use crate::telemetry::condition::RECENT;
use crate::{ConditionType, RouteSpec, Symptom};

/// This many devices are remembered, and this many of them are named.
const MAX_DEVICES: usize = 1_000;
const NAMED: usize = 20;

/// The number of reports, and the monotonic time of the latest one for each device.
#[derive(Debug, Default)]
pub(crate) struct WrongClocks(Mutex<(u64, BTreeMap<String, Duration>)>);

impl WrongClocks {
    pub(super) fn add(&self, device: &str, now: Duration) {
        let (count, devices) = &mut *self.0.lock();
        let device = format!("{device:.100}");
        *count += 1;
        if devices.len() < MAX_DEVICES || devices.contains_key(&device) {
            devices.insert(device, now);
        }
    }

    pub(super) fn devices(&self) -> Vec<String> {
        self.0.lock().1.keys().cloned().collect()
    }

    pub(crate) fn symptom(&self, route: &RouteSpec, now: Duration) -> Option<Symptom> {
        let (count, devices) = &mut *self.0.lock();
        devices.retain(|_, at| now.saturating_sub(*at) <= RECENT);
        let named: Vec<_> = devices.keys().take(NAMED).map(String::as_str).collect();
        let more = match devices.len() - named.len() {
            0 => String::new(),
            more if devices.len() == MAX_DEVICES => format!(", and at least {more} more"),
            more => format!(", and {more} more"),
        };
        let summary = format!("devices of the route {} have a wrong clock", route.name);
        let symptom = Symptom::new(ConditionType::WrongClock, summary);
        let symptom = symptom.because(named.join(", ") + &more).at(route.keys());
        (!devices.is_empty()).then(|| symptom.counted(*count))
    }
}
