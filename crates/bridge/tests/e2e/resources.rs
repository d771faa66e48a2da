//! The budgets of disk and memory.

mod disk;
mod disk_faults;
mod many_routes;
mod memory;
mod requests;
