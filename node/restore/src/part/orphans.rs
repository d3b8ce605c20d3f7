//! Lists the restored records whose users are gone. They are not deleted, because the restore may be meant to undo the
//! deletion of those users.

use super::{Report, Restorer};
use crate::account_data::abridged;
use crate::account_data::calls::{items, step, text};
use node_command::failure::Failure;
use serde_json::json;
use std::collections::BTreeMap;
use wire::Rfc3339;

/// The ids of such records, by table.
#[derive(Default)]
pub struct Orphans {
    without_users: BTreeMap<String, Vec<String>>,
    of_earlier_users: BTreeMap<String, Vec<String>>,
}

pub(super) async fn find(restorer: &Restorer<'_>, database: &str, point: Rfc3339) -> Result<Orphans, Failure> {
    let read = async |endpoint, request| step(&restorer.live, &restorer.lock.account, endpoint, request).await;
    let schema = read("db.DescribeDatabase", json!({ "database": database })).await?;
    let tables = schema["tables"].as_object().into_iter().flatten();
    let mut orphans = Orphans::default();
    for (table, _) in tables.filter(|(_, definition)| definition["ids"] == "users") {
        let mut request = json!({ "database": database, "table": table, "point": point });
        while request["cursor"] != "" {
            let page = read("db.ListOrphans", request.clone()).await?;
            for (field, found) in [("ids", &mut orphans.without_users), ("reused", &mut orphans.of_earlier_users)] {
                for id in items(&page[field]) {
                    found.entry(table.clone()).or_default().push(text(id).into());
                }
            }
            request["cursor"] = text(&page["cursor"]).into();
        }
    }
    Ok(orphans)
}

impl Orphans {
    pub(super) fn add_to(self, mut report: Report) -> Report {
        for (table, ids) in &self.without_users {
            report.lines.push(format!(
                "These records of {table} have no user, and stay until you erase them with db.Erase: {}",
                abridged(ids)
            ));
        }
        for (table, ids) in &self.of_earlier_users {
            report.lines.push(format!(
                "These records of {table} are older than the users who now have their ids: {}",
                abridged(ids)
            ));
        }
        Report { records_without_users: self.without_users, records_of_earlier_users: self.of_earlier_users, ..report }
    }
}
