//! The fields of a table, as far as an import needs to know them: their names and types.

use node_push::document::Document;
use node_push::model::database::Table;
use serde_json::Value;
use std::cell::Cell;
use std::collections::BTreeSet;

/// `$ref` and `anyOf` are followed this deep.
const DEPTH_MAX: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Text,
    /// The id of a record. It is text, and cannot be empty.
    Id,
    Integer,
    Number,
    Boolean,
    Date,
    Instant,
    List,
    /// An object, or a choice of types that has a list or an object but no text.
    Json,
}

impl Kind {
    pub fn name(self) -> &'static str {
        match self {
            Kind::Text | Kind::Id => "text",
            Kind::Integer => "integer",
            Kind::Number => "number",
            Kind::Boolean => "boolean",
            Kind::Date => "date",
            Kind::Instant => "time",
            Kind::List | Kind::Json => "JSON",
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Field {
    pub name: String,
    /// The type, if the schema gives the field exactly one apart from null.
    pub kind: Option<Kind>,
    /// The type of a list's innermost items.
    pub item_kind: Option<Kind>,
    /// Whether the type comes from the cells of the file, because the schema gives none.
    pub is_guessed: bool,
    pub allows_null: bool,
    /// Whether the schema lists null beside the field's type.
    pub names_null: bool,
    pub is_required: bool,
    /// Whether `db` gives the field a value if a new record lacks it.
    pub has_default: bool,
    /// Whether the field has an `enum` without the empty text.
    pub forbids_empty: bool,
    /// Whether release 0.1.2 left out a null that the field allows.
    pub null_was_dropped: bool,
}

impl Field {
    pub fn new(name: &str, kind: Option<Kind>) -> Field {
        Field { name: name.into(), kind, allows_null: kind.is_none(), ..Field::default() }
    }

    fn of_property(name: &str, root: &Value, property: &Value) -> Field {
        let (kind, allows_null) = kind_of(root, property);
        let resolved = resolve(root, property);
        let nested = std::iter::successors(resolved.get("items"), |&items| resolve(root, items).get("items"));
        let constraints = ["type", "enum", "const", "anyOf", "oneOf", "allOf", "$ref"];
        let has_only_format = !allows_null && constraints.iter().all(|keyword| resolved[keyword].is_null());
        Field {
            item_kind: nested.take(DEPTH_MAX).last().and_then(|items| kind_of(root, items).0),
            allows_null: allows_null || has_only_format,
            names_null: allows_null && kind.is_some(),
            null_was_dropped: has_only_format,
            has_default: property.get("default").or(resolved.get("default")).is_some(),
            forbids_empty: resolved["enum"].as_array().is_some_and(|values| values.iter().all(|value| value != "")),
            ..Field::new(name, kind)
        }
    }
}

#[derive(Clone)]
pub struct Fields {
    all: Vec<Field>,
    /// Whether a record can have no other fields.
    pub is_closed: bool,
    /// All names of each field that has had several.
    pub names: BTreeSet<Vec<String>>,
    /// The `--map` options: a column, the field that it is imported into, and whether the column has been seen in the
    /// file. An empty field name means that the column is not imported.
    renamed: Vec<(String, String, Cell<bool>)>,
}

impl Fields {
    /// Reads a table's definition, in the form that `db.SetSchema` takes. It is null for a standalone table.
    pub fn of(table: &Value, renamed: Vec<(String, String)>) -> Fields {
        let root = &table["schema"];
        let schema = resolve(root, root);
        let entries = |object: &Value| object.as_object().cloned().unwrap_or_default();
        let required: Vec<&str> =
            schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        let mut all = vec![Field::new("id", Some(Kind::Id))];
        let id = |name: &str| Field { allows_null: true, null_was_dropped: true, ..Field::new(name, Some(Kind::Id)) };
        all.extend(entries(&table["references"]).keys().map(|name| id(name)));
        let setters = entries(&table["fields"]);
        all.extend(setters.iter().filter_map(|(name, setter)| match setter.as_str()? {
            "creator" => Some(id(name)),
            "created_at" | "updated_at" => Some(Field { has_default: true, ..Field::new(name, Some(Kind::Instant)) }),
            _ => None,
        }));
        for (name, property) in entries(&schema["properties"]) {
            let field = Field::of_property(&name, root, &property);
            match all.iter_mut().skip(1).find(|known| known.name == name) {
                Some(known) => {
                    let has_default = known.has_default || field.has_default;
                    *known = Field { kind: known.kind, has_default, null_was_dropped: true, ..field };
                }
                None => all.push(field),
            }
        }
        all.extend(
            required.iter().copied().chain(setters.keys().map(String::as_str)).map(|name| Field::new(name, None)),
        );
        all.iter_mut().for_each(|field| field.is_required = required.contains(&field.name.as_str()));
        // `db` resolves old names and ignores dropped fields, so a file from before such a change can be imported.
        let declared = Table::parse(table.clone());
        let (filled, dropped) = (&declared.backfill, declared.dropped.iter().map(String::as_str));
        all.extend(dropped.chain(filled.keys().map(String::as_str)).map(|name| Field::new(name, None)));
        for mut field in std::mem::take(&mut all) {
            field.has_default |= filled.contains_key(&field.name);
            // A column with an old spelling of the current name must match that name, which stays valid.
            let current = declared.current(&field.name);
            let names = declared.names(current).into_iter().filter(|it| *it == current || !is_alike(it, current));
            all.extend(names.map(|name| Field { name: name.into(), ..field.clone() }));
        }
        let is_closed = schema["additionalProperties"] == false && schema["patternProperties"].is_null();
        let renamed = renamed.into_iter().map(|(from, to)| (from, to, Cell::new(false))).collect();
        let old_names = &declared.renamed;
        let names = old_names.keys().map(|old| declared.names(old).into_iter().map(String::from).collect());
        Fields { all, is_closed, renamed, names: names.collect() }
    }

    /// Returns whether the table names a field besides `id`.
    pub fn has_schema(&self) -> bool {
        self.all.len() > 1
    }

    /// Returns the field name that `--map` gives to `column`. An empty name means that the column is not imported.
    pub fn renamed(&self, column: &str) -> Option<&str> {
        // Names are matched loosely, except for `id`: a file can have `id`, `_id` and `Id` side by side, and leaving
        // out the wrong column would lose the ids.
        let names = |from: &str| from == column || (!is_alike(from, "id") && is_alike(from, column));
        let (_, to, is_seen) = self.renamed.iter().find(|(from, ..)| names(from))?;
        is_seen.set(true);
        Some(to)
    }

    /// Returns a column that `--map` names but that has not been seen in the file.
    pub fn unseen(&self) -> Option<&str> {
        self.renamed.iter().find(|(.., is_seen)| !is_seen.get()).map(|(from, ..)| from.as_str())
    }

    /// Returns the field of this name, or else one whose name differs only in case, spaces, `_` and `-`.
    pub fn find(&self, name: &str) -> Option<&Field> {
        let exact = self.all.iter().find(|field| field.name == name);
        exact.or_else(|| self.all.iter().find(|field| name != "_id" && is_alike(&field.name, name)))
    }
}

fn is_alike(one: &str, other: &str) -> bool {
    fn letters(name: &str) -> impl Iterator<Item = char> {
        name.chars().filter(|letter| !letter.is_whitespace() && !"_-".contains(*letter)).flat_map(char::to_lowercase)
    }
    letters(one).eq(letters(other))
}

fn resolve<'a>(root: &'a Value, schema: &'a Value) -> &'a Value {
    schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?)).unwrap_or(schema)
}

