//! The rules that make an extension a safe stand-in for the endpoint that it extends.

use crate::coerce::Coercer;
use crate::coerce::shape::Shape;
use crate::{Endpoint, Kind};
use serde_json::Value;

/// The maximum depth to which types are compared. The bound is needed because a type may contain itself.
const DEPTH_MAX: usize = 8;

/// Checks `extension` against the `previous` version of its endpoint, and names the first rule that it breaks.
pub fn check(previous: &Endpoint, extension: &Endpoint) -> Result<(), String> {
    let is_stream = |endpoint: &Endpoint| endpoint.kind == Kind::Stream;
    let stores_reply = previous.kind == Kind::Command;
    let rules = [
        (!previous.internal && !extension.internal, "neither may be `internal`; add a new internal endpoint instead"),
        (extension.since > previous.since, "it needs a newer format, declared with `since`"),
        (is_stream(extension) == is_stream(previous), "both or neither must be streams"),
        (extension.reads == previous.reads, "both or neither must be `reads`, because they share token scopes"),
        (extension.sensitive || !previous.sensitive, "it must be `sensitive` too"),
        (extension.frees || !previous.frees, "it must be `frees` too"),
        (extension.body_bytes_max >= previous.body_bytes_max, "its body limit must not be smaller"),
        (!(extension.replaces && stores_reply), "a command stores its reply, so use `extends` and not `replaces`"),
    ];
    let broken = rules.iter().find(|(holds, _)| !holds).map(|(_, rule)| rule.to_string());
    let broken = broken
        .or_else(|| lost_field("request", previous.request, extension.request))
        .or_else(|| lost_field("response", previous.response, extension.response));
    broken.map_or(Ok(()), |rule| Err(format!("{} cannot extend {}: {rule}", extension.name, previous.name)))
}

fn lost_field(side: &str, old: fn() -> Value, new: fn() -> Value) -> Option<String> {
    let (old, new) = (Coercer::of(&old()), Coercer::of(&new()));
    let path = Schemas { old: &old, new: &new }.difference(old.root(), new.root(), 0)?;
    Some(format!("{side}{path} is missing or has another type"))
}

struct Schemas<'a> {
    old: &'a Coercer,
    new: &'a Coercer,
}

impl Schemas<'_> {
    /// Returns the path of the first part of `old` whose values `new` cannot represent.
    fn difference(&self, old: &Shape, new: &Shape, depth: usize) -> Option<String> {
        if depth > DEPTH_MAX {
            return None;
        }
        let holds = match (self.old.bare(old), self.new.bare(new)) {
            (Shape::Message(old), Shape::Message(new)) => {
                return old.fields.iter().find_map(|field| {
                    let inner = match new.exact.get(&field.name) {
                        Some(&at) => self.difference(&field.shape, &new.fields[at].shape, depth + 1)?,
                        None => String::new(),
                    };
                    Some(format!(".{}{inner}", field.name))
                });
            }
            (Shape::List(old), Shape::List(new)) | (Shape::Map(old), Shape::Map(new)) => {
                return self.difference(old, new, depth + 1).map(|inner| format!("[]{inner}"));
            }
            (Shape::Choice(old), Shape::Choice(new)) => old.iter().all(|word| new.contains(word)),
            // Replies show 64-bit integers as strings, so a wider integer is another JSON type.
            (Shape::Int(old), Shape::Int(new)) => (old.min, old.max) == (new.min, new.max),
            (_, Shape::Any) => true,
            (old, new) => std::mem::discriminant(old) == std::mem::discriminant(new),
        };
        (!holds).then(String::new)
    }
}
