//! `links`, which gives the files in some fields of a page's records a signed `url`.
//!
//! The links are added before the old names of renamed fields. Every copy of a field thus has them, and its digest
//! covers them, so a record that is saved as it was read counts as unedited.

use super::expand::Expansion;
use crate::api::BAD_PATH;
use crate::api::inner::Hit;
use crate::service::database::files::links;
use crate::service::database::integrity::fields::Data;
use crate::service::database::schema::Schema;
use crate::service::database::schema::declared::Declared;
use crate::service::query::NEVER;
use crate::service::query::merge::PAGE_BYTES;
use crate::service::record::{field, stored};
use crate::service::table::part;
use sdk::prelude::*;

/// The current names of the file fields of one table whose files get links.
pub struct Linked {
    table: String,
    fields: Vec<String>,
}

/// Resolves a request's `links`. It returns those of `table` itself, and adds the others to their expansions.
pub fn resolve(schema: &Schema, table: &str, paths: &[String], expansions: &mut [Expansion]) -> Result<Linked> {
    let mut own = Linked::none(table);
    for path in paths {
        own.insert(schema, path, expansions).map_err(|why| BAD_PATH.because(format!("links: {path}: {why}")))?;
    }
    Ok(own)
}

impl Linked {
    pub fn none(table: &str) -> Linked {
        Linked { table: table.into(), fields: vec![] }
    }

    pub fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    fn insert(&mut self, schema: &Schema, path: &str, expansions: &mut [Expansion]) -> Result<(), String> {
        for Expansion { name, link, linked, nested, .. } in expansions {
            if let Some(rest) = path.strip_prefix(name.as_str()).and_then(|rest| rest.strip_prefix('.')) {
                // The caller must learn nothing about a table that is closed to them.
                return if *link.rule == NEVER { Ok(()) } else { linked.insert(schema, rest, nested) };
            }
        }
        let declared = schema.declared(&self.table);
        let name = declared.current(path);
        if schema.tables.get(&self.table).is_some_and(|table| table.files.contains_key(name)) {
            self.fields.push(name.into());
            return Ok(());
        }
        let (first, is_nested) = path.split_once('.').map_or((path, false), |(first, _)| (first, true));
        // Old code may still ask for a dropped field, which holds no files.
        if declared.is_dropped(first) {
            return Ok(());
        }
        let advice = if is_nested { ", or of a record that `expand` adds" } else { "" };
        Err(format!("this is not a file field of {}{advice}", self.table))
    }

    /// Replaces each of a request's `fields` that lies within a linked field by that whole field, which has the files'
    /// ids and gets their links.
    pub fn widen(&self, declared: &Declared, fields: &mut [String]) {
        for path in fields.iter_mut().filter(|_| !self.is_empty()) {
            if let (name, Some(rest)) = field::split_first(path)
                && self.fields.iter().any(|linked| linked == declared.current(&name))
            {
                let length = path.len() - rest.len() - 1;
                path.truncate(length);
            }
        }
    }

    /// Adds the links to some of the data of a record that the caller may read.
    pub fn add(&self, rows: &impl Read, id: &str, data: &mut Data) -> Result<()> {
        if !self.fields.iter().any(|name| data.contains_key(name)) {
            return Ok(());
        }
        let Some(record) = part::record(&rows.read_section(&self.table), id)? else { return Ok(()) };
        links::add(rows, &(self.table.clone(), (record.id, record.created)), &self.fields, data)
    }

    /// Adds the links to the hits of a step, and drops those after the first that no longer fits on a page.
    pub fn add_to_hits(&self, rows: &impl Read, hits: &mut Vec<Hit>) -> Result<()> {
        // A record takes two rows, and each of its files three.
        rows.expect_rows(hits.len() * (2 + 3 * self.fields.len()))?;
        let mut bytes = 0;
        for mut hit in std::mem::take(hits) {
            let mut data = stored::object(&hit.json)?;
            self.add(rows, &hit.id, &mut data)?;
            hit.json = stored::printed(&data);
            bytes += hit.json.len();
            hits.push(hit);
            if bytes > PAGE_BYTES {
                break;
            }
        }
        Ok(())
    }
}
