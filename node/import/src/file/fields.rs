//! The fields of a table, as far as an import needs to know them: their names and types.

use node_push::document::Document;
use node_push::model::database::Table;
use serde_json::{Map, Value};
use service_support_query::field_types::{self, FieldType, Openness, TableTypes};
use std::cell::Cell;
use std::collections::BTreeSet;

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

    /// `property` is the field's entry in the JSON Schema, or null.
    fn of_type(name: &str, typed: &FieldType, property: &Value) -> Field {
        let kind = kind_of(typed);
        let innermost = std::iter::successors(typed.items.as_deref(), |items| items.items.as_deref()).last();
        // A time or a reference can allow null only because nothing rules it out.
        let is_null_implied = matches!(kind, Some(Kind::Id | Kind::Date | Kind::Instant))
            && ["type", "enum", "const", "anyOf", "oneOf", "allOf", "$ref"].iter().all(|key| property[key].is_null());
        let allows_null = typed.allows_null() && !(typed.is_stamped && property.is_null());
        Field {
            item_kind: innermost.and_then(kind_of),
            allows_null,
            names_null: allows_null && kind.is_some() && !is_null_implied,
            null_was_dropped: is_null_implied || typed.is_stamped || kind == Some(Kind::Id),
            is_required: typed.is_required,
            has_default: typed.default.is_some() || typed.is_stamped || typed.is_numbered,
            forbids_empty: typed.values.as_ref().is_some_and(|values| values.iter().all(|value| value != "")),
            ..Field::new(name, kind)
        }
    }

    pub fn has_date(&self) -> bool {
        matches!(self.kind, Some(Kind::Date | Kind::Instant))
    }
}

#[derive(Clone)]
pub struct Fields {
    all: Vec<Field>,
    types: TableTypes,
    has_schema: bool,
    /// Whether the rows are users instead of records.
    pub are_users: bool,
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
        let mut compiled = field_types::compile(&Map::from_iter([(String::new(), table.clone())]));
        let types = compiled.remove("").unwrap_or_default();
        let mut all = vec![Field::new("id", Some(Kind::Id))];
        for (name, typed) in types.fields().filter(|(name, _)| *name != "id") {
            all.push(Field::of_type(name, typed, &table["schema"]["properties"][name]));
        }
        // `db` resolves old names and ignores dropped fields, so a file from before such a change can be imported.
        let declared = Table::parse(table.clone());
        all.extend(declared.dropped.iter().map(|name| Field::new(name, None)));
        let has_schema = all.len() > 1;
        // A vector is stored beside its record, so the JSON Schema need not list it.
        if let Some(name) = declared.vector_field() {
            all.retain(|field| field.name != name);
            all.push(Field { allows_null: true, item_kind: Some(Kind::Number), ..Field::new(name, Some(Kind::List)) });
        }
        for field in std::mem::take(&mut all) {
            // A column with an old spelling of the current name must match that name, which stays valid.
            let current = declared.current(&field.name);
            let names = declared.names(current).into_iter().filter(|it| *it == current || !is_alike(it, current));
            all.extend(names.map(|name| Field { name: name.into(), ..field.clone() }));
        }
        let is_closed = types.openness != Openness::Open;
        let renamed = renamed.into_iter().map(|(from, to)| (from, to, Cell::new(false))).collect();
        let old_names = &declared.renamed;
        let names = old_names.keys().map(|old| declared.names(old).into_iter().map(String::from).collect());
        Fields { all, types, are_users: false, has_schema, is_closed, renamed, names: names.collect() }
    }

    pub fn compares_ids_as_numbers(&self) -> bool {
        self.types.has_integer_ids()
    }

    pub fn has_dates(&self) -> bool {
        self.all.iter().any(Field::has_date)
    }

    /// Returns whether the table names a field besides `id`.
    pub fn has_schema(&self) -> bool {
        self.has_schema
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

    pub fn knows(&self, column: &str) -> bool {
        self.renamed(column).is_some() || self.find(column).is_some()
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

/// Returns how the text of a value is read, unless its type leaves that open.
fn kind_of(typed: &FieldType) -> Option<Kind> {
    use field_types::Kind as Declared;
    match typed.kind() {
        Declared::Text => Some(Kind::Text),
        Declared::Id | Declared::IntegerId => Some(Kind::Id),
        Declared::Integer => Some(Kind::Integer),
        Declared::Number => Some(Kind::Number),
        Declared::Boolean => Some(Kind::Boolean),
        Declared::Date => Some(Kind::Date),
        Declared::Time => (!typed.allows_date()).then_some(Kind::Instant),
        Declared::List => Some(Kind::List),
        Declared::Object => Some(Kind::Json),
        Declared::Any => (typed.allows_list_or_object() && !typed.allows_text()).then_some(Kind::Json),
    }
}
