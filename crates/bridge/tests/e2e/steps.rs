//! Steps in the running program.

mod faults;
mod stateful;
