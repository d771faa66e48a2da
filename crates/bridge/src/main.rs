//! The `mqtt-bridge` command: see `mqtt-bridge --help`.

fn main() -> std::process::ExitCode {
    bridge::main(bridge::Registry::default())
}
