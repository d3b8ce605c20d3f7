//! Tries a schema, records and users on this binary's own services in memory, which refuse what a node would refuse.

use crate::batches::BATCH_ROWS_MAX;
use node_command::linked;
use node_command::output::text;
use sdk::runtime::Run;
use sdk::{Sandbox, Service};
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashSet};

/// How many problems are printed.
const PROBLEMS_MAX: usize = 20;

/// The reasons why a file cannot be imported.
#[derive(Default)]
pub struct Problems {
    pub first: Vec<String>,
    pub count: usize,
}

impl Problems {
    pub fn add(&mut self, table: &str, id: &str, why: &str) {
        self.count += 1;
        if self.count <= PROBLEMS_MAX {
            self.first.push(format!("{table}, id {id}: {why}"));
        }
    }
}

pub struct Rehearsal {
    sandbox: Sandbox,
    database: String,
    /// The keys so far, by the names of a table and of its unique index.
    keys: BTreeMap<(String, String), HashSet<String>>,
    /// The id of the first record whose key was taken, by the same names.
    pub duplicates: BTreeMap<(String, String), String>,
    pub problems: Problems,
}

impl Rehearsal {
    /// `schema` is a request of `SetSchema`.
    pub fn start(schema: Value) -> Result<Rehearsal, String> {
        let (sandbox, database) = (Sandbox::new(service("db")?.clone()), text(&schema, "database"));
        let advice = "--map TABLE= leaves a table out, and --map TABLE.COLUMN= a column";
        let refused = |error: wire::Error| format!("the tables cannot be created: {}. {advice}", error.detail);
        sandbox.call_json("SetSchema", schema).map_err(refused)?;
        let problems = Problems::default();
        Ok(Rehearsal { sandbox, database, keys: BTreeMap::new(), duplicates: BTreeMap::new(), problems })
    }

    /// Runs `db.TryRecords`, which is internal and so cannot be called by name.
    pub fn try_records(&mut self, table: &str, records: &[Value]) -> Result<(), String> {
        let Some((endpoint, Run::Query(run))) = service("db")?.run("TryRecords") else {
            return Err("the service db of this build cannot check records".into());
        };
        let entity = format!("{}/", self.database);
        let request = json!({ "table": format!("{entity}{table}"), "records": records, "are_new": true });
        let tried = (endpoint.request_from_json)(request)
            .and_then(|body| self.sandbox.view(&entity, |view| run(view, &body)))
            .and_then(|reply| (endpoint.response_to_json)(&reply))
            .map_err(|error| error.detail)?;
        for (at, record) in records.iter().enumerate() {
            let id = text(record, "id");
            let mut problems = ["problems", "undeclared"].into_iter().filter_map(|list| tried[list][at].as_str());
            if let Some(problem) = problems.find(|problem| !problem.is_empty()) {
                self.problems.add(table, &id, problem);
            }
            for (index, key) in tried["keys"][at].as_object().into_iter().flatten() {
                let names = (table.to_string(), index.clone());
                if !self.keys.entry(names.clone()).or_default().insert(key.to_string()) {
                    self.duplicates.entry(names).or_insert_with(|| id.clone());
                }
            }
        }
        Ok(())
    }

    /// Returns the position of an index in its table's definition.
    pub fn position_of(&self, table: &str, index: &str) -> Option<usize> {
        let described = self.sandbox.call_json("DescribeDatabase", json!({ "database": self.database })).ok()?;
        let state = described["states"].as_array()?.iter().find(|state| state["name"] == table)?;
        state["indexes"].as_array()?.iter().position(|known| known["field"] == index)
    }

    pub fn try_users(&mut self, users: &[Value]) -> Result<(), String> {
        for users in users.chunks(BATCH_ROWS_MAX) {
            let sandbox = Sandbox::new(service("user")?.clone());
            sandbox.advance(std::time::UNIX_EPOCH.elapsed().unwrap_or_default());
            let reply = sandbox.call_json("Import", json!({ "users": users })).map_err(|error| error.detail)?;
            for result in reply["results"].as_array().into_iter().flatten().filter(|it| it["status"] != "created") {
                self.problems.add("users", &text(result, "id"), &text(result, "detail"));
            }
        }
        Ok(())
    }
}

fn service(name: &str) -> Result<&'static Service, String> {
    let found = linked::services().iter().find(|service| service.name() == name);
    found.ok_or_else(|| format!("this build has no service {name}"))
}
