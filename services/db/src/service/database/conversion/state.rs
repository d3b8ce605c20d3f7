//! The rows of a table's conversions. They lie in the table's section.
//!
//! The *position* of a record is the version at which it was created.

use crate::api::ConversionStatus;
use crate::service::database::integrity::fields::Data;
use crate::service::database::schema::TableSchema;
use sdk::prelude::*;
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;

/// The running conversions, in the order in which they apply. The row is absent if there are none.
pub static RUNNING: Row<Vec<Conversion>> = Row::new("conversions").large();
/// The conversions that must not start from the beginning again, by name.
pub static ENDED: Table<String, Conversion> = Table::new("conversions_ended").large();
/// The version of a record that a conversion has yet to see, by the conversion's number and the record's position.
pub static QUEUE: Table<(i64, i64), i64> = Table::new("conversion_queue");
/// The fields that a conversion leaves alone because somebody else has set them, by the same key.
pub static KEPT: Table<(i64, i64), BTreeSet<String>> = Table::new("conversion_kept").large();
/// The JSON of a record before it was queued for a reopened conversion, by the same key. The new code may have set its
/// filled fields, so they are replaced only if the function gives another result than for this.
pub static EARLIER: Table<(i64, i64), String> = Table::new("conversion_earlier").large();
/// The [`digest`]s of a record's filled values that the conversion has replaced since, by the same key.
pub static REPLACED: Table<(i64, i64), Vec<[u8; 32]>> = Table::new("conversion_replaced").large();
pub const REPLACED_MAX: usize = 256;
/// When the code last changed together with a conversion of the table.
pub static SWITCHED: Row<Time> = Row::new("conversion_switched");

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Conversion {
    pub name: String,
    /// No other running conversion of the table has this number.
    pub number: i64,
    pub fills: Vec<String>,
    /// The positions of the last record that the scan has passed, and of the last one that it covers.
    pub cursor: i64,
    pub until: i64,
    pub passed: i32,
    pub total: i32,
    pub has_changed: bool,
    /// The fields that it has changed in place and that a rule or a lookup mentions.
    pub fields_of_rules: BTreeSet<String>,
    /// Whether other writes queue their records for it. Otherwise they are refused.
    pub follows_writes: bool,
    pub is_finished: bool,
    pub is_reopened: bool,
}

impl Conversion {
    pub fn holds(&self) -> bool {
        self.fills.is_empty()
    }

    pub fn refuses_writes(&self) -> bool {
        !self.follows_writes
    }

    pub fn is_scanned(&self) -> bool {
        self.cursor >= self.until
    }

    /// Returns the current names of the fields that it fills.
    pub fn filled(&self, table: &TableSchema) -> BTreeSet<String> {
        self.fills.iter().map(|name| table.declared.current(name).to_string()).collect()
    }

    /// Returns the fields of a record that the conversion leaves alone, after adding those for which `is_set` holds.
    pub fn keep(
        &self,
        section: &mut Tx,
        table: &TableSchema,
        position: i64,
        is_set: impl Fn(&str) -> bool,
    ) -> Result<BTreeSet<String>> {
        let stored = section.get_at(&KEPT, &(self.number, position))?.unwrap_or_default();
        let mut kept: BTreeSet<String> = stored.iter().map(|name| table.declared.current(name).to_string()).collect();
        kept.extend(self.filled(table).into_iter().filter(|name| is_set(name)));
        if kept != stored {
            section.put_at(&KEPT, &(self.number, position), &kept)?;
        }
        Ok(kept)
    }

    /// Removes the rows of a conversion that no longer runs. One that has changed values in place keeps its cursor.
    pub fn end(self, section: &mut Tx) -> Result<()> {
        if !self.holds() {
            section.delete_range(&QUEUE, &(self.number, 0), &(self.number + 1, 0));
            section.delete_range(&EARLIER, &(self.number, 0), &(self.number + 1, 0));
            section.delete_range(&REPLACED, &(self.number, 0), &(self.number + 1, 0));
            section.delete_range(&KEPT, &(self.number, 0), &(self.number + 1, 0));
        }
        let is_remembered = self.is_finished || (self.holds() && self.has_changed);
        if is_remembered { section.put_at(&ENDED, &self.name, &self) } else { Ok(()) }
    }
}

/// Returns whether a field has a value that a conversion must not fill over.
pub fn has_value(data: &Data, defaults: &Data, name: &str) -> bool {
    data.get(name).is_some_and(|value| !value.is_null() && defaults.get(name) != Some(value))
}

pub fn digest(name: &str, value: &Value) -> [u8; 32] {
    Sha256::digest(format!("{name}:{value}")).into()
}

pub fn running(section: &impl Read) -> Result<Vec<Conversion>> {
    section.get_or_default(&RUNNING)
}

pub fn save(section: &mut Tx, running: &[Conversion]) -> Result<()> {
    if running.is_empty() { section.delete(&RUNNING) } else { section.put(&RUNNING, &running.to_vec()) }
}

/// Returns whether these conversions have no record left.
pub fn are_complete(section: &impl Read, conversions: &[Conversion]) -> Result<bool> {
    for conversion in conversions {
        let queued = section.scan(&QUEUE).from(&(conversion.number, 0)).before(&(conversion.number + 1, 0));
        if !conversion.is_scanned() || queued.first()?.is_some() {
            return Ok(false);
        }
    }
    Ok(true)
}

pub fn status(section: &impl Read, running: &[Conversion], name: &str) -> Result<ConversionStatus> {
    let ended = section.get_at(&ENDED, &name.to_string())?;
    let (conversion, state) = match (running.iter().find(|it| it.name == name), &ended) {
        (Some(conversion), _) => (conversion, "running"),
        (None, Some(conversion)) => (conversion, if conversion.is_finished { "finished" } else { "cancelled" }),
        (None, None) => return Ok(ConversionStatus::default()),
    };
    let Conversion { passed, total, has_changed: changed, .. } = *conversion;
    Ok(ConversionStatus { state: state.into(), scanned: conversion.is_scanned(), passed, total, changed })
}
