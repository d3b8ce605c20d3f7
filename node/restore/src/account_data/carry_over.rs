//! Gives restored databases the counters and the erasures of their later state, and lists the erasures that are undone.
//!
//! The erasures are recorded in the restored database, so a repeated command and a later restore find them there.

use super::calls::{found, items, step, text};
use super::{Lock, installations};
use client::Client;
use node_command::failure::Failure;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use wire::Rfc3339;
use wire::error::reasons::BAD_FIELD;

/// The most counters or erasures in one call of `db.CarryOver`.
const BATCH: usize = 1000;
/// One node dates a restore point, so an erasure that a backup lacks can have a slightly earlier time.
const SKEW_NS: i64 = 1_000_000_000;

/// What the operator is told if the later state is gone.
pub const LOST_STATE: &str = "the records that were erased since then cannot be listed, and numbers can repeat.";

/// The later states of an account's databases, by the id of their installation and their name.
pub type LaterStates = BTreeMap<String, BTreeMap<String, Later>>;

/// What a restore must not take from a database.
#[derive(Serialize, Deserialize)]
pub struct Later {
    counters: Vec<Value>,
    erasures: Vec<Erasure>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Erasure {
    table: String,
    id: String,
    at: Rfc3339,
}

/// An erasure that a restore has undone.
#[derive(Serialize)]
pub struct Undone {
    #[serde(skip_serializing_if = "Option::is_none")]
    installation: Option<String>,
    /// The name of the table, with that of its restored database.
    table: String,
    id: String,
    erased_at: Rfc3339,
    /// The command that erases the record again.
    command: String,
}

/// A database in a cluster. `account` may be that of an installation.
#[derive(Clone, Copy)]
pub struct Database<'a> {
    pub client: &'a Client,
    pub account: &'a str,
    pub name: &'a str,
}

impl Database<'_> {
    /// Returns `None` if the database does not exist.
    pub async fn later(self) -> Result<Option<Later>, Failure> {
        let request = json!({ "database": self.name });
        let Some(counters) = found(pages(self.client, self.account, "db.ListCounters", request, "counters").await)?
        else {
            return Ok(None);
        };
        Ok(Some(Later { counters, erasures: Vec::from_iter(self.erasures(Rfc3339(0)).await?) }))
    }

    /// Returns the erasures that may have followed `point`.
    pub async fn erasures(self, point: Rfc3339) -> Result<BTreeSet<Erasure>, Failure> {
        let request = json!({ "database": self.name, "since": Rfc3339((point.0 - SKEW_NS).max(0)) });
        let listed = found(pages(self.client, self.account, "db.ListErasures", request, "erasures").await)?;
        serde_json::from_value(listed.unwrap_or_default().into())
            .map_err(|why| Failure::Run(format!("the erasures of database {} cannot be read: {why}", self.name)))
    }

    /// Lists the erasures since `point` in a restored database, except for those that its backup has `included`.
    pub async fn undone(
        self,
        installation: Option<&String>,
        point: Rfc3339,
        included: &BTreeSet<Erasure>,
    ) -> Result<Vec<Undone>, Failure> {
        let erasures = self.erasures(point).await?;
        // The order of the set leaves the latest erasure of each record.
        let latest: BTreeMap<_, _> = erasures.difference(included).map(|it| ((&it.table, &it.id), it.at)).collect();
        if latest.is_empty() {
            return Ok(vec![]);
        }
        let request = json!({ "database": self.name });
        let described = match step(self.client, self.account, "db.DescribeDatabase", request).await {
            // The account's backup holds an unfinished restore of this database, which lists them when it is repeated.
            Err(client::Error::Answered(error)) if error.reason == "restoring" => return Ok(vec![]),
            described => described?,
        };
        // A table that was created after the point has not come back.
        let tables = BTreeSet::from_iter(items(&described["states"]).iter().map(|state| text(&state["name"])));
        let undone = |((table, id), erased_at): ((&String, &String), Rfc3339)| {
            let table = format!("{}/{table}", self.name);
            let command = command(installation, &table, id);
            Undone { installation: installation.cloned(), table, id: id.clone(), erased_at, command }
        };
        Ok(latest.into_iter().filter(|((table, _), _)| tables.contains(table.as_str())).map(undone).collect())
    }
}

impl Later {
    /// Raises the counters of a database that has been restored to `point`, and records the erasures since then.
    pub async fn write(&self, lock: &Lock, database: &str, point: Rfc3339) -> Result<(), Failure> {
        let erasures = Vec::from_iter(self.erasures.iter().filter(|erasure| erasure.at.0 > point.0 - SKEW_NS));
        let counters = self.counters.chunks(BATCH).map(|batch| json!({ "database": database, "counters": batch }));
        let erasures = erasures.chunks(BATCH).map(|batch| json!({ "database": database, "erasures": batch }));
        for request in counters.chain(erasures) {
            lock.step("db.CarryOver", request).await?;
        }
        Ok(())
    }
}

