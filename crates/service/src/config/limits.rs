//! The section `limits`: the budgets for memory and disk (I34).

use bridge_config::types::size;
use bridge_config::{Cursor, MachineMemory};
use bridge_core::MemoryBudget;
use schemars::JsonSchema;
use serde::Deserialize;

/// How much memory and disk space the bridge may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
pub struct LimitSettings {
    /// The memory for everything that grows with messages, topics and routes; the program itself
    /// needs up to 32 MiB more; the default is half of the limit of the container or service, or else
    /// a quarter of the memory of the machine.
    #[schemars(transform = size("64 MiB", "1024 GiB"))]
    pub memory: Option<u64>,
    /// The disk space for the journal and the trail in `data_dir`; the default, and the most that they
    /// get, is nine tenths of what other files leave of the volume.
    #[schemars(transform = size("16 MiB", "1048576 GiB"))]
    pub disk: Option<u64>,
}

impl LimitSettings {
    /// The memory budget on the machine that reads the file.
    pub(super) fn memory_budget(&self, section: &Cursor<'_>) -> MemoryBudget {
        let bytes = self.memory.or_else(|| {
            section.host().memory().map(|memory| match memory {
                MachineMemory::Limited(bytes) => bytes / 2,
                MachineMemory::Shared(bytes) => bytes / 4,
            })
        });
        bytes.map_or_else(MemoryBudget::default, MemoryBudget::new)
    }
}
