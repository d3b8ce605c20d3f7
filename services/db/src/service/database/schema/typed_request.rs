//! Applies the field types to the order, the groups and the totals of a read.

use super::declared::mentions;
use super::typed_query::Typed;
use super::{Schema, typed_values};
use crate::api::inner::{Hit, StepRequest};
use crate::service::query::groups::Totals;
use crate::service::query::order;
use crate::service::record::field::{self, Function};
use crate::service::record::keys;
use sdk::Result;
use serde_json::{Value, json};
use service_support_query::field_types::{FieldType, Kind};
use wire::error::reasons::STORAGE;

impl Schema {
    /// Gives the order and the fields of a request their current names, and the functions that their types call for.
    pub fn request(&self, table: &str, req: StepRequest) -> StepRequest {
        let mut req = self.declared(table).request(req);
        let typed = Typed::of(self, table);
        if !field::is_search(&req.order_by) {
            let mut order = keys::of(&req.order_by);
            order.iter_mut().for_each(|key| key.field = sorted(typed, &key.field));
            req.order_by = keys::text(&order);
        }
        // A request that wants no records groups them by its fields.
        if req.want == 0 {
            for field in req.fields.iter_mut().chain([&mut req.total_of]).filter(|field| !field.is_empty()) {
                match typed.kind(field) {
                    Kind::Time => *field = Function::Instant.of(field),
                    Kind::IntegerId => *field = Function::Integer.of(field),
                    _ => {}
                }
            }
        }
        req
    }
}

fn sorted(typed: Typed, key: &str) -> String {
    for nulls in ["low", "high"] {
        if let Some(inner) = order::argument(key, nulls) {
            return format!("{nulls}({})", sorted(typed, inner));
        }
    }
    match typed.kind(key) {
        _ if order::is_computed(key) => key.into(),
        _ if typed.is_numbered(key) => Function::Natural.of(key),
        Kind::IntegerId => Function::Integer.of(key),
        Kind::Text if typed.declared(key).is_some_and(|it| it.is_alphabetical) => Function::Unaccent.of(key),
        _ => typed.equated(key),
    }
}

/// Turns the keys of a step's groups back into times and ids. `group_by` has the fields as the caller gave them.
pub fn show_groups(typed: Typed, group_by: &[String], total_of: &str, groups: &mut [Hit]) -> Result<()> {
    let kinds: Vec<Kind> = group_by.iter().map(|field| typed.kind(field)).collect();
    let has_instants = field::instant_path(total_of).is_some();
    if !has_instants && !kinds.iter().any(|kind| matches!(kind, Kind::Time | Kind::IntegerId)) {
        return Ok(());
    }
    for group in groups {
        let mut totals: Totals = serde_json::from_str(&group.json).map_err(|why| STORAGE.refuse(why.to_string()))?;
        for (value, kind) in totals.values.iter_mut().zip(&kinds) {
            match kind {
                Kind::Time => *value = value.as_str().and_then(field::time_of_instant).into(),
                Kind::IntegerId => typed_values::id_as_text(value),
                _ => {}
            }
        }
        totals.has_instants = has_instants;
        group.json = json!(totals).to_string();
    }
    Ok(())
}

/// Describes the types and nested defaults that decide which records these conditions match. A watcher starts again
/// when they change, because that leaves nothing in the change log.
pub fn meaning(schema: &Schema, table: &str, conditions: [&str; 2]) -> Vec<Value> {
    let mut found = vec![];
    let Some(table) = schema.tables.get(table) else { return found };
    let is_tested = |name: &str| conditions.iter().any(|text| mentions(text, name));
    for (_, field) in table.types.fields().filter(|(name, _)| table.declared.names(name).any(is_tested)) {
        describe("", field, &mut found);
    }
    found
}

fn describe(path: &str, field: &FieldType, found: &mut Vec<Value>) {
    match field.kind() {
        Kind::Time | Kind::Date => found.push(json!([path, "instant"])),
        Kind::IntegerId => found.push(json!([path, "integer"])),
        _ if field.is_numbered => found.push(json!([path, "natural"])),
        _ => {}
    }
    field.items.iter().for_each(|item| describe(path, item, found));
    for (name, inner) in field.fields() {
        let path = format!("{path}.{name}");
        found.extend(inner.default.is_some().then(|| json!([path, "default"])));
        describe(&path, inner, found);
    }
}
