//! Predicts what a schema and a conversion make of given records.

use super::batch::resolve;
use super::state::{Conversion, has_value};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::{fields, numbers};
use crate::service::database::schema::{TableSchema, catalog};
use crate::service::database::vectors::vector_records;
use crate::service::index::unique;
use crate::service::record::document::Document;
use sdk::prelude::*;

pub fn try_records(view: &View, req: TryRecordsRequest) -> Result<TriedRecords> {
    let schema = catalog::load_for(view, &req.table)?;
    let table = catalog::defined(view, &schema, &req.table)?;
    let (filled, defaults) =
        (Conversion { fills: req.fills, ..Default::default() }.filled(table), fields::defaults(table));
    let (mut results, mut tried) = (req.results.into_iter(), TriedRecords::default());
    for JsonObject(mut data) in req.records {
        table.declared.preview(&mut data);
        if req.are_new {
            // Like a write, this gives a record without an id one of the table's type.
            if table.has_integer_ids() {
                data.entry("id").or_insert_with(|| (view.now().0 / 1000).max(1).into());
            }
            table.ids_as_text(&mut data);
            let write = Write::default().record(JsonObject(data));
            data = fields::requested(table, None, &write)?;
            fields::stamp(table, None, &write.record.0, &mut data, None, view.now());
            numbers::preview(table, &mut data, view.now(), tried.records.len());
        }
        if let Some(mut result) = results.next() {
            resolve(table, &mut result)?;
            result.set.0.retain(|name, _| filled.is_empty() || !has_value(&data, &defaults, name));
            data.retain(|name, _| !result.unset.contains(name));
            data.extend(result.set.0);
        }
        let stored = (!req.are_new && table.vector.is_some()).then(|| data.clone());
        let bad_vector = vector_records::take(table, stored.as_ref(), &[], &mut data).err().map(|error| error.detail);
        let document = Document { id: data.get("id").cloned().unwrap_or_default(), data };
        let id = document.id.as_str().unwrap_or_default();
        tried.problems.push(bad_vector.or(table.problem(id, &document.data)?).unwrap_or_default());
        tried.undeclared.push(table.undeclared(&document.data).unwrap_or_default());
        tried.bad_fields.push(JsonObject(bad_fields(table, id, &document.data)?));
        tried.keys.push(JsonObject(unique_keys(table, &document)?));
        tried.inputs.push(super::input(table, &filled, document.data.clone()));
        tried.records.push(JsonObject(document.data));
    }
    Ok(tried)
}

/// Returns a problem for each top-level field that does not fit, or that has a name which the table does not declare.
fn bad_fields(table: &TableSchema, id: &str, data: &Data) -> Result<Data> {
    let mut found = Data::new();
    for bad in table.bad_fields(id, data)? {
        let field = bad.field.split('.').next().unwrap_or_default();
        found.insert(field.into(), format!("{}: {}", bad.field, bad.problem).into());
    }
    for (field, value) in data {
        if let Some(problem) = table.undeclared(&Data::from_iter([(field.clone(), value.clone())])) {
            found.insert(field.clone(), problem.into());
        }
    }
    Ok(found)
}

fn unique_keys(table: &TableSchema, document: &Document) -> Result<Data> {
    let mut keys = Data::new();
    for (name, _) in table.indexes.iter().filter(|(_, is_unique)| *is_unique) {
        if let Some(value) = unique::value(name, document)? {
            keys.insert(name.clone(), sdk::hex(&value.0).into());
        }
    }
    Ok(keys)
}
