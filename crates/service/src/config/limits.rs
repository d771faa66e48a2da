//! The section `limits`: the budgets for memory and disk (I34).

use bridge_config::types::size;
use bridge_config::{Cursor, MachineMemory};
use bridge_core::MemoryBudget;
use schemars::JsonSchema;
use serde::Deserialize;

/// The memory that the program needs beside its budget.
const PROGRAM_BYTES: u64 = 32 << 20;

/// How much memory and disk space the bridge may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
pub struct LimitSettings {
    /// The memory for everything that grows with messages, topics and routes; the program itself
    /// needs up to 32 MiB more; the default is half of the limit of the container or service, or else
    /// a quarter of the memory of the machine.
    #[schemars(transform = size("64 MiB", "1024 GiB"))]
    pub memory: Option<u64>,
    /// The disk space for the journal and the trail in `data_dir`; the default, and the most that they
    /// get, is nine tenths of what other files leave of the volume; on tmpfs, the default is also at most half
    /// of the memory that the memory budget leaves.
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

    /// The limit of the disk budget on the machine that reads the file.
    pub(super) fn disk_limit(&self, section: &Cursor<'_>, is_in_memory: bool) -> Option<u64> {
        if self.disk.is_some() || !is_in_memory {
            return self.disk;
        }
        let machine = section.host().memory()?;
        Some(room_in_memory(machine, self.memory_budget(section)))
    }
}

/// The bytes for files on a tmpfs. Its size says nothing about the free memory, and its files count for the limit of a
/// container too. Half of the memory that the bridge does not need stays for other programs and for the kernel.
fn room_in_memory(machine: MachineMemory, budget: MemoryBudget) -> u64 {
    let (MachineMemory::Limited(bytes) | MachineMemory::Shared(bytes)) = machine;
    bytes.saturating_sub(budget.bytes() + PROGRAM_BYTES) / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i34_files_in_memory_get_half_of_what_the_bridge_leaves() {
        const MIB: u64 = 1 << 20;
        for (machine, budget, expected) in [
            (MachineMemory::Shared(1_024 * MIB), 256, 368),
            (MachineMemory::Limited(256 * MIB), 128, 48),
            (MachineMemory::Limited(256 * MIB), 512, 0),
        ] {
            let room = room_in_memory(machine, MemoryBudget::new(budget * MIB));
            assert_eq!(room, expected * MIB, "{machine:?}");
        }
    }
}
