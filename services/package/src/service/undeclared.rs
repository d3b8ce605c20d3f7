//! Finds the fields of a request that its schema does not declare.
//!
//! An object is *closed* if a schema that applies to it has `properties`, and none says what other fields may be.

use super::nulls::{list, parts};
use serde_json::{Map, Value, json};
use service_db::json_schema::{Measure, Validator};
use std::collections::BTreeMap;

/// The keywords that give the schema of the fields without a declaration.
pub const OTHER_FIELDS: [&str; 2] = ["additionalProperties", "unevaluatedProperties"];

/// The schema of an endpoint's request or reply. It must have been checked, which rules out cycles of references.
pub struct SideSchema {
    pub root: Value,
    /// A validator for each pattern, if any names fields or may tell variants apart.
    patterns: BTreeMap<String, Validator>,
}

impl SideSchema {
    pub fn new(root: Value) -> Result<SideSchema, String> {
        let mut patterns = BTreeMap::new();
        let text = root.to_string();
        if ["\"patternProperties\"", "\"anyOf\"", "\"oneOf\"", "\"if\""].iter().any(|keyword| text.contains(keyword)) {
            for pattern in Measure::of(&root)?.patterns {
                let validator = Validator::new(&json!({ "pattern": pattern }))?;
                patterns.insert(pattern, validator);
            }
        }
        Ok(SideSchema { root, patterns })
    }

    /// Returns the dotted path of the first field that a closed object does not declare.
    pub fn undeclared_field(&self, request: &Map<String, Value>) -> Option<String> {
        self.in_object(&self.applicable(&[&self.root]), request)
    }

    /// Returns the schemas, and all those that they include, offer as a choice or apply under a condition.
    fn applicable<'a>(&'a self, schemas: &[&'a Value]) -> Vec<&'a Value> {
        let mut all: Vec<&Value> = schemas.iter().flat_map(|schema| parts(&self.root, schema)).collect();
        let mut conditional = vec![];
        for part in &all {
            conditional.extend(["then", "else"].into_iter().filter_map(|keyword| part.get(keyword)));
            conditional.extend(part["dependentSchemas"].as_object().into_iter().flat_map(Map::values));
        }
        if !conditional.is_empty() {
            all.extend(self.applicable(&conditional));
        }
        all
    }

    fn in_value(&self, schemas: &[&Value], value: &Value) -> Option<String> {
        match value {
            // An integer that a double cannot hold is carried as an object.
            Value::Object(fields) if wire::exact::digits(value).is_none() => {
                self.in_object(&self.applicable(schemas), fields)
            }
            Value::Array(items) => {
                let all = self.applicable(schemas);
                items.iter().enumerate().find_map(|(at, item)| {
                    let schemas = all.iter().filter_map(|part| part["prefixItems"].get(at).or(part.get("items")));
                    self.in_value(&Vec::from_iter(schemas), item)
                })
            }
            _ => None,
        }
    }

    fn in_object(&self, all: &[&Value], fields: &Map<String, Value>) -> Option<String> {
        let of_others = all.iter().flat_map(|part| OTHER_FIELDS.iter().filter_map(|keyword| part.get(keyword)));
        let of_others: Vec<&Value> = of_others.filter(|schema| **schema != false).collect();
        let is_closed = of_others.is_empty() && all.iter().any(|part| part["properties"].is_object());
        fields.iter().find_map(|(name, value)| {
            let declared = self.declarations(all, name);
            let is_required = || all.iter().any(|part| list(&part["required"]).any(|required| required == name));
            if declared.is_empty() && is_closed && !is_required() {
                return Some(format!("{name:.64}"));
            }
            let path = self.in_value(if declared.is_empty() { &of_others } else { &declared }, value)?;
            Some(format!("{name:.64}.{path}"))
        })
    }

    /// Returns the schemas that are given for a field by its name or by a pattern.
    pub fn declarations<'a>(&self, all: &[&'a Value], name: &str) -> Vec<&'a Value> {
        let by_name = all.iter().filter_map(|part| part["properties"].get(name));
        let by_pattern = all.iter().filter_map(|part| part["patternProperties"].as_object()).flatten();
        by_name.chain(by_pattern.filter(|(pattern, _)| self.matches(pattern, name)).map(|(_, schema)| schema)).collect()
    }

    /// Tests a text with a pattern of the schema.
    pub fn matches(&self, pattern: &str, text: &str) -> bool {
        self.patterns.get(pattern).is_some_and(|it| it.problem(text.into()).is_none())
    }
}
