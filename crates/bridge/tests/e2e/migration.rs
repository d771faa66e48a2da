//! The switch from Mosquitto's bridge, and upgrades from earlier releases.

mod mosquitto;
mod releases;
