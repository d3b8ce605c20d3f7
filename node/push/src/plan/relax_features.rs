//! What the [stages between two releases](super::relax) make of a table's files, numbers and history.
//!
//! A file that is written without its declaration is lost, and a record that is created without one gets no number and
//! no entry. So these declarations last as long as code that relies on them may run.

use crate::model::database::Table;
use crate::model::features::same;
use crate::model::{declared, indexes, json_schema};

/// Prepares a table of the `old` release for the `wanted` one.
pub fn prepare(table: &mut Table, old: &Table, wanted: &Table, migrates: bool) {
    let is_unknown = |field: &str| !wanted.names(field).into_iter().any(|name| declared::is_defined(old, name));
    // A field that the old code knows takes its values until the switch, unless a migration may put files into it.
    add_files(table, wanted, |field| migrates || is_unknown(field));
    if migrates {
        adopt_shapes(table, wanted);
        relax_same(table, wanted);
    }
    // Numbers are given from the switch on, so that a migration can number the stored records first. A value that an
    // end user chose meanwhile would move the counter.
    for field in wanted.numbers.keys().filter(|field| is_unknown(field)) {
        table.protect(wanted.current(field), "server");
    }
    // Duplicates must stop the push before the switch.
    for index in wanted.number_indexes() {
        indexes::require_unique(table, index);
    }
    clear_numbers(table);
}

/// Adds to a table what the code of the `other` release relies on.
pub fn serve_both(table: &mut Table, other: &Table) {
    add_files(table, other, |_| true);
    for (field, numbering) in &table.with_current_keys(&other.numbers) {
        let has_format = table.numbers.values().any(|own| own.pattern() == numbering.pattern());
        if is_free(table, field) && !has_format {
            table.numbers.edit().insert(field.clone(), numbering.clone());
        }
    }
    clear_numbers(table);
    // The other release's rule for the history belongs with its own lookups, so only its period is taken.
    if other.history.period() > table.history.period() {
        table.history.edit().keep = other.history.keep.clone();
    }
}

/// Removes what cannot stay in a table that has got the validation of `wanted` alone.
pub fn narrow(table: &mut Table, wanted: &Table) {
    let named = table.clone();
    let is_gone = |field: &str| json_schema::forbids(&wanted.schema, named.current(field));
    if let Some(numbers) = table.numbers.typed_mut() {
        numbers.retain(|_, numbering| !numbering.fields().any(is_gone));
    }
    let files = named.with_current_keys(&wanted.files);
    for (field, own) in table.files.typed_mut().into_iter().flatten() {
        if let Some(other) = files.get(named.current(field)) {
            own.types = other.types.clone();
        }
    }
}

/// Widens the file fields that both tables have, and adds the chosen ones that only `other` has.
fn add_files(table: &mut Table, other: &Table, is_chosen: impl Fn(&str) -> bool) {
    for (field, declaration) in other.files.iter() {
        let name = table.current(field).to_string();
        if let Some(at) = table.files.keys().position(|own| table.current(own) == name) {
            table.files.edit()[at].widen(declaration);
        } else if is_chosen(field) && is_free(table, &name) {
            table.files.edit().insert(name, declaration.clone());
        }
    }
}

/// Returns whether a field, given by its current name, can become a file field or a number.
fn is_free(table: &Table, field: &str) -> bool {
    let mut taken = table.references.keys().chain(table.files.keys()).chain(table.numbers.keys());
    !table.is_dropped(field) && !taken.any(|name| table.current(name) == field)
}

/// Lets a migration turn a single file into a list, or the reverse. No declaration admits both.
fn adopt_shapes(table: &mut Table, wanted: &Table) {
    let named = table.clone();
    let files = named.with_current_keys(&wanted.files);
    for (field, own) in table.files.typed_mut().into_iter().flatten() {
        if let Some(other) = files.get(named.current(field)).filter(|other| other.is_list() != own.is_list()) {
            own.max = other.max.clone();
        }
    }
}

/// Lets a migration change the fields that only the old release lists in `same`.
fn relax_same(table: &mut Table, wanted: &Table) {
    let named = table.clone();
    let references = named.with_current_keys(&wanted.references);
    for (field, own) in table.references.typed_mut().into_iter().flatten() {
        let (Some(other), mut names) = (references.get(named.current(field)), same(own)) else { continue };
        if !names.is_empty() {
            names.retain(|name| same(other).iter().any(|kept| named.current(kept) == named.current(name)));
            own["same"] = names.into();
        }
    }
}

/// Removes the protections and values that the other release has for a number. `db` refuses them beside it.
fn clear_numbers(table: &mut Table) {
    let named = table.clone();
    if let Some(fields) = table.fields.typed_mut() {
        fields.retain(|field, _| !named.is_number(field));
    }
    if let Some(backfill) = table.backfill.typed_mut() {
        backfill.retain(|field, _| !named.is_number(field));
    }
    if let Some(schema) = table.schema.typed_mut() {
        json_schema::remove_defaults(schema, &|field| named.is_number(field));
    }
}
