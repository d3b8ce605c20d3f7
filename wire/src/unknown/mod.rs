//! The policy for fields of a JSON request that its endpoint does not have.
//!
//! Existing programs send harmless extra fields, so an unknown field is normally ignored and reported. It is refused
//! with 400 `unknown_field` when ignoring it could change what the call acts on:
//!
//! - on a destructive call, if a target is left to its default or to "all";
//! - on any call, if it resembles a target or filter that the request does not give;
//! - in a nested object, if it gives another value to a target of the whole request;
//! - always, in [strict](Strictness::Strict) mode.
//!
//! If two spellings of a field have different values, the one that is not used is reported too, but never refused.
//!
//! A *target* is a field that selects what the call acts on, such as `id`, `path` or `table`. A call is *destructive*
//! if [its endpoint is](crate::Request::DESTRUCTIVE). Targets are derived from the endpoint table and the request
//! schema, so a service does not declare them. Free-form JSON has no unknown fields. The entry point is
//! [`Versions::unknown_fields`](crate::extension::Versions::unknown_fields).

mod targets;
#[cfg(test)]
mod tests;

#[doc(hidden)]
pub use crate::names::has_destructive_verb;

use crate::coerce::Coercer;
use crate::coerce::shape::{Message, Shape};
use crate::error::reasons;
use crate::{Endpoint, Error, Reason, names};
use serde_json::{Map, Value};
use targets::Targets;

/// The maximum number of ignored fields that are reported for one request.
const REPORTED_MAX: usize = 32;
/// The maximum number of bytes of a caller's field name that are repeated in a header or an error.
const NAME_BYTES_MAX: usize = 64;

/// Which unknown fields are refused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Strictness {
    /// Only unknown fields that could change what the call acts on are refused.
    #[default]
    Lenient,
    /// All unknown fields are refused.
    Strict,
}

/// An object of the request, with the type that it should have.
#[derive(Clone, Copy)]
struct Object<'a> {
    message: &'a Message,
    given: &'a Map<String, Value>,
}

impl<'a> Object<'a> {
    fn has_unknown(self) -> bool {
        self.given.keys().any(|name| self.message.field(name).is_none())
    }

    fn has_ignored(self) -> bool {
        self.has_unknown() || self.overruled().next().is_some()
    }

    /// Returns those of the `listed` fields that are given as null or as empty text.
    fn empty(self, listed: &'a [(&'a str, Reason)]) -> impl Iterator<Item = (&'a str, Reason)> {
        let empty = self.given.iter().filter(|(_, value)| value.is_null() || value.as_str() == Some(""));
        let fields = empty.filter_map(move |(name, _)| self.message.field(name));
        fields.filter_map(move |field| listed.iter().find(|(name, _)| *name == field.name).copied())
    }

    /// Returns the names whose values coercion drops in favour of another spelling of the same field. It prefers the
    /// declared name, and then the first alias.
    fn overruled(self) -> impl Iterator<Item = &'a String> {
        let Object { message, given } = self;
        let aliased = given.iter().filter(move |(name, value)| !value.is_null() && !message.exact.contains_key(*name));
        aliased.clone().filter_map(move |(name, value)| {
            let at = message.aliases.get(name)?;
            let declared = given.get(&message.fields[*at].name).filter(|value| !value.is_null());
            let first = || aliased.clone().find(|(other, _)| message.aliases.get(*other) == Some(at)).map(|it| it.1);
            (declared.or_else(first) != Some(value)).then_some(name)
        })
    }
}

/// A path into the request. It lives on the stack, so a request without unknown fields allocates nothing.
enum Path<'a> {
    Root,
    Field(&'a Path<'a>, &'a str),
    /// Any item of a list, or any value of a map.
    Item(&'a Path<'a>),
}

pub(crate) fn check(
    endpoint: &Endpoint,
    schema: &Coercer,
    request: &Value,
    strictness: Strictness,
) -> Result<Vec<String>, Error> {
    let mut ignored = vec![];
    let root = match (schema.bare(schema.root()), request) {
        (Shape::Message(message), Value::Object(given)) => Some(Object { message, given }),
        _ => None,
    };
    visit(schema, schema.root(), request, &Path::Root, &mut |object, path| {
        if !object.has_ignored() {
            return Ok(());
        }
        let targets = Targets::of(endpoint, schema, object, matches!(path, Path::Root));
        let unknown = || object.given.iter().filter(|(name, _)| object.message.field(name).is_none());
        let refuse = |name: &str, advice: String| {
            Err(reasons::UNKNOWN_FIELD.refuse(format!("unknown field `{}`: {advice}", path.to(name))))
        };
        for (name, value) in unknown() {
            if let Some(intended) = targets.resembled_by(name, value) {
                return refuse(name, format!("did you mean `{}`?", path.to(&intended)));
            }
            let enclosing = root.as_ref().filter(|_| !matches!(path, Path::Root));
            if let Some(target) = enclosing.and_then(|root| root.overridden_by(schema, name, value)) {
                return refuse(name, format!("`{target}` applies to the whole call; set it at the top level only"));
            }
        }
        for (name, value) in unknown() {
            if let Some(advice) = targets.destructive_default().filter(|_| !value.is_null()) {
                return refuse(name, advice);
            }
            if strictness == Strictness::Strict {
                let nearest = object.message.fields.iter().find(|field| names::is_misspelling(name, &field.name));
                let guess = nearest.map(|field| format!("; did you mean `{}`?", path.to(&field.name)));
                return refuse(name, format!("strict mode refuses every unknown field{}", guess.unwrap_or_default()));
            }
        }
        for name in unknown().map(|(name, _)| name).chain(object.overruled()) {
            if ignored.len() < REPORTED_MAX {
                let path = path.to(name);
                if !ignored.contains(&path) {
                    ignored.push(path);
                }
            }
        }
        Ok(())
    })?;
    Ok(ignored)
}

