//! The two namespaces of groups: the ordinary ones, and those of triggers.
//!
//! They share their tables. The *stored name* of a trigger's group has a prefix that begins with the last Unicode
//! noncharacter, which is reserved for a program's internal use. These names therefore sort after the ordinary ones.

use crate::api::{NO_GROUP, NO_TRIGGER};
use sdk::Result;

const TRIGGER_PREFIX: &str = "\u{10ffff}trigger/";

/// Returns the stored name of a trigger's group, such as `function:pay`.
pub fn of_trigger(group: &str) -> String {
    format!("{TRIGGER_PREFIX}{group}")
}

pub fn is_trigger(stored: &str) -> bool {
    stored.starts_with(TRIGGER_PREFIX)
}

/// Returns the name under which the API shows a group.
pub fn shown(stored: &str) -> String {
    stored.strip_prefix(TRIGGER_PREFIX).unwrap_or(stored).into()
}

/// Keeps callers from reaching a trigger's group by its stored name.
pub fn check_ordinary(group: &str) -> Result<()> {
    if is_trigger(group) { Err(NO_GROUP.because("group: this name is reserved")) } else { Ok(()) }
}

pub fn check_trigger(group: &str) -> Result<()> {
    match group.split_once(':') {
        Some(("function" | "workflow", name)) if !name.is_empty() => Ok(()),
        _ => Err(NO_TRIGGER.because("group: the group of a trigger is named function:NAME or workflow:NAME")),
    }
}
