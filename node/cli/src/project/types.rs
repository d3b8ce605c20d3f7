//! `commons types` describes the project's records as TypeScript, or as JSON Schema for the tools of other languages.
//! It needs no node.

use super::api::{detail, items, strings};
use super::entries::Entries;
use super::file::File;
use super::kinds::Entry;
use super::kinds::databases::{normal, parse_schemas};
use super::{Object, Result, declared, globals};
use crate::failure::Failure;
use crate::output;
use clap::Args;
use serde_json::{Value, json};
use std::path::PathBuf;

/// After this many `$ref`s in a row, a type becomes `unknown`. That ends a recursion, which a push would refuse.
const REFERENCES_MAX: usize = 6;
const OPEN: &str = "[field: string]: unknown";

#[derive(Args)]
pub struct Types {
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// Print one JSON Schema of all tables instead, from which tools generate types for Rust or Python
    #[arg(long)]
    json_schema: bool,
}

pub fn run(asked: &Types) -> Result<()> {
    let file = File::read(&asked.folder)?;
    let project = Project::of(&file)?;
    output::line(&if asked.json_schema {
        wire::exact::print(format!("{:#}", project.json_schema()))
    } else {
        project.typescript(&globals::declarations(&file.folder))
    });
    Ok(())
}

struct Table {
    /// The name in calls, such as `app/tasks`.
    name: String,
    type_name: String,
    /// The schema of a record as it is read, with the fields that `db` adds.
    schema: Value,
    /// The fields that a new record must have.
    given: Vec<String>,
    /// Whether the file says nothing about the record's own fields.
    is_open: bool,
    /// Each field that holds an id, with the name of the table that it refers to.
    references: Vec<(String, String)>,
}

pub struct Project {
    tables: Vec<Table>,
    /// The name of each class of actors, and its file.
    actors: Vec<(String, String)>,
    /// The name of each workflow, and its file.
    workflows: Vec<(String, String)>,
}

impl Project {
    pub fn of(file: &File) -> Result<Project> {
        let Entries { all, mistakes, .. } = Entries::of(file);
        if let Some(mistake) = mistakes.into_iter().next() {
            return Err(Failure::Usage(mistake));
        }
        let mut project = Project { tables: vec![], actors: vec![], workflows: vec![] };
        for Entry { kind, name, path, mut value, .. } in all {
            let code = name.first().cloned().zip(value.get("file").and_then(Value::as_str).map(String::from));
            match kind.path[0] {
                "databases" => {
                    parse_schemas(&mut value).map_err(|why| Failure::Usage(file.mistake(&path, &detail(&why))))?;
                    for (table, definition) in value.get("tables").and_then(Value::as_object).into_iter().flatten() {
                        project.add(&format!("{}/", path[1]), table, definition);
                    }
                }
                "tables" => project.add("", &path[1], &Value::Null),
                "actors" => project.actors.extend(code),
                "workflows" => project.workflows.extend(code),
                _ => {}
            }
        }
        Ok(project)
    }

    fn add(&mut self, database: &str, table: &str, definition: &Value) {
        // Old names are left out, so that the compiler finds the code that still uses them.
        let mut definition = definition.clone();
        declared::use_current_names(&mut definition);
        let name = format!("{database}{table}");
        let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let mut type_name: String = words.map(|word| word[..1].to_uppercase() + &word[1..]).collect();
        if !type_name.starts_with(|letter: char| letter.is_ascii_alphabetic()) {
            type_name.insert_str(0, "Table");
        }
        let is_reserved = |name: &str| {
            ["Array", "Commons", "Tables", "Actors", "Actor", "Workflows", "Promise", "Error", "Refusal"]
                .contains(&name)
                || name.starts_with("New")
        };
        if is_reserved(&type_name) {
            type_name.insert_str(0, "Table");
        }
        while self.tables.iter().any(|other| other.type_name == type_name) {
            type_name.push('_');
        }

        let mut schema =
            inlined(&definition["schema"], &definition["schema"], 0).as_object().cloned().unwrap_or_default();
        let mut properties = schema.get("properties").and_then(Value::as_object).cloned().unwrap_or_default();
        let is_open = properties.is_empty() && ["allOf", "anyOf", "oneOf"].iter().all(|key| !schema.contains_key(*key));
        let mut given = strings(schema.get("required").unwrap_or(&Value::Null));
        let mut filled: Vec<String> =
            properties.iter().filter(|(_, one)| one.get("default").is_some()).map(|(name, _)| name.clone()).collect();
        properties.shift_insert(0, "id".into(), json!({ "type": "string" }));
        filled.insert(0, "id".into());
        let pairs = |key: &str| {
            definition[key]
                .as_object()
                .into_iter()
                .flatten()
                .map(|(field, text)| (field.clone(), text.as_str().unwrap_or_default().trim()))
        };
        let mut references = vec![];
        for (field, text) in pairs("references") {
            let kind = if given.contains(&field) { json!("string") } else { json!(["string", "null"]) };
            properties.entry(&field).or_insert(json!({ "type": kind }));
            references
                .push((field, normal(&format!("{database}{}", text.split_whitespace().next().unwrap_or_default()))));
        }
        for (field, setter) in pairs("fields") {
            let is_text = ["creator", "created_at", "updated_at"].contains(&setter);
            properties.entry(&field).or_insert(if is_text { json!({ "type": "string" }) } else { json!({}) });
            // A record that an ordinary token creates has no creator.
            if is_text && (setter != "creator" || given.contains(&field)) {
                filled.push(field);
            }
        }
        for (field, _) in pairs("backfill") {
            if properties.contains_key(&field) && !filled.contains(&field) {
                filled.push(field);
            }
        }
        given.retain(|field| !filled.contains(field));
        for field in &given {
            properties.entry(field).or_insert(json!({}));
        }
        schema.retain(|key, _| !key.starts_with('$'));
        let own = json!({ "title": type_name, "type": "object", "properties": properties, "required": ([filled, given.clone()].concat()) });
        schema.extend(own.as_object().cloned().unwrap_or_default());
        self.tables.push(Table { name, type_name, schema: schema.into(), given, is_open, references });
    }