pub(crate) fn is_plain(schema: &Coercer, request: &Value, never_empty: &[(&str, Reason)]) -> bool {
    let mut stop = |object: Object, _: &Path| {
        if object.has_ignored() || object.empty(never_empty).next().is_some() { Err(Error::default()) } else { Ok(()) }
    };
    visit(schema, schema.root(), request, &Path::Root, &mut stop).is_ok()
}

pub(crate) fn empty_fields(schema: &Coercer, request: &Value, never_empty: &[(&str, Reason)]) -> Vec<(String, Reason)> {
    let mut found = std::collections::BTreeMap::new();
    let _ = visit(schema, schema.root(), request, &Path::Root, &mut |object, path| {
        found.extend(object.empty(never_empty).map(|(name, reason)| (path.to(name), reason)));
        Ok(())
    });
    found.into_iter().collect()
}

/// Calls `found` for each object in `value` that has declared fields.
fn visit(
    schema: &Coercer,
    shape: &Shape,
    value: &Value,
    path: &Path,
    found: &mut dyn FnMut(Object, &Path) -> Result<(), Error>,
) -> Result<(), Error> {
    match (schema.bare(shape), value) {
        (Shape::Message(message), Value::Object(given)) => {
            found(Object { message, given }, path)?;
            given.iter().try_for_each(|(name, value)| match message.field(name) {
                Some(field) => visit(schema, &field.shape, value, &Path::Field(path, &field.name), found),
                None => Ok(()),
            })
        }
        (Shape::List(item), Value::Array(items)) => {
            items.iter().try_for_each(|value| visit(schema, item, value, &Path::Item(path), found))
        }
        (Shape::Map(item), Value::Object(items)) => {
            items.values().try_for_each(|value| visit(schema, item, value, &Path::Item(path), found))
        }
        // Queries and forms give a nested object or list as JSON text.
        (shape @ (Shape::Message(_) | Shape::List(_) | Shape::Map(_)), Value::String(text)) => {
            match serde_json::from_str(text) {
                Ok(value @ (Value::Object(_) | Value::Array(_))) => visit(schema, shape, &value, path, found),
                _ => Ok(()),
            }
        }
        _ => Ok(()),
    }
}

/// Returns a copy of `request` without the fields that `schema` lacks, or `None` if it has no such field.
pub(crate) fn without_unknown(schema: &Coercer, request: &Value) -> Option<Value> {
    let mut stop = |object: Object, _: &Path| if object.has_unknown() { Err(Error::default()) } else { Ok(()) };
    visit(schema, schema.root(), request, &Path::Root, &mut stop).err()?;
    let mut known = request.clone();
    prune(schema, schema.root(), &mut known);
    Some(known)
}

fn prune(schema: &Coercer, shape: &Shape, value: &mut Value) {
    match (schema.bare(shape), value) {
        (Shape::Message(message), Value::Object(given)) => {
            given.retain(|name, value| message.field(name).map(|field| prune(schema, &field.shape, value)).is_some());
        }
        (Shape::List(item), Value::Array(items)) => items.iter_mut().for_each(|value| prune(schema, item, value)),
        (Shape::Map(item), Value::Object(items)) => items.values_mut().for_each(|value| prune(schema, item, value)),
        _ => {}
    }
}

impl Path<'_> {
    /// Returns the path of the field `name` of the object at this path, in visible ASCII without commas.
    fn to(&self, name: &str) -> String {
        let mut path = self.text();
        if !path.is_empty() {
            path.push('.');
        }
        for byte in name.bytes().take(NAME_BYTES_MAX) {
            match byte.is_ascii_graphic() && !b",%`\"".contains(&byte) {
                true => path.push(char::from(byte)),
                false => path.push_str(&format!("%{byte:02X}")),
            }
        }
        path
    }

    fn text(&self) -> String {
        match self {
            Path::Root => String::new(),
            Path::Field(outer, name) => outer.to(name),
            Path::Item(outer) => format!("{}[]", outer.text()),
        }
    }
}
