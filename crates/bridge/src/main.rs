//! The `bridge` command: see `bridge --help`.

fn main() -> std::process::ExitCode {
    bridge::main(bridge::Registry::default())
}