    pub fn json_schema(&self) -> Value {
        let definitions: Object =
            self.tables.iter().map(|table| (table.type_name.clone(), table.schema.clone())).collect();
        let reference = |table: &Table| (table.name.clone(), json!({ "$ref": format!("#/$defs/{}", table.type_name) }));
        let properties: Object = self.tables.iter().map(reference).collect();
        json!({ "title": "Tables", "type": "object", "properties": properties, "$defs": definitions })
    }

    pub fn typescript(&self, client: &str) -> String {
        let mut out = format!("{}\n\n", globals::GENERATED);
        out += "import type { Commons } from \"commons-client\";\n";
        let mut tables = String::new();
        for table in &self.tables {
            let Table { name, type_name, schema, given, is_open, .. } = table;
            let open = is_open.then(|| OPEN.to_string());
            let read = object(schema, open.clone().into_iter().chain(self.expansions(table)).collect(), true);
            let mut new = schema.clone();
            new["required"] = given.clone().into();
            let new = object(&new, open.into_iter().collect(), true);
            out += &format!("\n/** A record of `{name}`. */\nexport type {type_name} = {read};\n");
            out += &format!("\n/** What a new record of `{name}` is given. */\nexport type New{type_name} = {new};\n");
            tables += &format!("    {}: {{ record: {type_name}; create: New{type_name} }};\n", json!(name));
        }
        out += &format!("\ndeclare module \"commons-client\" {{\n  interface Tables {{\n{tables}  }}\n");
        out += &exports("Actors", "", &self.actors);
        out += &exports("Workflows", "typeof ", &self.workflows);
        out += "}\n";
        let globals = [
            if self.actors.is_empty() { "" } else { include_str!("actor.d.ts.txt") },
            if self.workflows.is_empty() { "" } else { include_str!("workflow.d.ts.txt") },
            if self.actors.is_empty() && self.workflows.is_empty() { "" } else { include_str!("refusal.d.ts.txt") },
            client,
        ];
        out += &format!("\ndeclare global {{\n{}}}\n", globals.concat());
        out + "\n/** The client that `commons push` adds to a site as `commons.js`. */\nexport declare const commons: Commons;"
    }

    /// Returns the TypeScript member `_expand`, which holds the related records that `expand` adds to a record of this
    /// table. Returns `None` if the table has no related tables.
    fn expansions(&self, table: &Table) -> Option<String> {
        let find = |name: &String| self.tables.iter().find(|other| normal(&other.name) == *name);
        let parents = table
            .references
            .iter()
            .filter_map(|(field, to)| Some(format!("{}?: {}", property(field), find(to)?.type_name)));
        let children = self.tables.iter().flat_map(|child| {
            let short = normal(child.name.rsplit('/').next().unwrap_or_default());
            let own = child.references.iter().filter(|(_, to)| *to == normal(&table.name));
            own.map(move |(field, _)| format!("{}?: {}[]", json!(format!("{short}.{field}")), child.type_name))
        });
        let all: Vec<String> = parents.chain(children).collect();
        (!all.is_empty()).then(|| format!("_expand?: {{ {}; _truncated?: string[] }}", all.join("; ")))
    }
}

