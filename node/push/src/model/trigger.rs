//! A *declared trigger* is an `[endpoints.NAME]` with `on` or `schedule`. It is no part of the interface. A push turns it into a
//! private function with the code of `main`. With `on`, that reads the table's changes, and is a key of the table's `triggers`.

use super::database::Database;
use super::file::Root;
use super::kind::normal;
use super::spec::{Code, Endpoint};
use crate::document::{Document, Map, documents, to_value};
use service_event::changes;
use service_package::{MAIN_ENTRYPOINT, MAIN_EXPORTS_VARIABLE};

pub const OPS: [&str; 3] = ["create", "update", "delete"];
/// Lists the operations for which a version of the function was written. Changes for another version may still wait.
const OPS_VARIABLE: &str = "COMMONS_TRIGGER_OPS";

documents! {
    pub struct Trigger {
        summary: String,
        on: On,
        schedule: String,
        group: String,
        max_attempts: u64,
        backoff_ms: u64,
        max_backoff_ms: u64,
        concurrency: u64,
    }

    pub struct On {
        table: String,
        ops: Vec<String>,
        changed: Vec<String>,
    }
}

/// Returns the name of a trigger's function. `api` is empty in a package.
pub(crate) fn function_name(api: &str, trigger: &str) -> String {
    format!("{}-on-{}", if api.is_empty() { "commons" } else { api }, trigger.to_ascii_lowercase())
}

impl Trigger {
    /// Returns the normalised names of the database and the table.
    pub(crate) fn table(&self) -> (String, String) {
        let (database, table) = self.on.table.split_once('/').unwrap_or_default();
        (normal(database), normal(table))
    }

    pub fn ops(&self) -> Vec<&str> {
        OPS.into_iter().filter(|op| self.on.ops.is_empty() || self.on.ops.iter().any(|own| own == op)).collect()
    }

    /// Returns its key in the table's `triggers`.
    pub(crate) fn group_of(&self, function: &str) -> String {
        self.group.nonzero().map_or(function, String::as_str).to_ascii_lowercase()
    }

    /// Returns the entry of the function that calls the export `name` of `main`.
    fn function(&self, name: &str, mut main: Code) -> Code {
        main.env.edit().insert(MAIN_EXPORTS_VARIABLE.into(), name.to_string().into());
        if self.schedule.is_given() {
            return Code { private: true.into(), schedule: self.schedule.clone(), ..main };
        }
        let (database, table) = self.table();
        main.env.edit().insert(OPS_VARIABLE.into(), self.ops().join(",").into());
        Code {
            private: true.into(),
            topic: changes::topic_of(&database, &table).into(),
            group: self.group.clone(),
            max_attempts: self.max_attempts.clone(),
            backoff_ms: self.backoff_ms.clone(),
            max_backoff_ms: self.max_backoff_ms.clone(),
            concurrency: self.concurrency.clone(),
            ..main
        }
    }

    /// Makes the trigger's table wake `function`.
    fn add_to_table(&self, function: &str, databases: &mut Map<Database>) {
        let (database, table) = self.table();
        let tables = databases.iter_mut().filter(|(name, _)| normal(name) == database);
        for (_, table) in tables.flat_map(|(_, it)| it.tables_mut()).filter(|(name, _)| normal(name) == table) {
            let mut filter = On { ops: self.on.ops.clone(), changed: self.on.changed.clone(), ..On::default() };
            for field in filter.changed.typed_mut().into_iter().flatten() {
                *field = table.current(field).to_string();
            }
            table.triggers.edit().insert(self.group_of(function), to_value(&filter));
        }
    }
}

impl Endpoint {
    pub(crate) fn is_trigger(&self) -> bool {
        self.rest.get("on").is_some() || self.rest.get("schedule").is_some()
    }
}

impl Root {
    pub fn triggers(&self) -> Map<Trigger> {
        let declared = self.endpoints.iter().filter(|(_, endpoint)| endpoint.is_trigger());
        declared.map(|(name, endpoint)| (name.clone(), Trigger::parse(to_value(endpoint)))).collect()
    }

    /// Returns the name of each trigger, with the name and the entry of its function.
    pub(crate) fn trigger_functions(&self, main: &Code) -> Vec<(String, String, Code)> {
        let of = |(name, trigger): (&String, &Trigger)| {
            (name.clone(), function_name(&self.api.name, name), trigger.function(name, main.clone()))
        };
        self.triggers().iter().map(of).collect()
    }

    pub(crate) fn add_triggers_to_tables(&mut self) {
        let triggers = self.triggers();
        let Some(databases) = self.databases.typed_mut() else { return };
        for (name, trigger) in triggers.iter().filter(|(_, trigger)| trigger.on.is_given()) {
            trigger.add_to_table(&function_name(&self.api.name, name), databases);
        }
    }
}

impl Code {
    pub(crate) fn is_declared_trigger(&self) -> bool {
        *self.entrypoint == MAIN_ENTRYPOINT && (changes::is_topic(&self.topic) || !self.schedule.is_empty())
    }

    /// Returns whether both are declared triggers, and no operation on a record wakes both.
    pub(crate) fn has_other_operations_than(&self, other: &Code) -> bool {
        let Some((own, others)) = self.env.get(OPS_VARIABLE).zip(other.env.get(OPS_VARIABLE)) else { return false };
        !OPS.into_iter().any(|op| own.contains(op) && others.contains(op))
    }
}
