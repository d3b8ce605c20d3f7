//! Completes the tables of PocketBase's `data.db` from its table `_collections`.
//!
//! Since PocketBase 0.23, the column `fields` lists all fields with their options. Before, the column `schema` listed only
//! the user's fields, each with an object `options`.

pub mod files;
pub mod users;

use super::model::{Catalog, ForeignKey, Index, OnDelete, Reading, Table};
use super::reader::{Reader, text};
use serde_json::{Value, json};

const RULES: [&str; 5] = ["listRule", "viewRule", "createRule", "updateRule", "deleteRule"];
/// PocketBase's own tables hold its settings, secrets, administrators and sessions.
const OWN_TABLES: [&str; 9] = [
    "_admins",
    "_authOrigins",
    "_collections",
    "_externalAuths",
    "_mfas",
    "_migrations",
    "_otps",
    "_params",
    "_superusers",
];
/// The columns of an auth collection that must not become fields.
const CREDENTIALS: [&str; 6] =
    ["password", "passwordHash", "tokenKey", "lastResetSentAt", "lastVerificationSentAt", "lastLoginAlertSentAt"];
const OMITTED_OPTIONS: [&str; 8] =
    ["hidden", "min", "max", "pattern", "autogeneratePattern", "onlyDomains", "exceptDomains", "minSelect"];

pub struct Collection {
    id: String,
    name: String,
    /// The row of `_collections`.
    row: Value,
    options: Value,
    /// The fields, in the form of 0.23.
    fields: Vec<Value>,
    is_before_0_23: bool,
}

/// Returns the collections, of which a file from another program has none.
pub fn apply(reader: &Reader, catalog: &mut Catalog) -> Result<Vec<Collection>, String> {
    let is_list = |table: &&Table| table.source == "_collections" && table.column("listRule").is_some();
    let Some(list) = catalog.tables.iter().find(is_list) else { return Ok(vec![]) };
    let collections = collections(reader, list)?;
    let own = catalog.tables.extract_if(.., |table| OWN_TABLES.contains(&table.source.as_str()));
    let own: Vec<String> = own.map(|table| table.source).collect();
    catalog.omissions.push(format!("PocketBase's settings, administrators and sessions in {}", own.join(", ")));
    for collection in &collections {
        let Some(table) = catalog.tables.iter_mut().find(|table| table.source == collection.name) else { continue };
        if collection.row["type"] == "auth" {
            CREDENTIALS.iter().for_each(|column| table.remove(column));
        }
        for field in collection.fields.iter().filter(|field| field["name"] != "id") {
            apply_field(table, field, collection, &collections);
        }
        let rules = RULES.iter().map(|name| (*name, &collection.row[name]));
        for (name, rule) in rules.chain([("manageRule", &collection.options["manageRule"])]) {
            // A rule that is null admits only administrators, as a closed table does.
            table.omissions.extend(rule.as_str().map(|rule| match rule {
                "" => format!("the {name}, which admits everybody"),
                rule => format!("the {name} {rule}"),
            }));
        }
    }
    Ok(collections)
}

fn collections(reader: &Reader, list: &Table) -> Result<Vec<Collection>, String> {
    if list.column("type").is_none() {
        return Err("it is from a PocketBase before 0.8: upgrade PocketBase first, which converts the file".into());
    }
    let is_before_0_23 = list.column("fields").is_none();
    let fields_column = if is_before_0_23 { "schema" } else { "fields" };
    let columns = format!("id name type options {fields_column} {}", RULES.join(" "));
    let mut collections = vec![];
    for row in reader.select(&columns, "_collections ORDER BY name != 'users', rowid", &[])? {
        let name = text(&row, "name");
        let damaged = |why: serde_json::Error| format!("the definition of the collection {name} is damaged: {why}");
        let options = serde_json::from_str(&text(&row, "options")).map_err(damaged)?;
        let mut fields: Vec<Value> = serde_json::from_str(&text(&row, fields_column)).map_err(damaged)?;
        if is_before_0_23 {
            fields = fields.iter().map(upgraded).collect();
            fields.push(json!({ "name": "created", "type": "autodate", "onCreate": true }));
            fields.push(json!({ "name": "updated", "type": "autodate", "onCreate": true, "onUpdate": true }));
        }
        collections.push(Collection { id: text(&row, "id"), name, row, options, fields, is_before_0_23 });
    }
    Ok(collections)
}

fn upgraded(old: &Value) -> Value {
    let entries = [old, &old["options"]].into_iter().filter_map(Value::as_object).flatten();
    let mut field: Value = entries.map(|(name, value)| (name.clone(), value.clone())).collect();
    field["onlyInt"] = old["options"]["noDecimal"].clone();
    if field["type"] == "relation" && field["maxSelect"].is_null() {
        field["maxSelect"] = i32::MAX.into();
    }
    field
}

fn apply_field(table: &mut Table, field: &Value, own: &Collection, collections: &[Collection]) {
    let (name, kind) = (text(field, "name"), text(field, "type"));
    let Some(at) = table.position(&name) else { return };
    let column = &mut table.columns[at];
    let is_list = field["maxSelect"].as_i64() > Some(1);
    column.is_required = field["required"] == true;
    column.default.take_if(|_| column.is_required);
    // PocketBase writes the empty text where a field has no value.
    column.empty_is_null =
        !is_list && ["date", "autodate", "relation", "select", "json", "file"].contains(&kind.as_str());
    column.allows_null = column.empty_is_null && !column.is_required && kind != "autodate";
    column.readings = match kind.as_str() {
        _ if is_list => vec![Reading::List],
        "bool" => vec![Reading::Boolean],
        "date" | "autodate" => vec![Reading::Time],
        "json" | "geoPoint" => vec![Reading::Json],
        _ => vec![],
    };
    match kind.as_str() {
        "number" if field["onlyInt"] == true => column.promised = Some("integer"),
        "select" => column.choices = field["values"].as_array().cloned().unwrap_or_default(),
        "autodate" => column.stamp = Some(if field["onUpdate"] == true { "updated_at" } else { "created_at" }),
        "file" => column.files = Some(files::declared(field, &own.id)),
        "relation" => {
            let target = collections.iter().find(|other| field["collectionId"] == other.id);
            let target = target.map_or_else(|| text(field, "collectionId"), |target| target.name.clone());
            let on_delete = if field["cascadeDelete"] == true { OnDelete::Cascade } else { OnDelete::Unset };
            if is_list {
                table.omissions.push(format!("the relation of {name} to {target}. Its ids stay, as an unchecked list"));
            } else {
                let (columns, target_columns) = (vec![name.clone()], vec!["id".into()]);
                table.foreign_keys.push(ForeignKey { columns, target, target_columns, on_delete });
            }
        }
        _ => {}
    }
    // Early releases checked this option themselves, without an index.
    if field["unique"] == true {
        table.indexes.push(Index { is_unique: true, ..Index::of(std::slice::from_ref(&name)) });
    }
    let is_set = |option: &&str| match &field[option] {
        // For other types, a limit of 0 means that there is none.
        Value::Number(limit) => kind == "number" || limit.as_i64() != Some(0),
        value => ![json!(null), json!(false), json!(""), json!([])].contains(value),
    };
    let options = OMITTED_OPTIONS.into_iter().filter(is_set).map(|option| format!("{option} = {}", field[option]));
    let options: Vec<String> = options.collect();
    if !options.is_empty() {
        table.omissions.push(format!("these options of {name}: {}", options.join(", ")));
    }
}