/// Returns the one type that `schema` allows apart from null, and whether it allows null.
fn kind_of(root: &Value, schema: &Value) -> (Option<Kind>, bool) {
    let mut kinds = vec![];
    collect(root, schema, 0, &mut kinds);
    let allows_null = kinds.is_empty() || kinds.contains(&None);
    let kinds: Vec<Kind> = kinds.into_iter().flatten().collect();
    let has = |among: &[Kind]| kinds.iter().any(|kind| among.contains(kind));
    let kind = match kinds.first().copied() {
        first if kinds.iter().all(|kind| Some(*kind) == first) => first,
        _ if has(&[Kind::Text, Kind::Date, Kind::Instant]) => None,
        _ if has(&[Kind::List, Kind::Json]) => Some(Kind::Json),
        _ => (!has(&[Kind::Boolean])).then_some(Kind::Number),
    };
    (kind, allows_null)
}

/// Adds the types that `schema` allows to `kinds`, with `None` for null.
fn collect(root: &Value, schema: &Value, depth: usize, kinds: &mut Vec<Option<Kind>>) {
    let list = |keyword: &str| match &schema[keyword] {
        Value::Array(items) => &items[..],
        Value::Null => &[],
        one => std::slice::from_ref(one),
    };
    let text = match schema["format"].as_str() {
        Some("date") => Kind::Date,
        Some("date-time") => Kind::Instant,
        _ => Kind::Text,
    };
    kinds.extend(list("type").iter().map(|name| match name.as_str()? {
        "string" => Some(text),
        "integer" => Some(Kind::Integer),
        "number" => Some(Kind::Number),
        "boolean" => Some(Kind::Boolean),
        "array" => Some(Kind::List),
        "object" => Some(Kind::Json),
        _ => None,
    }));
    if !list("type").is_empty() || depth == DEPTH_MAX {
        return;
    }
    kinds.extend(list("enum").iter().chain(schema.get("const")).map(|value| match value {
        Value::Null => None,
        Value::String(_) => Some(Kind::Text),
        Value::Number(_) => Some(Kind::Number),
        Value::Bool(_) => Some(Kind::Boolean),
        _ => Some(Kind::Json),
    }));
    kinds.extend((text != Kind::Text).then_some(Some(text)));
    let target = schema.get("$ref").map(|_| resolve(root, schema));
    for inner in ["anyOf", "oneOf", "allOf"].into_iter().flat_map(list).chain(target) {
        collect(root, inner, depth + 1, kinds);
    }
}
