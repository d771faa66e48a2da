//! The `mqtt-bridge` command: see `mqtt-bridge --help`.

/// Each message needs about twenty allocations. The allocator of musl, which the packages would
/// have, takes one lock for all threads.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    bridge::main(bridge::Registry::default())
}
