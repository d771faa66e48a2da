//! The budgets of disk and memory.

mod disk;
mod many_routes;
mod memory;
