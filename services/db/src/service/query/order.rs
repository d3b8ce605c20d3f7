//! Sort orders: up to four keys, as in `status, due desc`.
//!
//! Ties are sorted by id, in the direction of the last key. Steps receive an order whose last key ascends, together
//! with a direction for the whole order.
//!
//! Unlike the key of an index, that of an order can be `count(path)` or a [distance], and can end in `nulls first` or
//! `nulls last`. The canonical form of such an ending is `low(key)` or `high(key)`, after where its nulls belong.

use super::distance;
use crate::api::BAD_ORDER;
use crate::api::inner::StepRequest;
use crate::service::record::field;
use crate::service::record::keys::{self, KEYS_MAX, Key};
use sdk::Result;
use serde_json::Value;
use service_support_query::sort_key::{Direction, SortKey};
use std::borrow::Cow;

/// Converts the `order_by` and `order` of a request to the canonical form, in which the last key ascends.
pub fn requested(order_by: &str, order: &str) -> Result<(String, String)> {
    let direction = Direction::named(order)?;
    if is_reversed(order_by, direction) {
        let why = "order: desc reverses what orderBy states. Write each direction in orderBy, and leave out order";
        return Err(BAD_ORDER.because(why));
    }
    let mut is_descending = direction == Direction::Descending;
    let mut canonical = order_by.to_string();
    if !order_by.is_empty() && !field::is_plain_name(order_by) {
        let invalid = |why: &str| BAD_ORDER.because(format!("invalid ordering: {order_by}{why}"));
        let advice = || if order_by.contains("distance(") { format!(": {}", distance::FORM) } else { String::new() };
        let mut list: Vec<Key> =
            keys::items(order_by).map(parse_key).collect::<Option<_>>().ok_or_else(|| invalid(&advice()))?;
        if list.len() > KEYS_MAX {
            return Err(invalid(&format!(" has more than {KEYS_MAX} keys")));
        }
        is_descending ^= keys::end_ascending(&mut list);
        canonical = keys::text(&list);
    }
    Ok((canonical, if is_descending { "desc".into() } else { String::new() }))
}

fn parse_key(written: &str) -> Option<Key> {
    let written = written.trim();
    let nulls = |end: &str| keys::without(keys::without(written, end)?, " nulls");
    let (first, last) = (nulls(" first"), nulls(" last"));
    let key = Some(Key::split(first.or(last).unwrap_or(written))).filter(|key| !key.has_items)?;
    let call = ["count", "unaccent"].into_iter().find_map(|name| Some((name, argument(&key.field, name)?)));
    let mut field = match (call, distance::of_key(&key.field)) {
        (Some((name, path)), _) => format!("{name}({})", field::canonical_path(path.trim()).ok()?),
        (_, Some((path, point))) => distance::key(&field::canonical_path(path).ok()?, point),
        _ => field::canonical(&key.field).ok()?,
    };
    if first.or(last).is_some() {
        field = format!("{}({field})", if last.is_some() == key.is_descending { "low" } else { "high" });
    }
    Some(Key { field, ..key })
}

/// Returns the argument if `field` is a call of the function `name`.
pub fn argument<'a>(field: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = field.split_at_checked(name.len()).filter(|(start, _)| start.eq_ignore_ascii_case(name))?;
    rest.strip_prefix('(')?.strip_suffix(')')
}

/// Whether a request's `order` reverses a direction, or a place for nulls, that its `order_by` states.
fn is_reversed(order_by: &str, direction: Direction) -> bool {
    let has_ending = |written: &str| {
        let ends_in = |end: &str| keys::without(written.trim(), end).is_some();
        ends_in(" asc") || ends_in(" desc") || parse_key(written).is_some_and(|key| source(&key) != key.field)
    };
    direction == Direction::Descending && keys::items(order_by).any(has_ending)
}

/// Returns the function that puts the nulls of a key last, if the whole order has this direction.
fn last(key: &Key, direction: Direction) -> &'static str {
    if key.direction() == direction { "high" } else { "low" }
}

/// Adds `nulls last` to each key of a step's order that does not place its nulls.
pub fn with_nulls_last(step: StepRequest) -> Result<StepRequest> {
    let (mut list, direction) = (keys::of(&step.order_by), Direction::named(&step.order)?);
    for key in list.iter_mut().filter(|key| source(key) == key.field) {
        key.field = format!("{}({})", last(key, direction), key.field);
    }
    Ok(StepRequest { order_by: keys::text(&list), ..step })
}

/// If there are keys and all have `nulls last`, returns them without it.
pub fn without_nulls_last(order: &[Key], direction: Direction) -> Option<Vec<Key>> {
    let plain = |key: &Key| Some(Key { field: argument(&key.field, last(key, direction))?.into(), ..*key });
    if order.is_empty() { None } else { order.iter().map(plain).collect() }
}

/// Returns the field, the count or the distance from whose value a key is made.
pub fn source(key: &Key) -> &str {
    argument(&key.field, "low").or(argument(&key.field, "high")).unwrap_or(&key.field)
}

pub fn is_count(key: &Key) -> bool {
    argument(source(key), "count").is_some()
}

/// Whether a [`source`] is a count or a distance, which only a database computes.
pub fn is_computed(source: &str) -> bool {
    argument(source, "count").or(argument(source, "distance")).is_some()
}

/// Returns the position of a record in an order that has at least one key. `value` reads a key's [`source`].
pub fn position<'a>(
    order: &[Key],
    id: &str,
    value: impl Fn(&str) -> Result<Option<Cow<'a, Value>>>,
) -> Result<SortKey> {
    let mut position = SortKey::default();
    for key in order {
        position.0.extend(part(key, &value)?.0);
    }
    Ok(position.then(&SortKey::text(id)))
}

/// Returns the part of a [`position`] that belongs to one key.
pub fn part<'a>(key: &Key, value: impl Fn(&str) -> Result<Option<Cow<'a, Value>>>) -> Result<SortKey> {
    let own = match value(source(key))?.as_deref() {
        None if argument(&key.field, "low").is_some() => SortKey::of(Some(&Value::Null)),
        Some(Value::Null) if argument(&key.field, "high").is_some() => SortKey::of(None),
        value => SortKey::of(value),
    };
    Ok(own.directed(key.direction()))
}
