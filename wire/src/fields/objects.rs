//! Walks the objects of a JSON request that have declared fields.

use crate::Error;
use crate::coerce::Coercer;
use crate::coerce::shape::{Message, Shape};
use serde_json::{Map, Value};

/// The maximum number of bytes of a caller's field name that are repeated in an error.
const NAME_BYTES_MAX: usize = 64;

/// An object of the request, with the type that it should have.
#[derive(Clone, Copy)]
pub struct Object<'a> {
    pub message: &'a Message,
    pub given: &'a Map<String, Value>,
}

impl<'a> Object<'a> {
    /// Returns the request itself, unless it is not an object.
    pub fn root(schema: &'a Coercer, request: &'a Value) -> Option<Object<'a>> {
        match (schema.bare(schema.root()), request) {
            (Shape::Message(message), Value::Object(given)) => Some(Object { message, given }),
            _ => None,
        }
    }

    /// Returns the given fields that the type lacks.
    pub fn unknown(self) -> impl Iterator<Item = (&'a String, &'a Value)> {
        self.given.iter().filter(move |(name, _)| self.message.field(name).is_none())
    }

    /// Returns two spellings of one field that have different values. Null counts as not given.
    pub fn ambiguous(self) -> Option<(&'a String, &'a String)> {
        let Object { message, given } = self;
        let present = || given.iter().filter(|(_, value)| !value.is_null());
        let place = |name: &str| message.exact.get(name).or_else(|| message.aliases.get(name));
        present().filter(|(name, _)| !message.exact.contains_key(*name)).find_map(|(alias, value)| {
            let at = message.aliases.get(alias)?;
            let (other, _) = present().find(|(other, others)| place(other) == Some(at) && *others != value)?;
            Some((other, alias))
        })
    }

    /// Returns the declared names of the fields that are given as null or as empty text.
    pub fn empty(self) -> impl Iterator<Item = &'a str> {
        let empty = self.given.iter().filter(|(_, value)| value.is_null() || value.as_str() == Some(""));
        empty.filter_map(move |(name, _)| Some(self.message.field(name)?.name.as_str()))
    }
}

/// A path into the request. It lives on the stack, so a valid request allocates nothing.
pub enum Path<'a> {
    Root,
    Field(&'a Path<'a>, &'a str),
    /// Any item of a list, or any value of a map.
    Item(&'a Path<'a>),
}

impl Path<'_> {
    pub fn is_root(&self) -> bool {
        matches!(self, Path::Root)
    }

    /// Returns the path of the field `name` of the object at this path, in visible ASCII.
    pub fn to(&self, name: &str) -> String {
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

type Found<'a> = &'a mut dyn FnMut(Object, &Path) -> Result<(), Error>;

/// Calls `found` for each object in `request` that has declared fields, until it fails.
pub fn visit_all(schema: &Coercer, request: &Value, found: Found) -> Result<(), Error> {
    visit(schema, schema.root(), request, &Path::Root, found)
}

fn visit(schema: &Coercer, shape: &Shape, value: &Value, path: &Path, found: Found) -> Result<(), Error> {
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
