//! Reads a few top-level fields of many records, one record after the other. It parses only their values, and reuses
//! their memory, so most records need no allocation.

use super::outline;
use serde_json::Value;
use std::ops::ControlFlow;
use wire::exact;

/// The id and the chosen fields of the record that was read last.
pub struct Selection {
    id: Value,
    fields: Vec<Selected>,
}

struct Selected {
    name: String,
    is_present: bool,
    value: Value,
}

impl Selection {
    /// Returns `None` if JSON writes one of the names with escapes.
    pub fn of(names: impl IntoIterator<Item = String>) -> Option<Selection> {
        let mut fields: Vec<Selected> = vec![];
        for name in names {
            if !outline::is_plain(&name) {
                return None;
            }
            if fields.iter().all(|field| field.name != name) {
                fields.push(Selected { name, is_present: false, value: Value::Null });
            }
        }
        Some(Selection { id: Value::Null, fields })
    }

    /// Reads a stored record, whose names are distinct. Returns `None` if it must be parsed as a whole.
    pub fn read(&mut self, id: &str, json: &str) -> Option<&Selection> {
        set_text(&mut self.id, id);
        self.fields.iter_mut().for_each(|field| field.is_present = false);
        let mut missing = self.fields.len();
        let mut is_valid = true;
        if missing > 0 {
            outline::visit_fields(json, |(name, text)| {
                if let Some(field) = self.fields.iter_mut().find(|field| field.name == name) {
                    is_valid &= field.set(text).is_some();
                    missing -= 1;
                }
                if missing == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
        }
        is_valid.then_some(self)
    }

    pub fn id(&self) -> &Value {
        &self.id
    }

    pub fn get(&self, name: &str) -> Option<&Value> {
        self.fields.iter().find(|field| field.name == name).filter(|field| field.is_present).map(|field| &field.value)
    }
}

impl Selected {
    fn set(&mut self, text: &str) -> Option<()> {
        match outline::plain_string(text) {
            Some(content) => set_text(&mut self.value, content),
            None => self.value = text.parse::<u32>().map(Value::from).or_else(|_| exact::parse(text)).ok()?,
        }
        self.is_present = true;
        Some(())
    }
}

fn set_text(value: &mut Value, text: &str) {
    match value {
        Value::String(held) => text.clone_into(held),
        _ => *value = text.into(),
    }
}
