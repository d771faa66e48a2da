//! The `mqtt-bridge` command: see `mqtt-bridge --help`.

/// Each message needs about twenty allocations. The allocator of musl, which the packages would
/// have, takes one lock for all threads.
#[global_allocator]
static ALLOCATOR: bridge_allocator::MiMalloc = bridge_allocator::MiMalloc;

fn main() -> std::process::ExitCode {
    bridge_allocator::release_free_memory_early();
    bridge::main(bridge::Registry::default())
}
