//! What the configuration takes from this machine: environment variables, hostname, memory and
//! random numbers.

use std::cell::Cell;
use std::env::VarError;
use std::sync::OnceLock;

use bridge_core::{Clock as _, SystemClock};
use rand::TryRng as _;
use rand::rngs::SysRng;

use super::env::{Host, HostnameError};
use super::memory::MachineMemory;
use super::nonce::{Nonce, NonceSeed};
use super::references::References;

/// The real environment, hostname and source of randomness.
///
/// The hostname and the nonce are determined once, so that a reload of the configuration does not
/// change the client ids.
#[derive(Debug, Default)]
pub struct SystemHost {
    hostname: OnceLock<Result<String, HostnameError>>,
    nonce: OnceLock<Nonce>,
}

impl Host for SystemHost {
    fn variable(&self, name: &str) -> Option<Result<String, ()>> {
        match std::env::var(name) {
            Ok(value) => Some(Ok(value)),
            Err(VarError::NotPresent) => None,
            Err(VarError::NotUnicode(_)) => Some(Err(())),
        }
    }

    fn hostname(&self) -> Result<String, HostnameError> {
        let found = self.hostname.get_or_init(|| {
            let name = hostname::get().map_err(|error| HostnameError::System(error.to_string()))?;
            name.into_string().map_err(|_| HostnameError::NotUtf8)
        });
        found.clone()
    }

    fn nonce(&self) -> Nonce {
        let drawn = self.nonce.get_or_init(|| {
            Nonce::draw(SysRng.try_next_u32(), || NonceSeed {
                wall: SystemClock::new().wall(),
                process: std::process::id(),
                hostname: hostname::get().unwrap_or_default(),
            })
        });
        drawn.clone()
    }

    fn memory(&self) -> Option<MachineMemory> {
        MachineMemory::read(|path| std::fs::read_to_string(path).ok())
    }
}

/// The real machine, for a text whose author may not look around on it. The text can use a variable
/// or a file only where a trusted configuration has the same field with the same text.
#[derive(Debug)]
pub struct RestrictedHost<'a> {
    machine: &'a SystemHost,
    permitted: &'a References,
    has_read_variables: Cell<bool>,
}

impl<'a> RestrictedHost<'a> {
    /// Restricts `machine` to the references of a trusted configuration.
    pub const fn new(machine: &'a SystemHost, permitted: &'a References) -> Self {
        Self {
            machine,
            permitted,
            has_read_variables: Cell::new(false),
        }
    }

    /// Whether a variable was read.
    pub fn has_read_variables(&self) -> bool {
        self.has_read_variables.get()
    }
}

impl Host for RestrictedHost<'_> {
    fn variable(&self, name: &str) -> Option<Result<String, ()>> {
        self.has_read_variables.set(true);
        self.machine.variable(name)
    }

    fn hostname(&self) -> Result<String, HostnameError> {
        self.machine.hostname()
    }

    fn nonce(&self) -> Nonce {
        self.machine.nonce()
    }

    fn memory(&self) -> Option<MachineMemory> {
        self.machine.memory()
    }

    fn permits(&self, field: &str, text: &str) -> bool {
        self.permitted.contains(field, text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i15_a_process_has_one_nonce_and_one_hostname_for_as_long_as_it_lives() {
        let machine = SystemHost::default();
        let nonce = machine.nonce();
        assert_eq!(nonce.digits().len(), 8);
        assert_eq!(nonce.mixed(), None, "this machine has randomness");
        assert_eq!(machine.nonce(), nonce);
        assert_eq!(machine.hostname(), machine.hostname());
    }
}
