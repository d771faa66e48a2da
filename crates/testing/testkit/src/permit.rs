//! A permit that the test controls.

use std::time::Duration;

use bridge_core::{BoxFuture, Permission, Permit};
use parking_lot::Mutex;
use tokio::sync::Notify;

/// A permit that is granted or withheld by the test.
#[derive(Debug)]
pub struct ScriptedPermit {
    permission: Mutex<Permission>,
    changed: Notify,
}

impl ScriptedPermit {
    /// A permit with the initial state `permission`.
    pub fn new(permission: Permission) -> Self {
        Self {
            permission: Mutex::new(permission),
            changed: Notify::new(),
        }
    }

    /// Sets the permission.
    pub fn set(&self, permission: Permission) {
        *self.lock() = permission;
        self.changed.notify_waiters();
    }

    /// Grants the permission until `until`. Writes are allowed for `grace` longer.
    pub fn grant(&self, token: u64, until: Duration, grace: Duration) {
        self.set(Permission::Granted {
            token,
            until,
            fence: until.saturating_add(grace),
        });
    }

    /// Withholds the permission.
    pub fn withhold(&self) {
        self.set(Permission::Withheld);
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, Permission> {
        self.permission.lock()
    }
}

impl Default for ScriptedPermit {
    fn default() -> Self {
        Self::new(Permission::Withheld)
    }
}

impl Permit for ScriptedPermit {
    fn now(&self) -> Permission {
        *self.lock()
    }

    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission> {
        Box::pin(async move {
            loop {
                let changed = self.changed.notified();
                let now = self.now();
                if now != seen {
                    return now;
                }
                changed.await;
            }
        })
    }
}
