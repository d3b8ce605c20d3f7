//! Runs migrations, and reopens them when their release is undone.

mod conversion;
mod heartbeat;
pub mod progress;
pub mod runner;
mod script;
pub mod writers;
