//! `commons types` describes the project's records and endpoints as TypeScript, or as JSON Schema for the tools of
//! other languages. It needs no node.

use super::adapters::TOOLS;
use super::endpoint_types::EndpointTypes;
use super::typescript::{BLOB, OPEN, inlined, object, pascal_case, property};
use super::{Result, globals};
use clap::Args;
use node_command::failure::Failure;
use node_command::output;
use node_push::document::{Document, Object};
use node_push::model;
use node_push::model::features::{self, FileField};
use node_push::model::file::File;
use node_push::model::json_schema::strings;
use node_push::model::kind::{Kind, normal};
use node_push::model::project::Definition;
use serde_json::{Value, json};
use service_support_query::field_types::{self, TableTypes};
use std::path::PathBuf;

#[derive(Args)]
pub struct Types {
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// Print one JSON Schema of all tables and endpoints instead, from which tools generate types for Rust or Python
    #[arg(long)]
    json_schema: bool,
    /// Describe this installation of a running cluster instead of a project's folder
    #[arg(long, value_name = "NAME", requires = "json_schema", conflicts_with = "folder")]
    pub installation: Option<String>,
}

pub fn run(asked: &Types) -> Result<()> {
    let file = File::read(&asked.folder)?;
    let project = Project::of(&file)?;
    output::line(&if asked.json_schema {
        wire::exact::print(format!("{:#}", project.json_schema()))
    } else {
        project.typescript(&globals::declarations(&file))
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
    /// The integer ids, which a new record may give as numbers.
    integer_ids: Vec<String>,
    /// Whether the file says nothing about the record's own fields.
    is_open: bool,
    /// Each field that holds an id, with the name of the table that it refers to.
    references: Vec<(String, String)>,
    /// The field that holds the application's own vector. A read returns it only if `fields` names it.
    vector: Option<String>,
    /// The file fields, each with the schema of what a write gives it.
    files: Vec<(String, Value)>,
    /// The fields that `db` numbers, which writes leave out.
    numbers: Vec<String>,
}

pub struct Project {
    tables: Vec<Table>,
    /// The name of each class of actors, and its file.
    actors: Vec<(String, String)>,
    /// The name of each workflow, and its file.
    workflows: Vec<(String, String)>,
    endpoints: EndpointTypes,
}

impl Project {
    pub fn of(file: &File) -> Result<Project> {
        let outline = model::project::Project::outline(&TOOLS, file);
        if let Some(mistake) = outline.mistakes.first() {
            return Err(Failure::Usage(mistake.to_string()));
        }
        let mut project =
            Project { tables: vec![], actors: vec![], workflows: vec![], endpoints: EndpointTypes::default() };
        for Definition { kind, name, path, spec, .. } in outline.entries {
            let code = name.first().cloned().zip(spec.code().file.typed().cloned());
            match kind {
                Kind::Database => {
                    let mut database = spec.database().clone();
                    database.parse_schemas().map_err(|why| Failure::Usage(file.mistake(&path, &why.detail())))?;
                    let written = database.tables.iter().map(|(name, table)| (name.clone(), table.to_object().into()));
                    let types = field_types::compile(&written.collect());
                    for (table, definition) in database.tables.iter() {
                        project.add(&format!("{}/", path[1]), table, definition, &types[table]);
                    }
                }
                Kind::Actor => project.actors.extend(code),
                Kind::Workflow => project.workflows.extend(code),
                _ => {}
            }
        }
        let has_handlers = file.root.endpoints.is_given();
        for table in project.tables.iter_mut().filter(|table| has_handlers && table.type_name == "Handlers") {
            table.type_name.push('_');
        }
        let taken =
            project.tables.iter().flat_map(|table| [table.type_name.clone(), format!("New{}", table.type_name)]);
        project.endpoints = EndpointTypes::of(file, taken.collect())?;
        for (name, trigger) in &file.root.triggers() {
            if trigger.schedule.is_given() {
                project.endpoints.add_scheduled(name, trigger);
            } else if let Some(table) =
                project.tables.iter().find(|table| normal(&table.name) == normal(&trigger.on.table))
            {
                project.endpoints.add_trigger(name, trigger, &table.type_name);
            }
        }
        Ok(project)
    }

    fn add(&mut self, database: &str, table: &str, definition: &model::database::Table, types: &TableTypes) {
        // Old names are left out, so that the compiler finds the code that still uses them.
        let definition = definition.with_current_names();
        let name = format!("{database}{table}");
        let mut type_name = pascal_case(&name);
        if !type_name.starts_with(|letter: char| letter.is_ascii_alphabetic()) {
            type_name.insert_str(0, "Table");
        }
        let is_reserved = |name: &str| {
            ["Array", "Blob", "Commons", "Tables", "Actors", "Actor", "Workflows", "Promise", "Error", "Refusal"]
                .contains(&name)
                || name.starts_with("New")
        };
        if is_reserved(&type_name) {
            type_name.insert_str(0, "Table");
        }
        while self.tables.iter().any(|other| other.type_name == type_name) {
            type_name.push('_');
        }

        let mut schema = inlined(&definition.schema, &definition.schema, 0).as_object().cloned().unwrap_or_default();
        let mut properties = schema.get("properties").and_then(Value::as_object).cloned().unwrap_or_default();
        let is_open = properties.is_empty() && ["allOf", "anyOf", "oneOf"].iter().all(|key| !schema.contains_key(*key));
        let mut given = strings(schema.get("required").unwrap_or(&Value::Null));
        let has_default = |name: &&String| types.get(name).is_some_and(|field| field.default.is_some());
        let mut filled: Vec<String> = properties.keys().filter(has_default).cloned().collect();
        properties.shift_insert(0, "id".into(), json!({ "type": "string" }));
        filled.insert(0, "id".into());
        let mut references = vec![];
        for (field, reference) in definition.references.cloned() {
            let kind = if given.contains(&field) { json!("string") } else { json!(["string", "null"]) };
            properties.entry(&field).or_insert(json!({ "type": kind }));
            references.push((field, normal(&format!("{database}{}", features::target(&reference)))));
        }
        let mut files = vec![];
        for (field, declaration) in definition.files.iter() {
            let of = |file: Value| file_field(declaration, properties.get(field), given.contains(field), file);
            let (read, written) = (of(stored_file(&["id", "name", "type", "size"])), of(given_file()));
            properties.insert(field.clone(), read);
            files.push((field.clone(), written));
        }
        let numbers = Vec::from_iter(definition.numbers.keys().cloned());
        for field in &numbers {
            let own = json!({ "type": "string", "readOnly": true });
            properties.insert(field.clone(), described(own, properties.get(field)));
            filled.push(field.clone());
        }
        for (field, setter) in definition.fields.cloned() {
            let setter = setter.trim();
            let is_text = ["creator", "created_at", "updated_at"].contains(&setter);
            properties.entry(&field).or_insert(if is_text { json!({ "type": "string" }) } else { json!({}) });
            // A record that an ordinary token creates has no creator.
            if is_text && (setter != "creator" || given.contains(&field)) {
                filled.push(field);
            }
        }
        for (field, _) in definition.backfill.cloned() {
            if properties.contains_key(&field) && !filled.contains(&field) {
                filled.push(field);
            }
        }
        let mut integer_ids = vec![];
        for (name, field) in types.fields().filter(|(_, field)| field.kind() == field_types::Kind::IntegerId) {
            let is_nullable = name != "id" && field.allows_null();
            properties.insert(
                name.into(),
                json!({ "type": if is_nullable { json!(["string", "null"]) } else { json!("string") } }),
            );
            integer_ids.push(name.into());
        }
        let vector = definition.vector_field().map(String::from);
        if let Some(field) = &vector {
            properties.insert(field.clone(), json!({ "type": ["array", "null"], "items": { "type": "number" } }));
        }
        given.retain(|field| !filled.contains(field));
        for field in &given {
            properties.entry(field).or_insert(json!({}));
        }
        schema.retain(|key, _| !key.starts_with('$'));
        let own = json!({ "title": type_name, "type": "object", "properties": properties, "required": ([filled, given.clone()].concat()) });
        schema.extend(own.as_object().cloned().unwrap_or_default());
        let schema = schema.into();
        self.tables.push(Table {
            name,
            type_name,
            schema,
            given,
            integer_ids,
            is_open,
            references,
            vector,
            files,
            numbers,
        });
    }

    pub fn json_schema(&self) -> Value {
        let mut definitions: Object =
            self.tables.iter().map(|table| (table.type_name.clone(), table.schema.clone())).collect();
        let reference = |table: &Table| (table.name.clone(), json!({ "$ref": format!("#/$defs/{}", table.type_name) }));
        let mut properties: Object = self.tables.iter().map(reference).collect();
        for (name, schema) in self.endpoints.json_schemas() {
            // Some generators write only the types that the root refers to.
            properties.insert(name.clone(), json!({ "$ref": format!("#/$defs/{name}") }));
            definitions.insert(name, schema);
        }
        json!({ "title": "Tables", "type": "object", "properties": properties, "$defs": definitions })
    }

    pub fn typescript(&self, client: &str) -> String {
        let mut out = format!("{}\n\n", globals::GENERATED);
        out += "import type { Commons } from \"commons-client\";\n";
        let mut tables = String::new();
        for table in &self.tables {
            let Table { name, type_name, schema, given, is_open, .. } = table;
            let open = is_open.then(|| OPEN.to_string());
            let mut read = schema.clone();
            let mut special = String::new();
            if let (Some(field), Some(properties)) = (&table.vector, read["properties"].as_object_mut()) {
                properties.shift_remove(field);
                special += &format!("; vector: {}", json!(field));
            }
            special += &names_member("files", table.files.iter().map(|(field, _)| field));
            special += &names_member("numbers", &table.numbers);
            let read = object(&read, open.clone().into_iter().chain(self.expansions(table)).collect(), true);
            let mut new = schema.clone();
            new["required"] = given.clone().into();
            for field in &table.integer_ids {
                new["properties"][field] = json!({ "anyOf": [{ "type": "integer" }, schema["properties"][field]] });
            }
            if let Some(properties) = new["properties"].as_object_mut() {
                properties.extend(table.files.iter().cloned());
                properties.retain(|field, _| !table.numbers.contains(field));
            }
            let new = object(&new, open.into_iter().collect(), true);
            out += &format!("\n/** A record of `{name}`. */\nexport type {type_name} = {read};\n");
            out += &format!("\n/** What a new record of `{name}` is given. */\nexport type New{type_name} = {new};\n");
            tables += &format!("    {}: {{ record: {type_name}; create: New{type_name}{special} }};\n", json!(name));
        }
        out += &format!("\ndeclare module \"commons-client\" {{\n  interface Tables {{\n{tables}  }}\n");
        out += &exports("Actors", "", &self.actors);
        out += &exports("Workflows", "typeof ", &self.workflows);
        out += "}\n";
        out += &self.endpoints.typescript();
        let can_refuse = !self.actors.is_empty() || !self.workflows.is_empty() || self.endpoints.has_handlers();
        let globals = [
            if self.actors.is_empty() { "" } else { include_str!("actor.d.ts.txt") },
            if self.workflows.is_empty() { "" } else { include_str!("workflow.d.ts.txt") },
            if can_refuse { include_str!("refusal.d.ts.txt") } else { "" },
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

/// Returns the schema of a file in a record.
fn stored_file(required: &[&str]) -> Value {
    let text = json!({ "type": "string" });
    let properties = json!({ "id": text, "name": text, "type": text, "size": { "type": "integer" }, "url": text });
    json!({ "type": "object", "properties": properties, "required": required })
}

/// Returns the schema of a file in a write: a stored one, of which only the id counts, or one that the client uploads.
fn given_file() -> Value {
    json!({ "anyOf": [stored_file(&["id"]), { "type": BLOB }] })
}

/// Returns the schema of a field whose files have the schema `file`. `written` is its entry in the JSON Schema.
fn file_field(declaration: &FileField, written: Option<&Value>, is_required: bool, file: Value) -> Value {
    let schema = match declaration.is_list() {
        true => json!({ "type": "array", "items": file }),
        false if is_required => file,
        false => json!({ "anyOf": [file, { "type": "null" }] }),
    };
    described(schema, written)
}

/// Gives a field's schema the description of the `written` one.
fn described(mut schema: Value, written: Option<&Value>) -> Value {
    if let Some(description) = written.and_then(|written| written.get("description")) {
        schema["description"] = description.clone();
    }
    schema
}

/// Returns a further member of a table's entry in `Tables`, whose type is one of these names, or nothing if there is none.
fn names_member<'a>(key: &str, names: impl IntoIterator<Item = &'a String>) -> String {
    let names = Vec::from_iter(names.into_iter().map(|name| json!(name).to_string()));
    if names.is_empty() { String::new() } else { format!("; {key}: {}", names.join(" | ")) }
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
