//! The `mqtt-bridge` command: see `mqtt-bridge --help`.

fn main() -> std::process::ExitCode {
    mqtt_bridge::main(mqtt_bridge::Registry::default())
}
