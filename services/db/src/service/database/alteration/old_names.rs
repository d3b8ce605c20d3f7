//! The old names of renamed fields, in the records that `db` returns and in those that it is given.
//!
//! A returned record has each renamed field under all its names. A caller may edit one copy and send all of them back.
//! The stored value cannot show which one was edited, because it may have changed since the read. The record therefore
//! also has [`DIGESTS`] of the values that were read, and the copy that no longer fits its digest is the edited one.

use crate::api::inner::Hit;
use crate::api::*;
use crate::service::database::integrity::fields;
use crate::service::database::integrity::fields::Data;
use crate::service::database::schema::declared::Declared;
use crate::service::query::merge::PAGE_BYTES;
use crate::service::record::document::Document;
use crate::service::record::stored;
use sdk::prelude::*;
use serde_json::Value;
use service_event::fields::{DIGESTS, digest};
use std::borrow::Cow;
use std::collections::BTreeMap;

impl Declared {
    /// Repeats each renamed field of a record under its old names.
    pub fn add_old_names(&self, data: &mut Data) {
        for (old, new) in &self.renamed {
            if let Some(value) = data.get(new).cloned() {
                data.insert(old.clone(), value);
            }
        }
    }

    /// Works like [`Document::shown`], and adds the old names.
    pub fn shown(&self, mut document: Document, fields: &[String]) -> Value {
        self.add_old_names(&mut document.data);
        let mut shown = document.shown(fields);
        let of = |new: &String| {
            let second_copy = self.names(new).filter_map(|name| shown.get(name)).nth(1)?;
            Some((new.clone(), digest(second_copy).into()))
        };
        let digests: Data = self.targets().into_iter().filter_map(of).collect();
        if !digests.is_empty() {
            shown[DIGESTS] = digests.into();
        }
        shown
    }

    /// Adds the old names to the text of a record, which is empty if the caller has not asked for it.
    pub fn show(&self, id: &str, json: &mut String, fields: &[String]) -> Result<()> {
        if !self.renamed.is_empty() && !json.is_empty() {
            *json = self.shown(Document { id: id.into(), data: stored::object(json)? }, fields).to_string();
        }
        Ok(())
    }

    /// Adds the old names to the hits of a step, and drops those after the first that no longer fits on a page.
    pub fn show_hits(&self, hits: &mut Vec<Hit>, fields: &[String]) -> Result<()> {
        let mut bytes = 0;
        for mut hit in std::mem::take(hits) {
            self.show(&hit.id, &mut hit.json, fields)?;
            bytes += hit.json.len();
            hits.push(hit);
            if bytes > PAGE_BYTES {
                break;
            }
        }
        Ok(())
    }

    /// Returns a write that has only current names and no dropped fields. `readable` returns the stored record if the
    /// caller may read it, and is called only if the digests do not show which copy was edited.
    pub fn write<'a, 'b>(
        &self,
        given: &'a Write,
        mut readable: impl FnMut() -> Result<Option<&'b Data>>,
    ) -> Result<Cow<'a, Write>> {
        if self.renamed.is_empty() && self.dropped.is_empty() && self.retired.is_empty() {
            return Ok(Cow::Borrowed(given));
        }
        let mut write = given.clone();
        let mut changed: Vec<String> = given.unset.iter().map(|name| self.accepted(name)).collect::<Result<_>>()?;
        write.unset.clone_from(&changed);
        for operands in [&mut write.increment.0, &mut write.add.0, &mut write.remove.0] {
            for (written, operand) in std::mem::take(operands) {
                let name = self.accepted(&written)?;
                if operands.insert(name.clone(), operand.clone()).is_some_and(|other| other != operand) {
                    return Err(ambiguous(&name));
                }
                changed.push(name);
            }
            operands.retain(|name, _| !self.dropped.contains(name));
        }

        let digests = given.record.0.get(DIGESTS).and_then(Value::as_object).into_iter().flatten();
        let digests: BTreeMap<_, _> = digests.map(|(name, digest)| (self.meant(name), digest)).collect();
        let mut all = BTreeMap::<&str, Vec<(&String, &Value)>>::new();
        for (name, value) in given.record.0.iter().filter(|(name, _)| *name != DIGESTS) {
            all.entry(self.meant(name)).or_default().push((name, value));
        }
        write.record.0.clear();
        for name in given.record.0.keys().map(|name| self.meant(name)).filter(|name| !self.dropped.contains(*name)) {
            let Some(mut copies) = all.remove(name) else { continue };
            let is_edited = |value: &Value| digests.get(name).is_none_or(|read| **read != digest(value));
            if copies.iter().any(|(_, value)| is_edited(value)) {
                copies.retain(|(_, value)| is_edited(value));
            } else if changed.iter().any(|other| other == name) && !copies.iter().any(|it| given.unset.contains(it.0)) {
                // The caller has unset or computed the field under one name, and has left the other copies as read.
                continue;
            }
            let differ = |copies: &[(&String, &Value)]| copies.windows(2).any(|pair| pair[0].1 != pair[1].1);
            if differ(&copies) {
                let held = readable()?.and_then(|held| held.get(name));
                copies.retain(|(_, value)| Some(*value) != held);
            }
            if differ(&copies) {
                return Err(ambiguous(name));
            }
            let (written, value) = copies.iter().find(|it| !self.retired.contains_key(it.0)).unwrap_or(&copies[0]);
            write.record.0.insert(self.accepted(written)?, (*value).clone());
        }
        fields::check_operators(&write).map(|()| Cow::Owned(write))
    }

    /// Like [`Declared::current`], but also for a retired name, which a record that was read earlier still has.
    fn meant<'a>(&'a self, name: &'a str) -> &'a str {
        self.retired.get(name).map_or_else(|| self.current(name), String::as_str)
    }

    fn accepted(&self, name: &str) -> Result<String> {
        match self.objection(name).filter(|_| self.retired.contains_key(name)) {
            Some(why) => Err(BAD_RECORD.because(format!("record: {why}"))),
            None => Ok(self.current(name).into()),
        }
    }
}

fn ambiguous(name: &str) -> Error {
    BAD_RECORD.because(format!("{name}: the write has different values for this field and its old name: send only one"))
}
