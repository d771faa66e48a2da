//! The devices of one route in which its steps have recently found a fault.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_core::secrets::quote;
use bridge_core::{ClockHistory, DeviceFault, MessageId};
use parking_lot::Mutex;

use crate::telemetry::condition::RECENT;
use crate::{ConditionType, RouteSpec, Symptom};

/// This many devices are remembered for each fault, and this many of them are named.
const MAX_DEVICES: usize = 1_000;
const NAMED: usize = 20;

#[derive(Debug, Default)]
pub(crate) struct DeviceFaults(Mutex<BTreeMap<DeviceFault, FaultReports>>);

#[derive(Debug, Default)]
struct FaultReports {
    count: u64,
    /// The message and the monotonic time of the latest report for each device.
    devices: BTreeMap<String, (MessageId, Duration)>,
}

impl DeviceFaults {
    pub(super) fn add(&self, fault: DeviceFault, device: &str, report: (MessageId, Duration)) {
        let (mut all, device) = (self.0.lock(), format!("{device:.100}"));
        let FaultReports { count, devices } = all.entry(fault).or_default();
        *count += 1;
        if devices.len() < MAX_DEVICES || devices.contains_key(&device) {
            devices.insert(device, report);
        }
    }

    pub(super) fn devices(&self, fault: DeviceFault) -> Vec<String> {
        let all = self.0.lock();
        let devices = all.get(&fault).into_iter().flat_map(|it| it.devices.keys());
        devices.cloned().collect()
    }

    pub(crate) fn symptoms(
        &self,
        route: &RouteSpec,
        now: Duration,
        clock: &ClockHistory,
    ) -> Vec<Symptom> {
        let mut all = self.0.lock();
        if let Some(FaultReports { devices, .. }) = all.get_mut(&DeviceFault::WrongClock) {
            // These devices were compared with a wrong clock of the bridge.
            devices.retain(|_, (id, _)| !clock.arrival_of(*id).is_corrected);
        }
        let symptoms = all
            .iter_mut()
            .map(|(fault, it)| it.symptom(*fault, route, now));
        symptoms.flatten().collect()
    }
}

impl FaultReports {
    fn symptom(&mut self, fault: DeviceFault, route: &RouteSpec, now: Duration) -> Option<Symptom> {
        let devices = &mut self.devices;
        devices.retain(|_, (_, at)| now.saturating_sub(*at) <= RECENT);
        let named: Vec<_> = devices.keys().take(NAMED).map(String::as_str).collect();
        let more = match devices.len() - named.len() {
            0 => String::new(),
            more if devices.len() == MAX_DEVICES => format!(", and at least {more} more"),
            more => format!(", and {more} more"),
        };
        let (kind, what) = match fault {
            DeviceFault::WrongClock => (ConditionType::WrongClock, "have a wrong clock"),
            DeviceFault::Outlier => (
                ConditionType::CounterJumped,
                "have sent a count that is left out",
            ),
            DeviceFault::Reset => (ConditionType::CounterJumped, "have reset their counter"),
        };
        let symptom = Symptom::new(kind, format!("devices of the route {} {what}", route.name));
        let symptom = symptom
            .because(quote(named.join(", ")) + &more)
            .at(route.keys());
        (!devices.is_empty()).then(|| symptom.counted(self.count))
    }
}
