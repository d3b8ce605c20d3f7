//! The two namespaces of groups: the ordinary ones, and those of triggers.
//!
//! They share their tables. The *stored name* of a trigger's group has a prefix that is longer than any ordinary name,
//! so no request can name it. The prefix repeats the last Unicode character, so these names sort after all others.

use super::log::Event;
use crate::api::{NAME_BYTES_MAX, NO_TRIGGER, changes};
use sdk::Result;

const PREFIX_CHARACTER: &str = "\u{10ffff}";
const PREFIX_CHARACTERS: usize = NAME_BYTES_MAX / PREFIX_CHARACTER.len() + 1;

/// Returns the stored name of a trigger's group, such as `function:pay`.
pub fn of_trigger(group: &str) -> String {
    PREFIX_CHARACTER.repeat(PREFIX_CHARACTERS) + group
}

pub fn is_trigger(stored: &str) -> bool {
    stored.len() > NAME_BYTES_MAX
}

/// Returns the name under which the API shows a group.
pub fn shown(stored: &str) -> String {
    if is_trigger(stored) { stored.chars().skip(PREFIX_CHARACTERS).collect() } else { stored.into() }
}

/// Returns whether the event is a [change](changes) that is meant only for other triggers than this group's.
pub fn is_for_others(stored: &str, event: &Event) -> bool {
    if !event.is_change() || !is_trigger(stored) {
        return false;
    }
    let group = shown(stored);
    let woken = event.message.0.get(changes::TRIGGERS_KEY).and_then(|names| names.as_array());
    !woken.into_iter().flatten().any(|name| name.as_str() == group.strip_prefix("function:"))
}

pub fn check_trigger(group: &str) -> Result<()> {
    match group.split_once(':') {
        Some(("function" | "workflow", name)) if !name.is_empty() => Ok(()),
        _ => {
            Err(NO_TRIGGER
                .because(format!("{group:?} is not the group of a trigger: use function:NAME or workflow:NAME")))
        }
    }
}
