//! Looks up a path in the definition of one table, and says what is wrong with it.

use super::shape::{self, ANY, NULL, NUMBER, Shape, TEXT, Types};
use super::{Schema, Setter, TableSchema, nested_names};
use crate::api::inner::normalized;
use crate::service::record::field;
use serde_json::Value;
use service_support_query::field_types::{FieldType, Kind, Openness};

/// What a table's definition says about a path.
pub struct Named {
    /// The types that its value can have. There are none if the field cannot exist.
    pub types: Types,
    /// Whether the definition mentions the path's first name.
    pub is_declared: bool,
    /// What is wrong, and advice that reveals other names.
    pub problem: Option<(String, String)>,
}

pub fn shape_of(table: &TableSchema) -> Shape<'_> {
    Shape(table.json_schema.as_ref().unwrap_or(&Value::Null))
}

/// Looks up a canonical path. The entries of `fields`, `references`, `files` and `backfill` count as declarations.
pub fn look_up(schema: &Schema, table: &TableSchema, path: &str) -> Named {
    let (mut names, mut rest) = (vec![], Some(path));
    while let Some((name, more)) = rest.map(field::split_first) {
        names.push(name.into_owned());
        rest = more;
    }
    if table.is_vector(&names[0]) {
        let problem = format!("{} is the vector of {}, which only `near` can compare", names[0], table.name);
        return Named { types: 0, is_declared: true, problem: Some((problem, String::new())) };
    }
    let kind = table.types.get(&names[0]).filter(|_| names.len() == 1).map(FieldType::kind);
    match kind {
        Some(Kind::IntegerId) => return Named { types: TEXT | NUMBER, is_declared: true, problem: None },
        Some(Kind::Id | Kind::Time | Kind::Date) => return Named { types: TEXT, is_declared: true, problem: None },
        _ => {}
    }
    if path == "id" || (names.len() == 1 && table.numbers.contains_key(&names[0])) {
        return Named { types: TEXT, is_declared: true, problem: None };
    }
    let others = table.fields.keys().chain(table.references.keys()).chain(table.declared.backfill.keys());
    let others: Vec<&str> = others.chain(table.files.keys()).map(String::as_str).collect();
    let mut named = in_json_schema(table, &names, &others);
    if names.len() == 1 && named.types == ANY && table.references.contains_key(&names[0]) {
        named.types = TEXT | NULL;
    }
    let undeclared = match table.types.openness != Openness::Open && table.refuses_name(&names[0]) {
        true => Some((0, &table.types.record)),
        false => nested_names::undeclared_in_path(&table.types, &names),
    };
    if let Some((at, object)) = undeclared {
        let meant = shape::nearest(&names[at], object.fields().map(|(name, _)| name), 1 + names[at].len() / 3);
        let advice = meant.map(|meant| format!(". Did you mean {meant}?")).unwrap_or_default();
        let problem = Some((format!("{} has no field {}", table.name, names[..=at].join(".")), advice));
        named = Named { types: 0, is_declared: at > 0, problem };
    }
    if !named.is_declared && names.len() > 1 {
        let is_meant = |child: &str, field: &str| {
            child == normalized(&names[0]) || (field == names[1] && shape::nearest(&names[0], [child], 1).is_some())
        };
        let mut referrers = schema.referrers(&table.name).into_iter();
        if let Some((child, _, to)) = referrers.find(|(child, field, _)| is_meant(&child.name, field)) {
            let back = format!("{}.{}", child.name, to.path);
            let advice = format!(". For the records that refer to it, write any({back}, …) or count({back})");
            named.problem = Some((format!("{} declares no field {}", table.name, names[0]), advice));
        }
    }
    named
}

/// Whether a table asks to take any name, so that one which resembles a declared name gets only a warning.
pub fn is_opened(table: &TableSchema) -> bool {
    shape_of(table).0["additionalProperties"] == true
}

/// Returns the property for which a name in `fields` or `references` seems to be a typing mistake. `written` is the
/// JSON Schema as it was given.
pub fn meant_property<'a>(table: &'a TableSchema, written: &'a Value, name: &str) -> Option<&'a str> {
    let mut listed: Vec<&str> = Shape(written).names(&[]).into_iter().map(|it| table.declared.current(it)).collect();
    if listed.contains(&name) || is_opened(table) {
        return None;
    }
    listed.retain(|other| !table.declared.admitted.contains(*other));
    let mistyped = listed.iter().copied().find(|declared| is_mistyped(name, declared));
    shape::nearest(name, listed, usize::from(name.len() >= 5)).or(mistyped)
}

/// Whether `db` sets the field to a user's id, a time or a number.
pub fn is_stamped(table: &TableSchema, name: &str) -> bool {
    matches!(table.fields.get(name), Some(Setter::Creator | Setter::CreatedAt | Setter::UpdatedAt | Setter::Number))
}

/// Looks up a path in the table's JSON Schema. `others` are further top-level names that count as declared.
pub fn in_json_schema(table: &TableSchema, names: &[String], others: &[&str]) -> Named {
    let shape = shape_of(table);
    let mut named = Named { types: shape.types(names), is_declared: false, problem: None };
    for (at, name) in names.iter().enumerate() {
        let mut known = shape.names(&names[..at]);
        if at == 0 {
            known.extend(others.iter().copied().chain(["id"]));
        }
        let is_known = known.contains(&name.as_str());
        named.is_declared |= is_known;
        let is_forbidden = named.types == 0 && shape.types(&names[..=at]) == 0;
        if is_known && !is_forbidden {
            continue;
        }
        // An open schema allows any name, so only one that is very near to a declared name is taken for a mistake.
        let edits = if is_forbidden { 1 + name.len() / 3 } else { usize::from(name.len() >= 5) };
        let mistyped = known.iter().copied().find(|declared| is_mistyped(name, declared));
        let advice = shape::nearest(name, known, edits).or(mistyped).map(|meant| format!(". Did you mean {meant}?"));
        if is_forbidden || advice.is_some() {
            let verb = if is_forbidden { "has" } else { "declares" };
            let problem = format!("{} {verb} no field {}", table.name, names[..=at].join("."));
            named.problem = Some((problem, advice.unwrap_or_default()));
            break;
        }
        if named.types != 0 {
            break;
        }
    }
    named
}

/// Whether a name of four letters is `declared` with two letters swapped or an inner one left out. Other changes of so
/// short a name too often give another word.
fn is_mistyped(name: &str, declared: &str) -> bool {
    let (name, declared) = (name.as_bytes(), declared.as_bytes());
    let is_swapped = |at: usize| {
        let mut letters = name.to_vec();
        letters.swap(at - 1, at);
        letters == declared
    };
    let is_left_out = |at: usize| name[..at] == declared[..at] && name[at..] == declared[at + 1..];
    match (name.len(), declared.len()) {
        (4, 4) => name != declared && (1..4).any(is_swapped),
        (4, 5) => (1..4).any(is_left_out),
        _ => false,
    }
}
