//! The endpoints of `package`.

use super::endpoint::{ByName, Command, Nothing, Query, command, query};
use crate::document::{Document, Map, to_value};
use crate::model::snapshot::Compatibility;
use crate::model::spec::Interface;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeSet;

pub const READ: Query<ByName, StoredInstallation> = query("package.Read");
pub const LIST: Query<Nothing, serde::de::IgnoredAny> = query("package.List");
pub const DESCRIBE: Query<Nothing, Interfaces> = query("package.Describe");
pub const CHECK: Query<DryRun, Compatibility> = query("package.Prepare");
pub const PREPARE: Command<Install> = command("package.Prepare");
pub const ACTIVATE: Command<Install> = command("package.Activate");
pub const REMOVE: Command<ByName> = command("package.Remove");

#[derive(Deserialize)]
pub struct StoredInstallation {
    pub installation: InstallationState,
    #[serde(deserialize_with = "without_unused_keys")]
    pub interface: Interface,
}

/// A reply may spell out every key that its node knows, while a project's interface has the newer ones only if it uses them.
fn without_unused_keys<'de, D: Deserializer<'de>>(from: D) -> Result<Interface, D::Error> {
    let stored: service_package::Interface = Deserialize::deserialize(from)?;
    Ok(Interface::parse(to_value(&stored)))
}

#[derive(Deserialize)]
pub struct InstallationState {
    pub id: String,
    pub status: String,
    pub grants: Vec<String>,
    #[serde(default)]
    pub project: bool,
    #[serde(default)]
    pub secrets: BTreeSet<String>,
}

#[derive(Default, Deserialize)]
pub struct Interfaces {
    pub interfaces: Map<serde::de::IgnoredAny>,
}

#[derive(Serialize)]
pub struct Install {
    name: String,
    interface: Interface,
    #[serde(skip_serializing_if = "Option::is_none")]
    grants: Option<Vec<String>>,
    breaking: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    project: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    secrets: Option<BTreeSet<String>>,
}

#[derive(Serialize)]
pub struct DryRun {
    #[serde(flatten)]
    request: Install,
    dry_run: bool,
}

impl Install {
    /// The planner decides on breaking changes under the account's lock, so the cluster need not.
    pub fn new(name: &str, interface: &Interface, grants: Option<Vec<String>>) -> Install {
        Install {
            name: name.into(),
            interface: interface.clone(),
            grants,
            breaking: true,
            project: false,
            secrets: None,
        }
    }

    /// Returns the request that prepares a project's own endpoints.
    pub fn of_project(name: &str, interface: &Interface) -> Install {
        Install { project: true, ..Install::new(name, interface, None) }
    }

    /// Replaces the keys of the host's secrets that the installation may read, unless they are `None`.
    pub fn secrets(self, secrets: Option<BTreeSet<String>>) -> Install {
        Install { secrets, ..self }
    }

    pub fn dry_run(self) -> DryRun {
        DryRun { request: self, dry_run: true }
    }
}
