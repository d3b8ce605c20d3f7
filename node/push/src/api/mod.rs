//! The endpoints that a push calls, with the fields that it sends and reads.
//!
//! The services' own types are not used, because a binary need not compile every service that it can push to.

pub mod calls;
pub mod code;
pub mod db;
pub mod endpoint;
pub mod event;
pub mod package;
pub mod secret;
pub mod settings;
pub mod tokens;
