//! Finds the targets (fields that select what a call acts on) and filters that a request leaves out, and decides
//! whether an unknown field was meant as one of them. This only improves the message of a refusal.

use super::objects::Object;
use crate::coerce::Coercer;
use crate::coerce::shape::{Field, Shape};
use crate::names::{self, has, words};
use crate::{Endpoint, Kind};
use serde_json::Value;

/// On every endpoint, a field whose name ends in one of these words is a target or a precondition, such as `version`.
const TARGETS: &str = "id key path project table index query prefix topic channel group player namespace bucket \
    collection folder filter parent purpose upload location region category date version match";
/// On an endpoint that reads stored data, every field is a filter except those that only shape the reply.
const PRESENTATION: &str = "limit cursor offset order orderby sort format field highlight facet explain expirein";
/// On a destructive endpoint, every text field is a target except those that start with one of these words. Omitting
/// such a field cannot destroy anything beyond what the other targets select.
const QUALIFIERS: &str = "if version etag cursor reason note comment description idempotency upload";
/// An unknown `…_id` that starts with one of these words identifies the request or its cause, and not a target.
const TRACING: &str = "request req trace span correlation client idempotency transaction tx order invoice payment \
    external reference ref device app session";
/// Names for a query field. Callers also send such a field to list endpoints that accept only specific filters.
const QUERIES: &str = "query q filter where search";
/// Generic words for the object that a call acts on. Callers put them before `id` or use them instead of it.
const THINGS: &str = "account record entity item doc document object row entry target job link message";
/// Unknown objects with these names hold the caller's own data, and not misplaced fields of the request.
const ANNOTATIONS: &str = "metadata meta context extra trace debug client";

/// The targets and filters that one object of a request does not give.
pub struct Targets {
    service: String,
    missing: Vec<Target>,
    /// The missing targets of nested objects. Each has its name without separators and its path, such as `project` and
    /// `file.project`.
    nested: Vec<(String, String)>,
}

struct Target {
    name: String,
    joined: String,
    stem: String,
    /// Whether the field is an identifier, such as `id` or `group_id`.
    is_id: bool,
    /// Whether the field names the main subject of the call, so that any unknown identifier field may have been meant
    /// as this field.
    is_subject: bool,
    /// If the field is a filter, the other stems that callers may use for it: its first word (`email` for
    /// `email_prefix`), and any synonym of "query" if the endpoint has no query field.
    filter_words: String,
}

impl Targets {
    pub fn of(endpoint: &Endpoint, schema: &Coercer, object: Object, is_root: bool) -> Targets {
        let service = words(endpoint.service).concat();
        let destroys = is_root && endpoint.destructive;
        let filters = is_root && endpoint.reads && endpoint.kind != Kind::Local;
        let is_key = |field: &Field| is_root && endpoint.key.split([' ', ',']).any(|word| word == field.name);
        // A key such as "id or shortURL" needs only one of its fields.
        let has_key = object.message.fields.iter().any(|field| is_key(field) && object.gives(field));
        let has_alternative =
            |field: &Field| has_key && is_key(field) && endpoint.key.contains(" or ") || object.gives_instead_of(field);
        let mut missing = vec![];
        for field in object.message.fields.iter().filter(|field| !object.gives(field) && !has_alternative(field)) {
            let words = words(&field.name);
            let (joined, last) = (words.concat(), words.last().map_or("", String::as_str));
            let first = words.first().map_or("", String::as_str);
            let selects = is_text(schema, &field.shape) && !has(QUALIFIERS, first);
            let is_target = is_key(field)
                || has(TARGETS, last) && joined != "idempotencykey"
                || has("name to", &joined) && field.must_be_given
                || joined == "to" && endpoint.kind == Kind::Command
                || filters && !has(PRESENTATION, &joined)
                || destroys && selects;
            if is_target {
                let creates = endpoint.key.ends_with("new");
                let is_lookup = (filters || destroys) && !has_key && joined == "id";
                let filter_words = match (filters && selects && !is_key(field), object.message.field("query")) {
                    (false, _) => String::new(),
                    (true, Some(_)) => first.to_string(),
                    (true, None) => format!("{first} {QUERIES}"),
                };
                missing.push(Target {
                    filter_words,
                    name: field.name.clone(),
                    stem: names::stem(&words, &service),
                    is_id: last == "id",
                    is_subject: is_key(field) && !creates || is_lookup,
                    joined,
                });
            }
        }
        Targets { service, missing, nested: nested(schema, object) }
    }

