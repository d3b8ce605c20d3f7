//! Reads one record by its id, without planning a query.

use crate::api::NOT_FOUND;
use crate::api::inner::Reader;
use crate::service::database::reads;
use crate::service::database::rules::permissions::Visibility;
use crate::service::query::relations::{Relations, STEP_BUDGET};
use crate::service::query::unparsed;
use crate::service::record::document::Object;
use crate::service::record::selection::Selection;
use crate::service::table::part;
use crate::service::unparsed::bodies::{ObjectText, OneRecord, Page};
use sdk::{Read, Result, View};

pub fn read(view: &View, table: &str, id: &str, reader: Option<&Reader>) -> Result<Page> {
    let (schema, table) = reads::open(view, table, reader)?;
    let rule = Visibility::new(&schema, reader).need_rule(view, &table)?;
    let Some(mut record) = part::record(&view.read_section(&table), id)? else { return Ok(Page::default()) };
    let relations = Relations::new(view, STEP_BUDGET);
    let mut selection = unparsed::names(&rule).and_then(Selection::of);
    let is_visible = match selection.as_mut().and_then(|selection| selection.read(&record.id, &record.json)) {
        Some(selected) => relations.matches_object(&rule, Object::of_selection(selected))?,
        None => relations.matches(&rule, &record.document()?)?,
    };
    if !is_visible {
        return Ok(Page::default());
    }
    let mut json = record.take_shown(&[])?;
    schema.declared(&table).show(&record.id, &mut json, &[])?;
    Ok(Page::default().records(vec![wire::exact::print(json)]).versions(vec![record.version]))
}

/// Turns the page of a read by id into the reply of `Get`. A hidden record gets the same error as a missing one.
pub fn only_record(mut page: Page) -> Result<OneRecord> {
    let Some((record, version)) = page.records.pop().zip(page.versions.pop()) else {
        let why = "no record has this id, or it does not match the query or the read rule".to_string();
        return Err(NOT_FOUND.because([vec![why], page.warnings].concat().join("; ")));
    };
    Ok(OneRecord { record: ObjectText(record), version, warnings: page.warnings })
}
