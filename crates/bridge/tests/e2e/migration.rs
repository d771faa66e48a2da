//! The switch from Mosquitto's bridge, and upgrades from earlier releases.

mod documents;
mod mosquitto;
mod releases;
