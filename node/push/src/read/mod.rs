//! Reads a project from its folder. This needs no node.

mod api;
pub mod bundles;
pub(crate) mod checkout;
pub(crate) mod content;
mod endpoints;
mod entries;
mod keys;
pub(crate) mod migrations;
mod package;
mod project_file;
mod schemas;
mod sign_in;
pub mod tree;
mod triggers;
