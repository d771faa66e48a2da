//! The program of the chapter "Write a transport". `build.rs` takes its code from `docs/dev`.

include!(concat!(env!("OUT_DIR"), "/write-a-transport.rs"));
