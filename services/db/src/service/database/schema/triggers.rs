//! The declared triggers of a table, and which changes wake them. [`crate::service::database::events`] publishes those changes.

use super::declared::Declared;
use super::syntax::{NAME_BYTES_MAX, bad, top_level};
use sdk::prelude::*;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// A push needs room for the triggers of two releases.
const TRIGGERS_MAX: usize = 32;
const OPS: [&str; 3] = ["create", "update", "delete"];

/// The triggers of a table, by the consumer group of their function.
pub type Triggers = BTreeMap<String, Trigger>;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Trigger {
    /// An empty list stands for all operations.
    ops: Vec<String>,
    /// The fields of which an update must change one. An empty list stands for all but those with `updated_at`.
    changed: Vec<String>,
}

/// Checks triggers as they were written, and gives their fields the current names.
pub fn parse(place: &str, mut triggers: Triggers, declared: &Declared) -> Result<Triggers> {
    if triggers.len() > TRIGGERS_MAX || triggers.keys().any(|name| name.len() > NAME_BYTES_MAX) {
        let why = format!("a table has at most {TRIGGERS_MAX} triggers, with names of up to {NAME_BYTES_MAX} bytes");
        return Err(bad(place, why));
    }
    for (name, trigger) in &mut triggers {
        if let Some(op) = trigger.ops.iter().find(|op| !OPS.contains(&op.as_str())) {
            return Err(bad(&format!("{place}.{name}.ops"), format!("{op:.64} is not one of {}", OPS.join(", "))));
        }
        for field in &mut trigger.changed {
            top_level(&format!("{place}.{name}.changed"), field)?;
            *field = declared.current(field).to_string();
        }
    }
    Ok(triggers)
}

impl Trigger {
    pub fn has_op(&self, op: &str) -> bool {
        self.ops.is_empty() || self.ops.iter().any(|own| own == op)
    }

    /// Returns whether an update has changed one of the trigger's fields. `is_stamp` finds those with `updated_at`.
    pub fn sees_change(
        &self,
        old: &Map<String, Value>,
        new: &Map<String, Value>,
        is_stamp: impl Fn(&str) -> bool,
    ) -> bool {
        let differs = |field: &String| old.get(field) != new.get(field);
        if self.changed.is_empty() {
            return old.keys().chain(new.keys()).any(|field| field != "id" && !is_stamp(field) && differs(field));
        }
        self.changed.iter().any(differs)
    }
}
