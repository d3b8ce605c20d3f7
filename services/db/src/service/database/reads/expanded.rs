//! Describes the records that `expand` adds to a page as queries, so that a live page can watch them.

use super::expand::{self, BUDGET, Expansion};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::reads;
use crate::service::database::rules::permissions::Visibility;
use crate::service::database::schema::Schema;
use crate::service::query::related::Link;
use crate::service::query::relations::Relations;
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::json;
use std::collections::BTreeSet;

/// Instead of a longer list of records, their whole table is watched.
const LISTED_MAX: usize = 1000;
const LISTED_BYTES_MAX: usize = 100 << 10;

type Ids = BTreeSet<String>;

struct Walk<'a> {
    database: String,
    schema: &'a Schema,
    reader: Option<&'a Reader>,
    queries: Vec<InterestsRequest>,
}

pub fn expanded(view: &View, ExpandedRequest { table, bindings, ids }: ExpandedRequest) -> Result<Expanded> {
    let reader = bindings.reader.as_ref();
    let (schema, table) = reads::open(view, &table, reader)?;
    let expansions = expand::resolve(view, &table, &bindings, &mut Visibility::new(&schema, reader))?;
    let mut walk = Walk { database: view.key().to_string(), schema: &schema, reader, queries: vec![] };
    walk.follow(&Relations::new(view, BUDGET), &table, Some(&Ids::from_iter(ids)), &expansions)?;
    Ok(Expanded { queries: walk.queries })
}

impl Walk<'_> {
    /// Adds the queries for what `expansions` reach from some records of `table`. Without `ids`, it may be any of them.
    fn follow(&mut self, rows: &Relations, table: &str, ids: Option<&Ids>, expansions: &[Expansion]) -> Result<()> {
        for Expansion { link, is_backwards, nested, .. } in expansions {
            // Opening a table changes the schema, which wakes every watcher.
            let has_rule = self.schema.tables.get(&link.table).is_some_and(|to| !to.rules.read.is_empty());
            if self.reader.is_some() && !has_rule {
                continue;
            }
            let reached = match ids {
                Some(ids) if !is_backwards => within_budget(parents(rows, table, ids, link))?,
                Some(ids) if !nested.is_empty() => within_budget(children(rows, ids, link))?,
                _ => None,
            };
            let (field, values) = if *is_backwards { (link.path.as_str(), ids) } else { ("id", reached.as_ref()) };
            if values.is_none_or(|values| !values.is_empty()) {
                self.add(&link.table, field, values);
                self.follow(rows, &link.table, reached.as_ref(), nested)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, table: &str, field: &str, values: Option<&Ids>) {
        let mut filter = Filter::default().bindings(Bindings::default().reader(self.reader.cloned()));
        let list = values.filter(|values| values.len() <= LISTED_MAX).map(|values| json!(values));
        if let Some(list) = list.filter(|list| list.to_string().len() <= LISTED_BYTES_MAX) {
            filter.query = format!("{field} in $ids");
            filter.bindings.params.0.insert("ids".into(), list);
        }
        self.queries.push(InterestsRequest::default().table(format!("{}{table}", self.database)).filter(filter));
    }
}

fn within_budget(found: Result<Ids>) -> Result<Option<Ids>> {
    match found {
        Err(error) if error.is(&NEEDS_INDEX) => Ok(None),
        found => found.map(Some),
    }
}

/// Returns the ids to which these records refer, whether or not the reader may see those records.
fn parents(rows: &Relations, table: &str, ids: &Ids, link: &Link) -> Result<Ids> {
    let ((section, _), mut found) = (rows.table(table)?, Ids::new());
    for id in ids {
        let Some(record) = part::record(&section, id)? else { continue };
        rows.spend(1, record.json.len())?;
        found.extend(expand::parent_id(link, &record)?);
    }
    Ok(found)
}

/// Returns the ids of the referring records that a page shows.
fn children(rows: &Relations, ids: &Ids, link: &Link) -> Result<Ids> {
    let mut found = Ids::new();
    for id in ids {
        let page = expand::children(rows, link, id, StepRequest { keys_only: true, ..Default::default() })?;
        found.extend(page.hits.into_values().map(|hit| hit.id));
    }
    Ok(found)
}
