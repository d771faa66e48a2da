//! The layout of `--help`: groups of commands, and examples.

use std::fmt::Write as _;

use clap::Command;

/// The headings of `mqtt-bridge --help`, each with its commands.
pub(super) const GROUPS: [(&str, &[&str]); 6] = [
    ("Run a bridge", &["run", "reconnect", "leave", "demo"]),
    (
        "Configure it",
        &[
            "init",
            "import",
            "record-values",
            "check",
            "explain",
            "plan",
            "reload",
            "schema",
        ],
    ),
    ("Watch it", &["status", "health", "find", "tap", "actions"]),
    (
        "Act on messages",
        &[
            "queue",
            "dead-letters",
            "resend",
            "delete",
            "jobs",
            "bindings",
            "inject",
            "resync",
        ],
    ),
    ("Inspect a data folder", &["journal", "trail"]),
    ("Other commands", &["completions", "help"]),
];

pub(super) const EXAMPLES: &str = "Examples:
  mqtt-bridge check --connect                  # check ./bridge.yaml and its brokers
  mqtt-bridge run -c plant.yaml                # run with another configuration file
  mqtt-bridge status --watch                   # show sessions and bindings
  mqtt-bridge find 'sensors/#' --since 10m     # where are these messages?
  mqtt-bridge dead-letters redrive --all       # send refused messages again";

pub(super) const RUN: &str = "Examples:
  mqtt-bridge run
  mqtt-bridge run -c plant.yaml --log-format json";

pub(super) const INIT: &str = "Examples:
  mqtt-bridge init mqtt://localhost mqtts://cloud.example.com
  mqtt-bridge init mqtt://plant mqtt://office --topic 'sensors/#' --output plant.yaml
  mqtt-bridge init mqtt://plant mqtts://cloud --username plant-7 --password-file cloud.password --prefix plants/7/
  mqtt-bridge init --recipe two-way";

pub(super) const IMPORT: &str = "Examples:
  mqtt-bridge import /etc/mosquitto/mosquitto.conf
  mqtt-bridge import mosquitto.conf --output -     # only show the result";

pub(super) const CHECK: &str = "Examples:
  mqtt-bridge check --connect
  mqtt-bridge check -c plant.yaml --deny-warnings --json";

pub(super) const FIND: &str = "Examples:
  mqtt-bridge find --text 4711
  mqtt-bridge find --where '.order==4711' --since 2h
  mqtt-bridge find sensors/boiler-3 --since 10m
  mqtt-bridge find --reason not_authorized --since 23:00 --until 03:00
  mqtt-bridge find 'sensors/#' --since 24h --export csv --columns '{temp:.temperature}' --output day.csv
  mqtt-bridge find 'sensors/#' --data-dir /var/lib/mqtt-bridge";

pub(super) const RESEND: &str = "Examples:
  mqtt-bridge resend --binding telemetry/cloud --since 2h --until 1h --dry-run
  mqtt-bridge resend --binding telemetry/cloud --text 4711
  mqtt-bridge resend --binding telemetry/cloud --state dead_letter --rate 100/s";

pub(super) const DELETE: &str = "Examples:
  mqtt-bridge delete --where '.customer==42' --dry-run
  mqtt-bridge delete --key ORDER-4711
  mqtt-bridge delete --state dead_letter --until 7d    # given up a week ago or earlier
  mqtt-bridge delete --binding telemetry/old --keep-archive";

pub(super) const ACTIONS: &str = "Examples:
  mqtt-bridge actions --since 2h
  mqtt-bridge actions --who alice --action delete";

pub(super) const TAP: &str = "Examples:
  mqtt-bridge tap telemetry
  mqtt-bridge tap 'sensors/#' --payload --count 10";

pub(super) const INJECT: &str = "Examples:
  mqtt-bridge inject telemetry sensors/boiler 21.5 --wait 10s";

/// Lists the commands of `root` under the headings of [`GROUPS`]. clap has only one heading for
/// commands, so it renders each group as the help of a command of its own.
pub(super) fn with_groups(root: Command) -> Command {
    let header = *root.get_styles().get_header();
    let mut template = "{about}\n\n{usage-heading} {usage}\n\n".to_owned();
    let help = Command::new("help").about("Show the help of a command");
    for (heading, names) in GROUPS {
        let commands = names.iter().filter_map(|name| match *name {
            "help" => Some(&help),
            name => root.find_subcommand(name),
        });
        let mut group = Command::new("group")
            .disable_help_subcommand(true)
            .help_template("{subcommands}");
        for (order, command) in commands.enumerate() {
            group = group.subcommand(command.clone().display_order(order));
        }
        // Writing into a String cannot fail.
        let _ = writeln!(
            template,
            "{header}{heading}:{header:#}\n{}",
            group.render_help().ansi()
        );
    }
    let _ = write!(
        template,
        "{header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    root.help_template(template)
}