/// Returns an interface with a member for each export of a file, or nothing if there is none. `operator` precedes the
/// members' types.
fn exports(interface: &str, operator: &str, all: &[(String, String)]) -> String {
    let member = |(name, file): &(String, String)| {
        let module = [(".ts", ".js"), (".mts", ".mjs")]
            .iter()
            .find_map(|(from, to)| Some(format!("{}{to}", file.strip_suffix(from)?)));
        let module = format!("./{}", module.as_ref().unwrap_or(file).trim_start_matches("./"));
        format!("    {name}: {operator}import({}).{name};\n", json!(module))
    };
    let members: String = all.iter().map(member).collect();
    if all.is_empty() { members } else { format!("  interface {interface} {{\n{members}  }}\n") }
}

/// Returns the schema with each `$ref` replaced by what it points to.
fn inlined(schema: &Value, root: &Value, references: usize) -> Value {
    match schema {
        Value::Array(list) => list.iter().map(|item| inlined(item, root, references)).collect(),
        Value::Object(fields) => {
            let pointer = schema["$ref"].as_str();
            let target = pointer
                .and_then(|pointer| root.pointer(pointer.strip_prefix('#')?))
                .filter(|_| references < REFERENCES_MAX);
            let mut all = target
                .and_then(|target| inlined(target, root, references + 1).as_object().cloned())
                .unwrap_or_default();
            let own = fields.iter().filter(|(key, _)| *key != "$defs" && (*key != "$ref" || pointer.is_none()));
            all.extend(own.map(|(key, value)| (key.clone(), inlined(value, root, references))));
            all.into()
        }
        other => other.clone(),
    }
}

fn property(name: &str) -> String {
    let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if is_word && name.starts_with(|first: char| !first.is_ascii_digit()) {
        name.into()
    } else {
        json!(name).to_string()
    }
}

fn type_of(schema: &Value) -> String {
    let literal = |value: &Value| if value.is_object() { "unknown".into() } else { value.to_string() };
    let implied = [("properties", "object"), ("items", "array")].iter().find(|(key, _)| schema.get(key).is_some());
    let kinds = schema["type"].as_str().or(implied.map(|(_, kind)| *kind).filter(|_| !schema["type"].is_array()));
    let kinds = kinds.map_or_else(|| strings(&schema["type"]), |kind| vec![kind.into()]);
    let options: Vec<String> = match (schema.get("const"), schema["enum"].as_array()) {
        _ if *schema == false => return "never".into(),
        (Some(only), _) => vec![literal(only)],
        (None, Some(all)) => all.iter().map(literal).collect(),
        (None, None) if kinds.is_empty() => return combined(schema, None),
        (None, None) => kinds.iter().map(|kind| of_kind(kind, schema)).collect(),
    };
    if options.is_empty() { "never".into() } else { options.join(" | ") }
}

fn of_kind(kind: &str, schema: &Value) -> String {
    match kind {
        "integer" | "number" => "number".into(),
        "string" | "boolean" | "null" => kind.into(),
        "array" if schema.get("prefixItems").is_some() => "Array<unknown>".into(),
        "array" => format!("Array<{}>", type_of(&schema["items"])),
        "object" if schema.get("properties").is_none() => {
            format!("{{ [field: string]: {} }}", type_of(&schema["additionalProperties"]))
        }
        "object" => object(schema, vec![], false),
        _ => "unknown".into(),
    }
}

/// Returns an object type with the schema's properties and `more` members. It has no other fields unless the schema
/// allows them explicitly, so that a misspelt one is an error.
fn object(schema: &Value, mut more: Vec<String>, is_multiline: bool) -> String {
    let required = strings(&schema["required"]);
    if schema.get("additionalProperties").is_some_and(|allowed| *allowed != false)
        && !more.iter().any(|member| member == OPEN)
    {
        more.push(OPEN.into());
    }
    let member = |(name, field): (&String, &Value)| {
        let about = field["description"]
            .as_str()
            .map(|text| format!("/** {} */ ", output::one_line(text).replace("*/", "* /")));
        let mark = if required.contains(name) { "" } else { "?" };
        format!("{}{}{mark}: {}", about.unwrap_or_default(), property(name), type_of(field))
    };
    let members: Vec<String> = schema["properties"].as_object().into_iter().flatten().map(member).chain(more).collect();
    let own = if is_multiline {
        format!("{{\n  {};\n}}", members.join(";\n  "))
    } else {
        format!("{{ {} }}", members.join("; "))
    };
    combined(schema, Some(own))
}

/// Joins a schema's own type with those of its `allOf`, `anyOf` and `oneOf`.
fn combined(schema: &Value, own: Option<String>) -> String {
    let union = |key: &str| {
        schema[key]
            .as_array()
            .filter(|all| !all.is_empty())
            .map(|all| all.iter().map(type_of).collect::<Vec<_>>().join(" | "))
    };
    let others = items(&schema["allOf"]).map(type_of).chain(union("anyOf")).chain(union("oneOf"));
    let parts: Vec<String> = own.into_iter().chain(others.map(|part| format!("({part})"))).collect();
    if parts.is_empty() { "unknown".into() } else { parts.join(" & ") }
}
