//! The program of the chapter "Write a step". `build.rs` takes its code from `docs/dev`.

include!(concat!(env!("OUT_DIR"), "/write-a-step.rs"));
