//! Exporting dead letters.

use bridge_core::StoreError;

use crate::scan::{DeadLetterScan, ReadOrder};
use crate::{Control, ControlError, DeadLetter, DeadLetterFilter, EntryId};

/// Returns complete dead letters one after the other, the oldest first. It includes only those that
/// exist when the export begins.
#[derive(Debug)]
pub struct DeadLetterExport {
    control: Control,
    scan: DeadLetterScan,
}

/// One entry of an export: a dead letter, or the reason why it cannot be read. An unreadable entry
/// is included if the known part of it matches the filter.
pub type Exported = (EntryId, Result<DeadLetter, StoreError>);

impl DeadLetterExport {
    /// The next dead letter that matches the filter. Only a few are in memory at a time.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store cannot be read. A single unreadable entry does not end the export: its error is in
    /// the item.
    pub async fn next(&mut self) -> Result<Option<Exported>, ControlError> {
        let shared = self.control.running()?;
        while let Some(found) = self.scan.next(&shared).await? {
            if let Some(letter) = found.letter.transpose() {
                return Ok(Some((found.id, letter)));
            }
        }
        Ok(None)
    }
}

impl Control {
    /// Starts an export of the dead letters that match `filter`.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store cannot be read.
    pub async fn export(&self, filter: DeadLetterFilter) -> Result<DeadLetterExport, ControlError> {
        let shared = self.running()?;
        let bindings = shared.bindings(&filter).await?;
        let mut scan = DeadLetterScan::new(ReadOrder::OldestFirst, bindings, filter);
        scan.read_ahead(&shared).await?;
        let control = self.clone();
        Ok(DeadLetterExport { control, scan })
    }
}
