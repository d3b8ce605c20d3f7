//! The `renamed`, `backfill` and `dropped` of a table's definition.
//!
//! Inside `db` a field has only its *current* name. This module translates the *old* names in definitions and requests,
//! [`old_names`](crate::service::database::alteration::old_names) handles them in records, and [`alteration`](crate::service::database::alteration) changes the data.

use super::syntax::{bad, top_level};
use crate::api::inner::StepRequest;
use crate::service::index::condition::Condition;
use crate::service::index::{definition, postings};
use crate::service::query::order;
use crate::service::record::field;
use crate::service::record::keys::{self, Key};
use crate::service::write::validation::check_depth;
use sdk::prelude::*;
use serde_json::{Map, Value, json};
use service_event::fields::{DIGESTS, FieldChange};
use std::collections::{BTreeMap, BTreeSet};

/// The keys of a table's definition that this module reads.
const KEYS: [&str; 3] = ["renamed", "backfill", "dropped"];

const NAMES_MAX: usize = 100;
/// A reply repeats a field's value for each of its old names.
const OLD_NAMES_MAX: usize = 4;
pub const BACKFILL_BYTES_MAX: usize = 4096;

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub struct Declared {
    /// The current name for each old name.
    pub renamed: BTreeMap<String, String>,
    pub backfill: Map<String, Value>,
    pub dropped: BTreeSet<String>,
    /// The current name for each old name whose declaration has been removed. Such a name is refused, because a write
    /// would go unseen and a condition would take the field for missing.
    #[serde(skip)]
    pub retired: BTreeMap<String, String>,
    /// The names in `fields` and `references`, which count as properties of the JSON Schema.
    #[serde(skip)]
    pub admitted: BTreeSet<String>,
    /// The fields of `backfill` that are there only because the JSON Schema gives them a default.
    #[serde(skip)]
    pub implied: BTreeSet<String>,
}

impl Declared {
    /// Reads the declarations of a table's definition, and resolves chains of renames.
    pub fn parse(place: &str, definition: &Value) -> Result<Declared> {
        if KEYS.iter().all(|key| definition.get(key).is_none()) {
            return Ok(Declared::default());
        }
        let form = "write renamed = { old = \"new\" }, backfill = { field = value } and dropped = [\"field\"]";
        let written = Declared::deserialize(definition).map_err(|why| bad(place, format!("{why}: {form}")))?;
        written.check(place)?;
        let mut declared = Declared::default();
        for (old, new) in &written.renamed {
            let place = format!("{place}.renamed.{old}");
            let chain = std::iter::successors(Some(new), |name| written.renamed.get(*name));
            let last = chain.take(NAMES_MAX).find(|name| !written.renamed.contains_key(*name));
            let last = last.ok_or_else(|| bad(&place, "the renames form a cycle. Keep only the newest of them"))?;
            declared.renamed.insert(old.clone(), last.clone());
            if declared.names(last).count() > 1 + OLD_NAMES_MAX {
                return Err(bad(&place, format!("a field has at most {OLD_NAMES_MAX} old names")));
            }
        }
        declared.dropped = written.dropped.iter().map(|name| declared.current(name).into()).collect();
        let filled = declared.by_current_name(&format!("{place}.backfill"), written.backfill)?;
        declared.backfill = filled.into_iter().filter(|(name, _)| !declared.dropped.contains(name)).collect();
        Ok(declared)
    }

