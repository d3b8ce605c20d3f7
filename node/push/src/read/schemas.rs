//! Completes the schemas of a package's endpoints. A schema may be JSON text, because TOML has no null. It may also
//! include one of the shared `schemas` with `"$ref" = "NAME"`.

use crate::error::Result;
use crate::model::file::File;
use serde_json::Value;

/// These limits stop a schema that includes itself.
const DEPTH_MAX: usize = 64;
const VALUES_MAX: usize = 50_000;

pub fn complete(schema: &mut Value, file: &File) -> Result<(), String> {
    *schema = parsed(schema)?;
    expand(schema, file, 0, &mut 0)
}

fn parsed(schema: &Value) -> Result<Value, String> {
    let Some(text) = schema.as_str() else { return Ok(schema.clone()) };
    wire::exact::parse(text).map_err(|why| format!("the text is not JSON: {why}"))
}

fn expand(value: &mut Value, file: &File, depth: usize, seen: &mut usize) -> Result<(), String> {
    *seen += 1;
    if depth > DEPTH_MAX || *seen > VALUES_MAX {
        return Err("the schema is too large, or includes itself".into());
    }
    let name = value.get("$ref").and_then(Value::as_str).filter(|name| !name.starts_with('#')).map(String::from);
    match (&mut *value, name) {
        (Value::Object(own), Some(name)) => {
            let (table, service) = file.service();
            let Value::Object(mut merged) = parsed(&service.schemas[&name])? else {
                return Err(format!("there is no [{table}.schemas.{name}]"));
            };
            own.shift_remove("$ref");
            merged.append(own);
            *value = merged.into();
            expand(value, file, depth + 1, seen)
        }
        (Value::Object(fields), _) => fields.values_mut().try_for_each(|it| expand(it, file, depth + 1, seen)),
        (Value::Array(items), _) => items.iter_mut().try_for_each(|it| expand(it, file, depth + 1, seen)),
        _ => Ok(()),
    }
}