/// Reads the databases of an account and of its installations.
pub async fn read_account(client: &Client, host: &str) -> Result<LaterStates, Failure> {
    let mut states = LaterStates::new();
    for id in installations::ids(&installations::list(client, host).await?) {
        let account = &installations::account(host, id);
        let mut names = databases(client, account, "db.ListDatabases").await?;
        names.extend(databases(client, account, "db.ListUnfinishedDatabases").await?);
        for name in &names {
            let later = Database { client, account, name }.later().await?;
            if let Some(later) = later.filter(|later| !later.counters.is_empty() || !later.erasures.is_empty()) {
                states.entry(id.into()).or_default().insert(name.clone(), later);
            }
        }
    }
    Ok(states)
}

/// Gives the databases of an account that has been restored to `point` their later `states`, and lists the erasures that
/// are undone. Without `states`, an interrupted command has written them.
pub async fn settle_account(lock: &Lock, states: Option<&LaterStates>, point: Rfc3339) -> Result<Vec<Undone>, Failure> {
    let (installed, mut undone) = (installations::list(&lock.client, &lock.account).await?, vec![]);
    for id in installations::ids(&installed) {
        let lock = &lock.inside(id);
        for name in &databases(&lock.client, &lock.account, "db.ListDatabases").await? {
            let (database, mut included) =
                (Database { client: &lock.client, account: &lock.account, name }, BTreeSet::new());
            if let Some(states) = states {
                let Some(later) = states.get(id).and_then(|states| states.get(name)) else { continue };
                included = database.erasures(point).await?;
                later.write(lock, name, point).await?;
            }
            undone.extend(database.undone(installed.get(id), point, &included).await?);
        }
    }
    Ok(undone)
}

/// Returns the lines of a report for people. They are not abridged, because only another restore would list the rest.
pub fn describe(undone: &[Undone], account: &str) -> Vec<String> {
    if undone.is_empty() {
        return vec![];
    }
    let mut lines = vec![format!(
        "Records that were erased since then are back, with their history and files ({} in all). \
         To erase them again, run these commands with a token of account {account}:",
        undone.len()
    )];
    lines.extend(undone.iter().map(|undone| format!("  {}", undone.command)));
    lines
}

/// End users can choose ids, so an id that a shell or a terminal might interpret is given as escaped JSON.
fn command(installation: Option<&String>, table: &str, id: &str) -> String {
    let service = installation.map_or_else(|| "db".into(), |name| format!("{name}.db"));
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    if id.chars().all(is_plain) && !id.starts_with('-') {
        return format!("commons call {service} Erase --table {table} --id {id}");
    }
    let escape = |unit: u16| match char::from_u32(unit.into()).filter(|c| is_plain(*c)) {
        Some(plain) => plain.to_string(),
        None => format!("\\u{unit:04x}"),
    };
    let id: String = id.encode_utf16().map(escape).collect();
    format!(r#"commons call {service} Erase '{{"table":"{table}","id":"{id}"}}'"#)
}

async fn databases(client: &Client, account: &str, endpoint: &str) -> Result<BTreeSet<String>, Failure> {
    let names = match pages(client, account, endpoint, json!({ "limit": 1000 }), "databases").await {
        // The node was built without `db`.
        Err(error) if error.is(&BAD_FIELD) => vec![],
        names => names?,
    };
    Ok(names.iter().map(|name| text(name).into()).collect())
}

/// Returns the items in this `field` of all pages.
async fn pages(
    client: &Client,
    account: &str,
    endpoint: &str,
    mut request: Value,
    field: &str,
) -> Result<Vec<Value>, client::Error> {
    let mut all = vec![];
    while request["cursor"] != "" {
        let page = step(client, account, endpoint, request.clone()).await?;
        all.extend_from_slice(items(&page[field]));
        request["cursor"] = text(&page["cursor"]).into();
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_keeps_an_id_from_the_shell() {
        let plain = command(Some(&"desk".into()), "main/notes", "a-1");
        assert_eq!(plain, "commons call desk.db Erase --table main/notes --id a-1");
        for id in ["-x", "it's $(date)", "a\nb\"\\", "é😀"] {
            let command = command(None, "main/notes", id);
            let parts = Vec::from_iter(command.split('\''));
            assert_eq!([parts[0], parts[2]], ["commons call db Erase ", ""]);
            assert_eq!(serde_json::from_str::<Value>(parts[1]).unwrap(), json!({"table": "main/notes", "id": id}));
        }
    }
}
