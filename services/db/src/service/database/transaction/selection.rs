//! The parts of a write that read: `on` finds its record, `where` tests it, and `returning` shows it. An end user must
//! pass the read rule for each.

use crate::api::inner::*;
use crate::api::*;
use crate::service::access::not_allowed;
use crate::service::database::integrity::fields;
use crate::service::database::integrity::fields::Data;
use crate::service::database::rules::permissions::Visibility;
use crate::service::database::rules::{conditions, permissions};
use crate::service::database::schema::resolver::{Author, Resolver};
use crate::service::database::schema::{Schema, TableSchema};
use crate::service::index::{FieldIndex, State, definition, unique};
use crate::service::query::budget::Budget;
use crate::service::query::related::Related;
use crate::service::query::{self, Query, asked, parameters};
use crate::service::record::document::Document;
use crate::service::record::stored::{self, Record};
use crate::service::record::upgrades;
use crate::service::table::kind::Kind;
use crate::service::table::part::Part;
use sdk::prelude::*;
use std::collections::BTreeSet;

/// Makes the checks that need no stored rows.
pub fn check(op: Op, Selection { condition, params, on }: &Selection) -> Result<()> {
    if condition.trim().is_empty() && !(condition.is_empty() && params.0.is_empty()) {
        return Err(BAD_QUERY.because("where: give a condition, or leave out `where` and `params`"));
    }
    if op == Op::Create && !condition.is_empty() {
        return Err(BAD_QUERY.because("where: tests a stored record, so it needs an update, an upsert or a deletion"));
    }
    if op != Op::Upsert && !on.is_empty() {
        return Err(BAD_PATH.because("on: needs an upsert"));
    }
    Ok(())
}

/// Whether a condition may read other records than the one that it tests.
pub fn is_indirect(condition: &Query) -> bool {
    condition.contains(&|part| Related::of(part).is_some())
}

/// One table, as the caller of a transaction may read it.
pub struct Selector<'a> {
    pub schema: &'a Schema,
    pub table: &'a TableSchema,
    /// The end user, or `None` for an ordinary token.
    pub reader: Option<&'a Reader>,
}

impl Selector<'_> {
    /// Refuses an end user before any other error can describe a table that is closed to them.
    fn check_open(&self) -> Result<()> {
        if self.reader.is_some() && self.table.rules.read.is_empty() { Err(not_allowed()) } else { Ok(()) }
    }

    fn may_read(&self, tx: &Tx, record: &Record, budget: &mut Budget) -> Result<bool> {
        let Some(reader) = self.reader else { return Ok(true) };
        permissions::may_read(tx, self.schema, &permissions::user_of(reader), (self.table, record), budget)
    }

    pub fn need_readable(&self, tx: &Tx, record: &Record, budget: &mut Budget) -> Result<()> {
        if self.may_read(tx, record, budget)? { Ok(()) } else { Err(not_allowed()) }
    }

    /// Returns a record as `Read` shows it.
    pub fn shown(&self, tx: &Tx, record: &Record, budget: &mut Budget) -> Result<Data> {
        self.need_readable(tx, record, budget)?;
        let mut shown = self.table.declared.shown(record.document()?, &[]);
        Ok(shown.as_object_mut().map(std::mem::take).unwrap_or_default())
    }

    /// Resolves a write's `where`. It sees related records under their own read rules.
    pub fn condition(&self, tx: &Tx, selection: &Selection, budget: &mut Budget) -> Result<Query> {
        self.check_open()?;
        let (text, params) = (&selection.condition, &selection.params.0);
        let user = self.reader.map(|reader| &*reader.user);
        let asked = asked::parse(Kind::Database, "", text, params, user)?;
        parameters::check(text, params)?;
        let mut seen = Visibility::new(self.schema, self.reader);
        let mut rules = |table: &str| seen.rule(tx, table);
        let author = if user.is_some() { Author::EndUser(&mut rules) } else { Author::Token };
        let mut resolver = Resolver::new(self.schema, tx.now(), author);
        let asked = if user.is_some() { query::simplify(asked) } else { asked };
        let condition = resolver.at("where", BAD_QUERY).query(&self.table.name, asked)?;
        let findings = resolver.findings;
        conditions::warnings(&findings)?;
        budget.spend(seen.values.values().map(|values| values.len()).sum(), 0)?;
        findings.matches_by_absence.or(findings.likely_typo).map_or(Ok(condition), Err)
    }

    /// Turns an upsert by a unique index into an update of the record that a creation would collide with. If the caller
    /// sees none, it becomes that creation, which a hidden record then refuses with `not_unique`.
    pub fn aim(&self, tx: &Tx, write: &mut Write, on: &[String], budget: &mut Budget) -> Result<()> {
        self.check_open()?;
        let section = tx.read_section(&self.table.name);
        let (indexes, new) = (self.indexes(&section, on)?, self.created(write, tx.now())?);
        let (mut holders, mut is_indexed) = (BTreeSet::new(), false);
        for index in &indexes {
            if let Some(value) = unique::value(&index.field, &new)? {
                is_indexed = true;
                holders.extend(index.holders(&section, &value, 2)?);
            }
        }
        if !is_indexed {
            let why = "the record must have a value in each of these fields, and match the index's `where`";
            return Err(BAD_RECORD.because(format!("on: {why}")));
        }
        if holders.len() > 1 {
            return Err(NOT_UNIQUE.because("on: several records have these values"));
        }
        write.op = Op::Create;
        if let Some(created) = holders.first() {
            let record = stored::row_at(&section, *created)?.upgraded(&upgrades::of(&section)?)?;
            if self.may_read(tx, &record, budget)? {
                write.record.0.shift_remove("id");
                (write.op, write.id) = (Op::Update, record.id);
            }
        }
        Ok(())
    }

    /// Returns the record that a write would create, with its defaults and its creator.
    fn created(&self, write: &Write, now: Time) -> Result<Document> {
        let mut write = self.table.declared.write(write, || Ok(None))?.into_owned();
        self.table.ids_as_text(&mut write.record.0);
        let mut data = fields::requested(self.table, None, &write)?;
        let user = self.reader.map(permissions::user_of);
        fields::stamp(self.table, None, &write.record.0, &mut data, user.as_ref(), now);
        Ok(Document { id: write.id.into(), data })
    }

    /// Returns the unique indexes that have the fields `on`, in any order.
    fn indexes(&self, section: &View, on: &[String]) -> Result<Vec<FieldIndex>> {
        let fields_of = |name: &str| BTreeSet::from_iter(definition::layout(name).iter().map(|key| key.field.clone()));
        let name = definition::name(on, true)?;
        let wanted = fields_of(&self.table.index_name(&name));
        let mut indexes = Part::load(section)?.indexes;
        indexes.retain(|index| index.unique && index.state == State::Ready && fields_of(&index.field) == wanted);
        if indexes.is_empty() {
            return Err(BAD_PATH.because(format!("on: the table has no unique index of {name}, or it is not ready")));
        }
        Ok(indexes)
    }
}
