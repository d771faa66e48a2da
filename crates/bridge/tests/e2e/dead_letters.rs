//! The store of dead letters, and the ways out of it.

mod capacity;
mod export;
mod redrive;
