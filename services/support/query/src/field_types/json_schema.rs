//! Reads the type of a value from a JSON Schema.

use super::field::{ANY, BOOLEAN, Classes, DATE, FieldType, INTEGER, LIST, NULL, NUMBER, OBJECT, TEXT, TIME};
use serde_json::Value;
use wire::exact;

/// These limits bound the work on a schema that `$ref` makes recursive or huge.
const DEPTH_MAX: usize = 48;
const PARTS_MAX: usize = 10_000;
const COPIED_BYTES_MAX: usize = 1 << 20;

pub fn compile(root: &Value) -> FieldType {
    Compiler { root, parts: 0, copied_bytes: 0 }.schema(root, 0)
}

struct Compiler<'a> {
    root: &'a Value,
    /// The number of subschemas and required names that have been read.
    parts: usize,
    /// The size of the defaults and listed values that have been read.
    copied_bytes: usize,
}

impl Compiler<'_> {
    fn schema(&mut self, schema: &Value, depth: usize) -> FieldType {
        self.parts += 1 + list(&schema["required"]).len();
        if !schema.is_object() || depth > DEPTH_MAX || self.parts > PARTS_MAX || self.copied_bytes > COPIED_BYTES_MAX {
            return FieldType { excluded: if *schema == false { ANY } else { 0 }, ..Default::default() };
        }
        let mut own = scalar(schema);
        let copied = own.values.iter().flatten().chain(&own.default);
        self.copied_bytes += copied.map(|value| value.to_string().len()).sum::<usize>();
        self.add_members(schema, depth + 1, &mut own);
        let root = self.root;
        let target = schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?));
        for part in target.into_iter().chain(list(&schema["allOf"])) {
            own.intersect(self.schema(part, depth + 1));
        }
        for keyword in ["anyOf", "oneOf"] {
            let mut choice = self.choice(list(&schema[keyword]).iter(), depth + 1);
            // What one choice says about a field must not narrow the type that it has in all of them.
            for (name, field) in std::mem::take(&mut choice.fields) {
                match own.field(&name) {
                    Some(known) if known.excluded != 0 => own.declare(&name).add_nested_names(field),
                    _ => choice.fields.push((name, field)),
                }
            }
            own.intersect(choice);
        }
        let dependent = schema["dependentSchemas"].as_object().into_iter().flat_map(|all| all.values());
        let branches = ["then", "else"].into_iter().filter_map(|keyword| schema.get(keyword)).chain(dependent);
        // A branch may not apply, so it only adds fields.
        for (name, field) in self.choice(branches, depth + 1).fields {
            match own.field(&name) {
                Some(_) => own.declare(&name).add_nested_names(field),
                None => own.fields.push((name, FieldType { values: None, ..field })),
            }
        }
        own
    }

    fn add_members(&mut self, schema: &Value, depth: usize, own: &mut FieldType) {
        for (name, property) in schema["properties"].as_object().into_iter().flatten() {
            own.has_properties = true;
            own.fields.push((name.clone(), self.schema(property, depth)));
        }
        for name in list(&schema["required"]).iter().filter_map(Value::as_str) {
            own.declare(name).is_required = true;
        }
        let items = schema.get("items").filter(|_| schema.get("prefixItems").is_none());
        own.items = items.map(|items| Box::new(self.schema(items, depth)));
        let others = schema.get("additionalProperties").or(schema.get("unevaluatedProperties"));
        own.others = match schema.get("patternProperties") {
            Some(_) => Some(Box::default()),
            None => others.map(|others| Box::new(self.schema(others, depth))),
        };
    }

    /// Returns the type of a value that fits one of `choices`.
    fn choice<'v>(&mut self, choices: impl Iterator<Item = &'v Value>, depth: usize) -> FieldType {
        let mut united: Option<FieldType> = None;
        for choice in choices {
            let mut one = self.schema(choice, depth);
            make_optional(&mut one);
            remove_defaults(&mut one);
            match &mut united {
                Some(united) => united.unite(one),
                None => united = Some(one),
            }
        }
        united.unwrap_or_default()
    }
}

/// Removes the requirements of one of several choices.
fn make_optional(field: &mut FieldType) {
    field.is_required = false;
    field.fields.iter_mut().for_each(|(_, inner)| make_optional(inner));
}

/// Removes the defaults of one of several choices, which `db` does not apply.
fn remove_defaults(field: &mut FieldType) {
    field.default = None;
    field.fields.iter_mut().map(|(_, inner)| inner).chain(field.items.as_deref_mut()).for_each(remove_defaults);
}

/// Reads the keywords that have no subschemas.
fn scalar(schema: &Value) -> FieldType {
    let values = schema.get("const").map(|value| vec![value.clone()]).or_else(|| schema["enum"].as_array().cloned());
    let named = list(&schema["type"]).iter().map(named_classes).reduce(|all, one| all | one);
    let listed = values.iter().flatten().map(classes_of).reduce(|all, one| all | one);
    let mut classes = named.or(listed).unwrap_or(ANY);
    if listed.is_some_and(|listed| listed & NULL == 0) {
        classes &= !NULL;
    }
    let format = match schema["format"].as_str() {
        Some("date-time") => Some(TIME),
        Some("date") => Some(DATE),
        _ => None,
    };
    if let Some(format) = format {
        classes &= format | if classes == ANY { NULL } else { !TEXT };
    }
    FieldType {
        excluded: ANY & !classes,
        is_alphabetical: schema["x-order"] == "unaccent",
        default: schema.get("default").cloned(),
        values,
        ..Default::default()
    }
}

/// Returns the items of a list, or a value that stands for a list of one.
fn list(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        Value::Null => &[],
        one => std::slice::from_ref(one),
    }
}

fn named_classes(name: &Value) -> Classes {
    match name.as_str() {
        Some("null") => NULL,
        Some("string") => TEXT,
        Some("integer") => INTEGER,
        Some("number") => NUMBER,
        Some("boolean") => BOOLEAN,
        Some("array") => LIST,
        Some("object") => OBJECT,
        _ => ANY,
    }
}

fn classes_of(value: &Value) -> Classes {
    match value {
        Value::Null => NULL,
        Value::String(_) => TEXT,
        Value::Bool(_) => BOOLEAN,
        Value::Array(_) => LIST,
        Value::Object(_) if exact::digits(value).is_none() => OBJECT,
        Value::Number(number) if number.is_f64() => NUMBER,
        _ => INTEGER,
    }
}
