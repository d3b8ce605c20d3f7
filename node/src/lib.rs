//! The `commons` binary and library: configuration, command line, doors, and how they are wired to the services.

pub mod accounts;
mod admin;
pub mod assembly;
pub mod cli;
mod damage;
pub mod dev;
pub mod door;
mod formats;
mod forming;
mod gossiping;
pub mod http;
mod joining;
mod kept;
mod linked;
pub mod observe;
mod open_files;
pub mod outbound;
mod peers;
mod recover;
pub mod repair;
mod room;
pub mod rpc;
#[cfg(test)]
mod secrecy;
pub mod start;
mod status;
mod twins;
mod words;
