//! Reads a project from its folder. This needs no node.

pub mod bundles;
pub(crate) mod checkout;
pub(crate) mod content;
mod entries;
pub(crate) mod migrations;
mod package;
mod project_file;
mod schemas;
pub mod tree;