    /// Returns the missing target that the unknown field `name` probably stands for.
    pub fn resembled_by(&self, name: &str, value: &Value) -> Option<String> {
        if is_empty(value) {
            return None;
        }
        let words = words(name);
        let (joined, stem) = (words.concat(), names::stem(&words, &self.service));
        let names_an_id = joined.ends_with("id") && words.len() > 1 && !has(TRACING, &words[0]);
        let names_the_thing = joined == self.service || has(THINGS, &stem) && joined != "message";
        let wrapped = value.as_object().filter(|_| !has(ANNOTATIONS, &joined));
        // The checks are ordered from the most to the least reliable, so that the error names the most likely target.
        let tests: [&dyn Fn(&Target) -> bool; 6] = [
            &|target| names::is_near(&joined, &target.joined),
            &|target| names::is_near(&stem, &target.stem) || names::is_synonym(&stem, &target.stem),
            &|target| target.is_id && (stem == "id" || names_an_id && names_the_thing || joined == self.service),
            &|target| target.is_subject && (names_an_id || names_the_thing || has("id key name user owner", &stem)),
            &|target| !stem.is_empty() && has(&target.filter_words, &stem),
            &|target| wrapped.is_some_and(|inner| inner.contains_key(&target.name)),
        ];
        let target = tests.iter().find_map(|test| self.missing.iter().find(|target| test(target)));
        let nested = || self.nested.iter().find(|(name, _)| *name == joined || *name == stem).map(|(_, path)| path);
        target.map(|target| &target.name).or_else(nested).cloned()
    }
}

impl Object<'_> {
    fn value(&self, field: &Field) -> Option<&Value> {
        let aliases = self.message.aliases.iter().filter(|(_, at)| self.message.fields[**at].name == field.name);
        let names = std::iter::once(&field.name).chain(aliases.map(|(alias, _)| alias));
        names.filter_map(|name| self.given.get(name)).find(|value| !value.is_null())
    }

    /// Returns the request's target that the unknown field `name` of a nested object tries to override. An example is a
    /// `table` field on one write in a batch. Repeating the request's own value is not an override.
    ///
    /// Ids and versions are exempt, because nested objects that come from other systems often have their own.
    pub fn overridden_by(&self, schema: &Coercer, name: &str, value: &Value) -> Option<&str> {
        let stem = names::stem(&words(name), "");
        let is_overridden = |field: &&Field| {
            let words = words(&field.name);
            let is_target = words.last().is_some_and(|last| has(TARGETS, last) && last != "id") && words != ["version"];
            let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), String::from);
            let is_same = || match self.value(field).filter(|own| !is_empty(own)) {
                Some(own) => text(own) == text(value),
                None => field.doc.contains(&format!("default is `{}`", text(value))),
            };
            let could_be_value = value.is_string() || value.is_number();
            let is_scalar = matches!(schema.bare(&field.shape), Shape::Text | Shape::Int(_));
            is_target && is_scalar && could_be_value && names::is_near(&stem, &names::stem(&words, "")) && !is_same()
        };
        self.message.fields.iter().filter(|_| !is_empty(value)).find(is_overridden).map(|field| field.name.as_str())
    }

    fn gives(&self, field: &Field) -> bool {
        self.value(field).is_some_and(|value| !is_empty(value))
    }

    /// Returns whether an alternative to `field` is given. A field whose doc comment starts with "or" is an
    /// alternative to the field before it.
    fn gives_instead_of(&self, field: &Field) -> bool {
        let is_alternative = |next: &Field| next.doc.starts_with("or ") || next.doc.starts_with("Or ");
        let mut groups = self.message.fields.chunk_by(|_, next| is_alternative(next));
        groups.any(|group| group.iter().any(|f| f.name == field.name) && group.iter().any(|f| self.gives(f)))
    }
}

/// Lists the targets that are missing from the objects directly inside `object`.
fn nested(schema: &Coercer, object: Object) -> Vec<(String, String)> {
    let mut missing = vec![];
    for outer in &object.message.fields {
        let Shape::Message(message) = schema.bare(&outer.shape) else { continue };
        let Some(given) = object.value(outer).and_then(Value::as_object) else { continue };
        for field in message.fields.iter().filter(|field| !Object { message, given }.gives(field)) {
            let joined = words(&field.name).concat();
            if has(TARGETS, &joined) {
                missing.push((joined, format!("{}.{}", outer.name, field.name)));
            }
        }
    }
    missing
}

fn is_text(schema: &Coercer, shape: &Shape) -> bool {
    match schema.bare(shape) {
        Shape::List(item) => matches!(schema.bare(item), Shape::Text),
        shape => matches!(shape, Shape::Text),
    }
}

fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_str() == Some("") || value.as_array().is_some_and(Vec::is_empty)
}
