//! The owner of a lease.

use std::fmt;

use uuid::Uuid;

/// One process that can hold a lease.
///
/// The name of the replica is for people. The boot id distinguishes two owners: each process
/// creates its own. So a second process with a copied `instance_id` is a second owner.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct LeaseOwner {
    instance: String,
    boot: Uuid,
}

/// Why a text cannot be the name of a replica.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidOwner {
    /// The name is empty.
    #[error("this replica has no name: set instance_id, or give the host a name")]
    Empty,
    /// The name has more than [`LeaseOwner::LONGEST`] bytes.
    #[error(
        "the name of this replica has {0} bytes, and may have at most 253: \
         set a shorter instance_id"
    )]
    TooLong(usize),
    /// The name contains a control character, or white space at an end.
    #[error(
        "the name of this replica, {0:?}, must be one line without white space around it: \
         correct instance_id"
    )]
    NotOneLine(String),
}

impl LeaseOwner {
    /// The longest name in bytes, which is that of a host name.
    pub const LONGEST: usize = 253;

    /// A new owner with this replica name and a new boot id.
    ///
    /// # Errors
    ///
    /// Fails if the name is empty, is longer than [`Self::LONGEST`] bytes, contains a control
    /// character, or has white space at an end.
    pub fn new(instance: impl Into<String>) -> Result<Self, InvalidOwner> {
        Self::of(instance.into(), Uuid::now_v7())
    }

    /// An owner as read from a store.
    pub(crate) fn of(instance: String, boot: Uuid) -> Result<Self, InvalidOwner> {
        if instance.is_empty() {
            return Err(InvalidOwner::Empty);
        }
        if instance.len() > Self::LONGEST {
            return Err(InvalidOwner::TooLong(instance.len()));
        }
        if instance.chars().any(char::is_control) || instance.trim() != instance {
            return Err(InvalidOwner::NotOneLine(instance));
        }
        Ok(Self { instance, boot })
    }

    /// The name of the replica.
    pub fn instance(&self) -> &str {
        &self.instance
    }

    /// The id of this process; no other process has it.
    pub const fn boot(&self) -> Uuid {
        self.boot
    }
}

impl fmt::Display for LeaseOwner {
    /// `plant-7-0 (boot 019ad4a2-…)`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (boot {})", self.instance, self.boot)
    }
}

impl fmt::Debug for LeaseOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_processes_with_one_instance_id_are_two_owners() {
        let (a, b) = (LeaseOwner::new("plant-7"), LeaseOwner::new("plant-7"));
        assert_ne!(a.unwrap(), b.unwrap());
    }

    #[test]
    fn a_name_that_a_line_cannot_hold_is_refused_with_the_remedy() {
        for (name, remedy) in [
            (String::new(), "set instance_id"),
            ("a\nb".to_owned(), "correct instance_id"),
            (" a".to_owned(), "correct instance_id"),
            ("a".repeat(254), "set a shorter instance_id"),
        ] {
            let error = LeaseOwner::new(name).unwrap_err().to_string();
            assert!(error.contains(remedy), "{error}");
        }
        assert!(LeaseOwner::new("a".repeat(253)).is_ok());
    }
}