    fn check(&self, place: &str) -> Result<()> {
        if self.renamed.len() + self.backfill.len() + self.dropped.len() > NAMES_MAX {
            return Err(bad(place, format!("renamed, backfill and dropped have at most {NAMES_MAX} entries together")));
        }
        let renamed = self.renamed.keys().chain(self.renamed.values()).map(|name| ("renamed", name));
        let filled = self.backfill.keys().map(|name| ("backfill", name));
        for (key, name) in renamed.chain(filled).chain(self.dropped.iter().map(|name| ("dropped", name))) {
            let place = format!("{place}.{key}.{name}");
            top_level(&place, name)?;
            if ["_id", "_expand", DIGESTS].contains(&name.as_str()) || name.starts_with("$commons:") {
                return Err(bad(&place, "this name is reserved"));
            }
        }
        let (place, values) = (format!("{place}.backfill"), Value::from(self.backfill.clone()));
        if values.to_string().len() > BACKFILL_BYTES_MAX || has_null(&values) {
            return Err(bad(&place, format!("must have no null, and at most {BACKFILL_BYTES_MAX} bytes")));
        }
        check_depth(&self.backfill).map_err(|error| bad(&place, error.detail))
    }

    /// Returns the current name of a top-level field.
    pub fn current<'a>(&'a self, name: &'a str) -> &'a str {
        self.renamed.get(name).map_or(name, String::as_str)
    }

