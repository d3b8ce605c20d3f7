//! How the fields of a JSON request are read. A request means the same whoever sends it, and is refused with 400 if it
//! might not do what it says:
//!
//! - It has a field that its endpoint lacks, at any depth. Free-form JSON has no unknown fields.
//! - It gives different values to two spellings of one field.
//! - It gives a *target* as null or as empty text. A target is a field that selects what the call acts on, such as `id`
//!   or `path`. Endpoint tables declare those that would otherwise stand for everything or for a default.
//!
//! The entry points are [`Endpoint::check_json`] and [`Endpoint::read_json`].

mod integer_ids;
mod objects;
mod peers;
mod targets;
#[cfg(test)]
mod tests;

use crate::coerce::Origin;
use crate::coerce::shape::camel_case;
use crate::endpoint::property::Property;
use crate::error::reasons::{BAD_FIELD, UNKNOWN_FIELD};
use crate::{Endpoint, Error, Reason, exact, names};
use objects::{Object, Path, visit_all};
use serde_json::Value;
use targets::Targets;

impl Endpoint {
    /// Applies the [rules for fields](self) to a request as its caller sent it, before coercion.
    pub fn check_json(&self, request: &Value) -> Result<(), Error> {
        let checked = visit_all(self.request_schema(), request, &mut |object, path| {
            self.check_known(request, object, path)?;
            check_spellings(object, path)?;
            self.check_targets(object, path)
        });
        checked.map_err(|error| error.at(&self.id()))
    }

    /// Checks a caller's request with [`Endpoint::check_json`], and returns it in the binary encoding.
    pub fn read_json(&self, request: Value) -> Result<Vec<u8>, Error> {
        self.check_json(&request)?;
        self.encode_json(request)
    }

    /// Coerces and encodes a request whose fields have been checked.
    pub fn encode_json(&self, mut request: Value) -> Result<Vec<u8>, Error> {
        self.normalize_integers(&mut request);
        let strict = self.request_schema().coerce(request, Origin::Json).map_err(Error::from);
        strict.and_then(self.request_from_json).map_err(|error| error.at(&self.id()))
    }

    /// Turns [integer ids](Property::IntegerIds) into text, and rounds the big integers of typed fields. Call this
    /// before you coerce a part of a request yourself.
    pub fn normalize_integers(&self, request: &mut Value) {
        if self.has(Property::IntegerIds) {
            integer_ids::to_text(self.request_schema(), request);
        }
        exact::restrict(request, self.request_schema());
    }

    /// Returns the reason with which a null or empty value of the field is refused, if it is a declared target.
    pub fn target(&self, field: &str) -> Option<Reason> {
        self.properties().find_map(|property| match property {
            Property::NeverEmpty(name) => (name == field).then_some(BAD_FIELD),
            Property::Targets(all) => all.iter().find(|(name, _)| *name == field).map(|(_, reason)| *reason),
            _ => None,
        })
    }

    /// Returns whether `name` spells a [read-only field](Property::IgnoresReadOnly) that the endpoint ignores.
    pub fn ignores(&self, name: &str) -> bool {
        self.properties().any(|property| match property {
            Property::IgnoresReadOnly(fields) => fields.iter().any(|field| *field == name || camel_case(field) == name),
            _ => false,
        })
    }

    fn check_known(&self, request: &Value, object: Object, path: &Path) -> Result<(), Error> {
        let Some((name, value)) = object.unknown().find(|(name, _)| !(path.is_root() && self.ignores(name))) else {
            return Ok(());
        };
        let advice = self.advice(request, object, path, name, value);
        Err(UNKNOWN_FIELD.refuse(format!("unknown field `{}`: {advice}", path.to(name))))
    }

    /// Says what the caller may have meant by the unknown field `name`.
    fn advice(&self, request: &Value, object: Object, path: &Path, name: &str, value: &Value) -> String {
        let (schema, fields) = (self.request_schema(), &object.message.fields);
        let misspelt = || fields.iter().find(|field| names::is_misspelling(name, &field.name));
        let resembled = Targets::of(self, schema, object, path.is_root()).resembled_by(name, value);
        if let Some(intended) = resembled.or_else(|| misspelt().map(|field| field.name.clone())) {
            return format!("did you mean `{}`?", path.to(&intended));
        }
        let enclosing = Object::root(schema, request).filter(|_| !path.is_root());
        if let Some(target) = enclosing.as_ref().and_then(|root| root.overridden_by(schema, name, value)) {
            return format!("`{target}` applies to the whole call; set it at the top level only");
        }
        let declared: Vec<String> = fields.iter().map(|field| format!("`{}`", field.name)).collect();
        if declared.is_empty() {
            return "no fields are expected here".into();
        }
        format!("the fields are {}", declared.join(", "))
    }

    fn check_targets(&self, object: Object, path: &Path) -> Result<(), Error> {
        match object.empty().find_map(|field| Some((field, self.target(field)?))) {
            Some((field, reason)) => Err(reason.refuse(format!("{}: must not be null or empty", path.to(field)))),
            None => Ok(()),
        }
    }
}

fn check_spellings(object: Object, path: &Path) -> Result<(), Error> {
    let Some((one, other)) = object.ambiguous() else { return Ok(()) };
    let (one, other) = (path.to(one), path.to(other));
    Err(BAD_FIELD.refuse(format!("{one}: is ambiguous, because `{other}` is the same field and has another value")))
}
