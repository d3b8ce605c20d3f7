//! The types that all parts of a push share. Nothing here has I/O.
//!
//! A [`project`] has *entries*, such as one database or one function. Each is of one [`kind`], and its settings are a
//! [`spec`]. A [`snapshot`] has the [`live`] state of those entries in the account, and a plan has a [`step`] for each.
//! What the services cannot return, a push stores in [`notes`].

pub mod archive;
pub mod database;
pub(crate) mod declared;
pub(crate) mod diff;
pub(crate) mod earlier;
pub mod features;
pub mod file;
pub(crate) mod generation;
pub mod history;
mod implied;
pub(crate) mod indexes;
pub mod json_schema;
pub mod kind;
pub(crate) mod live;
pub(crate) mod migration;
pub(crate) mod notes;
pub mod package;
pub mod project;
pub mod render;
pub(crate) mod secrets;
pub(crate) mod snapshot;
pub mod spec;
pub(crate) mod step;
pub mod trigger;
pub(crate) mod variables;
