//! Compiles a JSON Schema to a tree of the parts that have limits. The checker skips all other parts.

use super::constraints::Constraints;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// A part of a type: the type itself, a field, an item or a map value.
#[derive(Debug)]
pub struct Node {
    pub own: Option<Box<Constraints>>,
    pub inside: Inside,
}

/// The nested parts of a type that may have limits.
#[derive(Debug)]
pub enum Inside {
    Nothing,
    /// The fields in declaration order. Fields without limits are included to preserve the positions.
    Fields(Vec<(String, Node)>),
    Items(Box<Node>),
    Entries {
        names: Option<Box<Constraints>>,
        values: Box<Node>,
    },
    /// An index into the list of nodes, which lets a type contain itself.
    Ref(usize),
}

impl Node {
    /// Returns whether neither this part nor any nested part has a limit. A reference counts as limited, because it may
    /// be recursive.
    pub fn is_free(&self) -> bool {
        self.own.is_none() && matches!(self.inside, Inside::Nothing)
    }
}

pub fn compile(schema: &Value) -> Vec<Node> {
    let empty = Map::new();
    let defs = schema.get("$defs").and_then(Value::as_object).unwrap_or(&empty);
    let names = defs.keys().enumerate().map(|(at, name)| (name.as_str(), at + 1)).collect();
    let mut compiler = Compiler { names };
    // A reference to a type without limits is dropped, which can leave the type that holds it without limits too.
    loop {
        let nodes: Vec<_> = std::iter::once(schema).chain(defs.values()).map(|schema| compiler.node(schema)).collect();
        let count = compiler.names.len();
        compiler.names.retain(|_, at| !nodes[*at].is_free());
        if compiler.names.len() == count {
            return nodes;
        }
    }
}

struct Compiler<'a> {
    names: BTreeMap<&'a str, usize>,
}

impl Compiler<'_> {
    fn node(&self, schema: &Value) -> Node {
        Node { own: Constraints::of(schema).map(Box::new), inside: self.inside(schema) }
    }

    fn inside(&self, schema: &Value) -> Inside {
        if let Some(target) = schema.get("$ref").and_then(Value::as_str) {
            let name = target.rsplit('/').next().unwrap_or(target);
            return self.names.get(name).map_or(Inside::Nothing, |at| Inside::Ref(*at));
        }
        // Handle `T or null`. A union with more alternatives is treated as having no limits.
        for several in ["anyOf", "oneOf", "allOf"] {
            if let Some(parts) = schema.get(several).and_then(Value::as_array) {
                let mut solid = parts.iter().filter(|part| part.get("type").and_then(Value::as_str) != Some("null"));
                return match (solid.next(), solid.next()) {
                    (Some(only), None) => self.inside(only),
                    _ => Inside::Nothing,
                };
            }
        }
        if let Some(items) = schema.get("items") {
            return some(self.node(items), |items| Inside::Items(Box::new(items)));
        }
        if let Some(properties) = schema.get("properties").and_then(Value::as_object) {
            let fields: Vec<_> = properties.iter().map(|(name, part)| (name.clone(), self.node(part))).collect();
            let limited = fields.iter().any(|(_, node)| !node.is_free());
            return if limited { Inside::Fields(fields) } else { Inside::Nothing };
        }
        let names = schema.get("propertyNames").and_then(Constraints::of).map(Box::new);
        let patterns = schema.get("patternProperties").and_then(|patterns| patterns.as_object()?.values().next());
        let values = schema.get("additionalProperties").filter(|values| values.is_object()).or(patterns);
        let values = values.map_or(Node { own: None, inside: Inside::Nothing }, |values| self.node(values));
        match names.is_none() && values.is_free() {
            true => Inside::Nothing,
            false => Inside::Entries { names, values: Box::new(values) },
        }
    }
}

fn some(node: Node, inside: impl FnOnce(Node) -> Inside) -> Inside {
    if node.is_free() { Inside::Nothing } else { inside(node) }
}
