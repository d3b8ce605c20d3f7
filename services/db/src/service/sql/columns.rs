//! Finds the tables that a query may read, and the fields that their definitions declare.

use crate::api::*;
use crate::service::database::schema::declared::Declared;
use crate::service::index::definition;
use crate::service::record::field;
use sdk::{Cx, Result};
use serde_json::Value;
use service_support_common::inner::call;
use service_support_query::field_types::{self, Kind, TableTypes};
use service_support_sql::{ColumnKind, Comparisons, FieldType, Table};
use std::collections::BTreeSet;

/// Returns the tables of a database, or the standalone tables if its name is empty.
pub async fn tables(cx: &Cx, database: &str) -> Result<(Vec<Table>, Comparisons)> {
    let mut comparisons = Comparisons::default();
    if database.is_empty() {
        let names = call(cx, ListTablesRequest::default()).await?.tables;
        return Ok((names.into_iter().map(|name| Table { name, fields: vec![] }).collect(), comparisons));
    }
    let described = call(cx, DescribeDatabaseRequest::default().database(database.into())).await?;
    let mut compiled = field_types::compile(&described.tables.0);
    let mut tables = vec![];
    for state in described.states {
        let written = described.tables.0.get(&state.name).unwrap_or(&Value::Null);
        let types = compiled.remove(&state.name).unwrap_or_default();
        let declared = Declared::parse("", written).unwrap_or_default();
        let others = other_names(written, &declared, &state);
        let fields = fields(&types, others);
        for name in fields.iter().map(|(name, _)| name.as_str()).chain(["id"]) {
            if let Some(kind) =
                types.get(name).and_then(|field| column_kind(field, &written["schema"]["properties"][name]))
            {
                comparisons.columns.insert((state.name.clone(), name.into()), kind);
            }
        }
        tables.push(Table { name: state.name, fields });
    }
    Ok((tables, comparisons))
}

/// Returns the top-level fields that a table's indexes, search and changes of fields name.
fn other_names(written: &Value, declared: &Declared, state: &TableStatus) -> Vec<String> {
    let indexed = state.indexes.iter().flat_map(|index| definition::layout(&index.field).to_vec()).map(|key| key.field);
    let searched = written["search"].as_array().into_iter().flatten();
    let searched = searched.filter_map(|path| field::canonical_path(path.as_str()?).ok());
    let mut names: Vec<_> = indexed.chain(searched).map(|path| field::first_name(&path)).collect();
    names.extend(declared.renamed.values().chain(declared.backfill.keys()).cloned());
    names.extend(declared.renamed.keys().chain(&declared.dropped).cloned());
    names
}

/// Returns the declared fields other than `id`, and then `others`.
fn fields(types: &TableTypes, others: Vec<String>) -> Vec<(String, FieldType)> {
    let mut seen = BTreeSet::from(["id".to_string()]);
    let names = types.fields().map(|(name, _)| name.to_string()).chain(others);
    let typed = |name: String| {
        let field_type = match types.get(&name).map_or(Kind::Any, |field| field.kind()) {
            Kind::Text | Kind::Time | Kind::Date | Kind::Id | Kind::List | Kind::Object => FieldType::Text,
            Kind::Integer | Kind::IntegerId => FieldType::Integer,
            Kind::Number => FieldType::Number,
            Kind::Boolean => FieldType::Boolean,
            Kind::Any => FieldType::Any,
        };
        (name, field_type)
    };
    names.filter(|name| seen.insert(name.clone())).map(typed).collect()
}

fn column_kind(field: &field_types::FieldType, property: &Value) -> Option<ColumnKind> {
    match field.kind() {
        Kind::Time => Some(ColumnKind::Time),
        Kind::Date => Some(ColumnKind::Date),
        Kind::IntegerId => Some(ColumnKind::IntegerId),
        _ if property["x-collation"] == "nocase" => Some(ColumnKind::NoCase),
        _ if property["x-collation"] == "rtrim" => Some(ColumnKind::RightTrimmed),
        _ => None,
    }
}
