//! Steps in the running program.

mod faults;
mod sample;
mod stateful;