    /// Returns all names of a field, with the current one last.
    pub fn names<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let current = self.current(name);
        self.renamed.iter().filter(move |(_, new)| *new == current).map(|(old, _)| old.as_str()).chain([current])
    }

    pub fn is_dropped(&self, name: &str) -> bool {
        self.dropped.contains(self.current(name))
    }

    /// Returns the backfills that stored records have yet to get. A default that `before` had is not applied again, but
    /// records can lack it all the same, so listing it in `backfill` is.
    pub fn new_backfills(&self, before: &Declared) -> Map<String, Value> {
        let is_applied = |name: &String| {
            let mut known = before.backfill.keys().filter(|known| self.current(known) == name);
            known.any(|known| self.implied.contains(name) || !before.implied.contains(known))
        };
        self.backfill
            .iter()
            .filter(|(name, _)| !is_applied(name))
            .map(|(name, it)| (name.clone(), it.clone()))
            .collect()
    }

    /// Returns the current names of the renamed fields.
    pub fn targets(&self) -> BTreeSet<&String> {
        self.renamed.values().collect()
    }

    /// Says why a definition cannot use a name, if that is so.
    pub fn objection(&self, name: &str) -> Option<String> {
        match self.retired.get(name) {
            Some(new) => Some(format!("{name} was renamed to {new}, and `renamed` no longer lists it")),
            None => self.dropped.contains(name).then(|| format!("{name} is listed in `dropped`")),
        }
    }

    /// Gives the entries of a part of the definition their current names.
    pub fn by_current_name<T>(
        &self,
        place: &str,
        entries: impl IntoIterator<Item = (String, T)>,
    ) -> Result<Vec<(String, T)>> {
        let (mut seen, mut all) = (BTreeMap::new(), vec![]);
        for (name, entry) in entries {
            let current = self.current(&name).to_string();
            if let Some(other) = seen.insert(current.clone(), name.clone()) {
                return Err(bad(place, format!("`renamed` makes {other} and {name} one field: list only {current}")));
            }
            all.push((current, entry));
        }
        Ok(all)
    }

    /// Translates a canonical field, or the field of a sort key.
    pub fn field(&self, text: &str) -> String {
        if self.renamed.is_empty() {
            return text.into();
        }
        for function in ["low", "high"].into_iter().chain(field::function(text).map(field::Function::name)) {
            if let Some(inner) = order::argument(text, function) {
                return format!("{function}({})", self.field(inner));
            }
        }
        let (name, rest) = field::split_first(text);
        match (self.renamed.get(&*name).and_then(|new| top_level("", new).ok()), rest) {
            (Some(new), Some(rest)) => format!("{new}.{rest}"),
            (new, _) => new.unwrap_or_else(|| text.into()),
        }
    }

    /// Translates a canonical sort order, or the name of an index.
    pub fn keys(&self, text: &str) -> String {
        if self.renamed.is_empty() {
            return text.into();
        }
        if field::is_search(text) {
            return postings::renamed(text, |field| self.field(field));
        }
        if let (keys, Some(condition)) = definition::split(text)
            && let Ok(condition) = Condition::parse(condition)
        {
            return definition::partial(&self.keys(keys), &condition.with_fields(|field, _| self.field(field)));
        }
        keys::text(&Vec::from_iter(keys::of(text).into_iter().map(|key| Key { field: self.field(&key.field), ..key })))
    }

    /// Translates the order and the fields of a request. The [resolver](super::resolver) translates its query.
    pub fn request(&self, req: StepRequest) -> StepRequest {
        if self.renamed.is_empty() {
            return req;
        }
        let fields = req.fields.iter().map(|field| self.field(field)).collect();
        StepRequest { order_by: self.keys(&req.order_by), total_of: self.field(&req.total_of), fields, ..req }
    }

    /// Translates a part of the measured JSON Schema `root` that describes a whole record, and makes it admit the
    /// backfilled and the [admitted](Self::admitted) fields.
    pub fn json_schema(&self, place: &str, root: &Value, schema: &mut Value) -> Result<()> {
        let is_affected = !self.renamed.is_empty() || !self.backfill.is_empty() || !self.admitted.is_empty();
        let Some(schema) = schema.as_object_mut().filter(|_| is_affected) else { return Ok(()) };
        // The target is copied, because it may also describe a nested object, whose names stay as they are.
        if let Some(target) = schema.get("$ref").and_then(|to| root.pointer(to.as_str()?.strip_prefix('#')?))
            && let Value::Array(all) = schema.entry("allOf").or_insert(json!([]))
        {
            all.push(target.clone());
            schema.shift_remove("$ref");
        }
        for (keyword, value) in schema.iter_mut() {
            match (keyword.as_str(), value) {
                ("required", Value::Array(names)) => self.list(names),
                ("allOf" | "anyOf" | "oneOf", Value::Array(all)) => {
                    all.iter_mut().try_for_each(|inner| self.json_schema(place, root, inner))?;
                }
                ("not" | "if" | "then" | "else", inner) => self.json_schema(place, root, inner)?,
                ("properties" | "dependentRequired" | "dependentSchemas" | "dependencies", Value::Object(all)) => {
                    *all = self.by_current_name(place, std::mem::take(all))?.into_iter().collect();
                    for inner in all.values_mut().filter(|_| keyword != "properties") {
                        match inner {
                            Value::Array(names) => self.list(names),
                            inner => self.json_schema(place, root, inner)?,
                        }
                    }
                }
                _ => {}
            }
        }
        if ["additionalProperties", "unevaluatedProperties"].iter().any(|keyword| schema.contains_key(*keyword))
            && let Value::Object(properties) = schema.entry("properties").or_insert(json!({}))
        {
            self.backfill.keys().chain(&self.admitted).for_each(|name| _ = properties.entry(name).or_insert(json!({})));
        }
        Ok(())
    }

    fn list(&self, names: &mut Vec<Value>) {
        for written in std::mem::take(names) {
            let name = written.as_str().map_or_else(|| written.clone(), |name| self.current(name).into());
            if !names.contains(&name) {
                names.push(name);
            }
        }
    }

    /// Gives a record the backfilled fields that it lacks.
    pub fn fill(&self, data: &mut Map<String, Value>) {
        FieldChange::Fill(JsonObject(self.backfill.clone())).apply(data);
    }

    /// Changes a record as these declarations would.
    pub fn preview(&self, data: &mut Map<String, Value>) {
        for to in self.targets() {
            let sources = self.names(to).map(String::from).collect();
            FieldChange::Rename { to: to.clone(), sources, strays: vec![] }.apply(data);
        }
        data.retain(|name, _| !self.dropped.contains(name));
        self.fill(data);
    }
}

/// A project file cannot express null.
fn has_null(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_null),
        Value::Object(fields) => fields.values().any(has_null),
        other => other.is_null(),
    }
}

/// Whether the text of a condition has `name` as a whole word. It also finds a name within a string.
pub fn mentions(text: &str, name: &str) -> bool {
    let is_letter = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(name)
        .any(|(at, _)| !text[..at].ends_with(is_letter) && !text[at + name.len()..].starts_with(is_letter))
}
