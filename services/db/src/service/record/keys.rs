//! Lists of keys, which define sort orders and indexes: `team, due desc`, `lower(email)` or `items(tags)`.
//!
//! The canonical text of a list joins [canonical fields](super::field) with commas. The canonical text of one ascending
//! field is that field.

use super::field;
use sdk::Result;
use service_support_query::sort_key::Direction;

/// The maximum number of keys in a sort order, an index or a grouping.
pub const KEYS_MAX: usize = 4;

#[derive(Clone, Debug, PartialEq)]
pub struct Key {
    pub field: String,
    pub is_descending: bool,
    /// Whether the key is `items(field)`, which has one value for each item of an array.
    pub has_items: bool,
}

impl Key {
    pub fn direction(&self) -> Direction {
        if self.is_descending { Direction::Descending } else { Direction::Ascending }
    }

    /// Splits off the direction and `items()`, and leaves the field as it is written.
    pub fn split(text: &str) -> Key {
        let without = |end: &str| without(text, end);
        let (rest, is_descending) = (without(" desc").or(without(" asc")).unwrap_or(text), without(" desc").is_some());
        let call = rest.split_at_checked("items(".len()).filter(|(name, _)| name.eq_ignore_ascii_case("items("));
        let array = call.and_then(|(_, inner)| inner.strip_suffix(')')).map(str::trim);
        Key { field: array.unwrap_or(rest).into(), is_descending, has_items: array.is_some() }
    }

    /// Returns the key's text without its direction.
    pub fn name(&self) -> String {
        if self.has_items { format!("items({})", self.field) } else { self.field.clone() }
    }

    pub fn text(&self) -> String {
        if self.is_descending { self.name() + " desc" } else { self.name() }
    }
}

/// Returns `text` without its ending, if that is `end` in any case.
pub fn without<'a>(text: &'a str, end: &str) -> Option<&'a str> {
    let (rest, last) = text.split_at_checked(text.len().checked_sub(end.len())?)?;
    last.eq_ignore_ascii_case(end).then(|| rest.trim_end())
}

/// Splits a list at the commas that are not within a quoted name.
pub fn items(text: &str) -> impl Iterator<Item = &str> {
    let mut quote = None;
    text.split(move |c: char| {
        match quote {
            None if c == '`' || c == '"' => quote = Some(c),
            Some(open) if open == c => quote = None,
            _ => {}
        }
        c == ',' && quote.is_none()
    })
}

/// Parses a list as a caller wrote it.
pub fn parse(text: &str) -> Result<Vec<Key>> {
    let key = |written: &str| {
        let key = Key::split(written.trim());
        Ok(Key { field: field::canonical(&key.field)?, ..key })
    };
    items(text).map(key).collect()
}

/// Returns the keys of a canonical text.
pub fn of(text: &str) -> Vec<Key> {
    items(text).filter(|item| !item.is_empty()).map(Key::split).collect()
}

/// Returns the canonical text of a list.
pub fn text(keys: &[Key]) -> String {
    keys.iter().map(Key::text).collect::<Vec<_>>().join(",")
}

/// Reverses the direction of every key if the last key is descending, and returns whether it did.
pub fn end_ascending(keys: &mut [Key]) -> bool {
    let is_reversed = keys.last().is_some_and(|last| last.is_descending);
    keys.iter_mut().for_each(|key| key.is_descending ^= is_reversed);
    is_reversed
}

/// Whether a list has several keys or an `items()` key.
pub fn is_compound(keys: &[Key]) -> bool {
    keys.len() > 1 || keys.iter().any(|key| key.has_items)
}
