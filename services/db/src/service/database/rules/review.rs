//! Checks the paths and keywords of a schema that is being set. A stored schema is never checked again, so it keeps
//! opening whatever later releases find fault with.

use super::{hazards, permissions};
use crate::api::*;
use crate::service::database::schema::resolver::{Author, Findings, Resolver};
use crate::service::database::schema::shape::{LIST, NUMBER, OBJECT, TEXT};
use crate::service::database::schema::{OnDelete, Schema, Setter, TableSchema, names, shape, syntax, vector_schema};
use crate::service::index::{definition, postings};
use crate::service::query::Query;
use crate::service::query::related::Related;
use crate::service::query::rule::User;
use crate::service::record::{field, keys};
use sdk::prelude::*;
use service_support_query::field_types::Kind;
use service_support_query::lint;
use service_support_query::syntax::Expr;
use std::collections::BTreeSet;

/// The most mistakes that one refusal lists.
const LISTED_MAX: usize = 10;

/// A rule or lookup, resolved.
struct Reviewed {
    place: String,
    findings: Findings,
    /// The warnings about what may well be intended, which never refuse a schema.
    remarks: Vec<String>,
}

/// Refuses the mistakes of `schema`, which replaces `old`, and returns its warnings.
pub fn check(rows: &impl Read, old: Option<&Schema>, schema: &Schema) -> Result<Vec<String>> {
    let reviewed = conditions(schema)?;
    let (mut problems, mut remarks) = (vec![], vec![]);
    for table in schema.tables.values() {
        check_table(schema, table, &mut problems);
        problems.extend(vector_schema::problem(schema, table));
    }
    problems.extend(hazards::of(rows, old, schema)?);
    for one in reviewed {
        remarks.extend(hazards::of_adoption(rows, old, schema, &one.place, &one.findings.tested)?);
        problems.extend(one.findings.problems.into_iter().map(|error| error.detail));
        remarks.extend(one.remarks);
    }
    remarks.extend(hazards::of_undeleting(schema));
    if !problems.is_empty() {
        problems.truncate(LISTED_MAX);
        return Err(BAD_SCHEMA.because(problems.join("; ")));
    }
    Ok(remarks)
}

/// Returns the warnings about the four access rules of one table.
pub fn of_rules(schema: &Schema, table: &TableSchema) -> Result<Vec<String>> {
    let rules = format!("tables.{}.rules.", table.name);
    let mut reviewed = conditions(schema)?;
    reviewed.retain(|one| one.place.starts_with(&rules));
    Ok(reviewed.into_iter().flat_map(|one| one.remarks).collect())
}

/// Fails if a lookup, or a rule of another table, follows a reference to the records of `table`.
pub fn check_unread(schema: &Schema, table: &str) -> Result<()> {
    let reads = |one: &Reviewed| one.findings.followed.iter().any(|followed| followed.table == table);
    let (own, all) = (format!("tables.{table}."), conditions(schema).unwrap_or_default());
    match all.iter().find(|one| reads(one) && !one.place.starts_with(&own)) {
        Some(one) => Err(TABLE_IN_USE.because(format!("{} reads table {table}", one.place))),
        None => Ok(()),
    }
}

/// Each table whose records a rule or lookup reads besides the tested record, with the place of that rule or lookup.
pub struct RuleReads(BTreeSet<(String, String)>);

impl RuleReads {
    pub fn is_read(&self, table: &str) -> bool {
        self.0.iter().any(|(read, _)| read == table)
    }

    /// Whether a rule of the table `reader` follows a reference to `table`.
    pub fn is_read_by(&self, table: &str, reader: &str) -> bool {
        let own = format!("tables.{reader}.");
        self.0.iter().any(|(read, place)| read == table && place.starts_with(&own))
    }
}

pub fn rule_reads(schema: &Schema) -> Result<RuleReads> {
    let lookups = schema.lookups.iter();
    let mut all =
        BTreeSet::from_iter(lookups.map(|(name, it)| (inner::normalized(&it.table), format!("lookups.{name}"))));
    for Reviewed { place, findings, .. } in conditions(schema)? {
        all.extend(findings.followed.into_iter().map(|followed| (followed.table, place.clone())));
    }
    Ok(RuleReads(all))
}

/// Returns the top-level fields of `table` that rules and lookups test.
pub fn tested_names(schema: &Schema, table: &str) -> Vec<String> {
    let all = conditions(schema).unwrap_or_default().into_iter().flat_map(|one| one.findings.tested);
    all.filter(|(of, _)| of == table).map(|(_, name)| name).collect()
}

fn conditions(schema: &Schema) -> Result<Vec<Reviewed>> {
    let (user, mut all) = (User::default(), vec![]);
    let new_resolver = || Resolver::new(schema, Time::default(), Author::NewSchema);
    for name in schema.source.lookups.keys() {
        let (place, mut resolver) = (format!("lookups.{name}"), new_resolver());
        resolver.at(&place, BAD_SCHEMA).lookup(name, &user)?;
        let remarks = resolver.findings.remarks.clone();
        all.push(Reviewed { place, findings: resolver.findings, remarks });
    }
    for table in schema.tables.values() {
        let Rules { read, create, update, delete } = &table.rules;
        let rules = [("read", read), ("create", create), ("update", update), ("delete", delete)];
        let of_fields = table.fields.iter().filter_map(|(name, setter)| match setter {
            Setter::Rule(text) => Some((format!("fields.{name}"), text)),
            _ => None,
        });
        let of_history = table.history.iter().map(|history| ("history.read".to_string(), &history.read));
        let rules = rules.into_iter().map(|(name, text)| (format!("rules.{name}"), text));
        for (name, text) in rules.chain(of_fields).chain(of_history) {
            let (place, mut resolver) = (format!("tables.{}.{name}", table.name), new_resolver());
            let rule = resolver.at(&place, BAD_SCHEMA).query(&table.name, permissions::parse(schema, text, &user)?)?;
            let remarks = [lint_all(&place, &rule), resolver.findings.remarks.clone()].concat();
            all.push(Reviewed { place, findings: resolver.findings, remarks });
        }
    }
    Ok(all)
}

/// Lints a rule, and each of its conditions on related records.
fn lint_all(place: &str, rule: &Query) -> Vec<String> {
    fn nested(place: &str, query: &Query) -> Vec<String> {
        match (query, Related::of(query)) {
            (Expr::All(parts) | Expr::Any(parts), _) => parts.iter().flat_map(|part| nested(place, part)).collect(),
            (Expr::Not(inner), _) => nested(place, inner),
            (_, Some(Related::Parent(_, inner) | Related::Children(_, inner))) => lint_all(place, inner),
            _ => vec![],
        }
    }
    [lint::warnings(place, rule, |is| field::path_of(&is.field)), nested(place, rule)].concat()
}

fn check_table(schema: &Schema, table: &TableSchema, problems: &mut Vec<String>) {
    let (place, shape) = (format!("tables.{}", table.name), names::shape_of(table));
    problems.extend(table.problems.iter().cloned());
    shape::unknown_keywords(&format!("{place}.schema"), shape.0, problems);
    let required = shape.0["required"].as_array().into_iter().flatten().filter_map(|name| name.as_str());
    let id = shape.0["properties"].get("id").map(|_| ("schema.properties", "id"));
    let mut named: Vec<_> = required.map(|name| ("schema.required", name)).chain(id).collect();
    named.extend(table.fields.keys().map(|name| ("fields", name.as_str())));
    named.extend(table.references.keys().map(|name| ("references", name.as_str())));
    for (part, name) in named {
        let mut found = names::in_json_schema(table, &[name.into()], &[]);
        if table.declared.admitted.contains(name) && found.types != 0 {
            let meant = names::meant_property(table, &schema.source.tables[&table.name]["schema"], name);
            let problem = format!("{} declares no field {name}", table.name);
            found.problem = meant.map(|meant| (problem, format!(". Did you mean {meant}?")));
        }
        let is_integer = table.types.get(name).is_some_and(|it| it.kind() == Kind::IntegerId);
        let stored = if is_integer { TEXT | NUMBER } else { TEXT };
        let is_stamped = part == "fields" && names::is_stamped(table, name);
        if let Some((problem, advice)) = found.problem {
            let fails = found.types == 0 && (is_stamped || part == "schema.required");
            let effect = if fails { ", so writes will fail" } else { "" };
            problems.push(format!("{place}.{part}.{name}: {problem}{effect}{advice}"));
        } else if found.types & stored == 0 && (is_stamped || ["references", "schema.properties"].contains(&part)) {
            let declared = shape::describe(found.types);
            problems.push(format!(
                "{place}.{part}.{name}: is always text, but is declared as {declared}, so writes will fail. Give it \
                 the type string"
            ));
        }
    }
    for (name, field) in &table.files {
        let (wanted, declared) =
            (if field.max.is_some() { LIST } else { OBJECT }, shape.types(std::slice::from_ref(name)));
        if declared & wanted == 0 {
            let (wanted, declared) = (shape::describe(wanted), shape::describe(declared));
            problems.push(format!(
                "{place}.files.{name}: is {wanted}, but is declared as {declared}. Leave it out of the schema"
            ));
        }
    }
    let mut resolver = Resolver::new(schema, Time::default(), Author::NewSchema);
    let listed = schema.source.tables[&table.name]["indexes"].as_array().map_or(0, Vec::len);
    resolver.at(&format!("{place}.indexes"), BAD_SCHEMA);
    for key in table.indexes.iter().take(listed).flat_map(|(name, _)| keys::of(definition::split(name).0)) {
        resolver.own_field(&table.name, &key.field, "Index it in its own table");
    }
    for (name, numbering) in &table.numbers {
        resolver.at(&format!("{place}.numbers.{name}.per"), BAD_SCHEMA);
        for field in &numbering.per {
            resolver.own_field(&table.name, &syntax::top_level("", field).unwrap_or_default(), "");
            refuse_unset(&mut resolver, table, field);
        }
    }
    resolver.at(&format!("{place}.indexes"), BAD_SCHEMA);
    let written = schema.source.tables[&table.name]["indexes"].as_array().into_iter().flatten();
    for text in written.filter_map(|index| index["where"].as_str()) {
        let resolved =
            permissions::parse(schema, text, &User::default()).and_then(|it| resolver.query(&table.name, it));
        problems.extend(resolved.err().map(|error| error.detail));
    }
    for (name, to) in &table.references {
        resolver.at(&format!("{place}.references.{name}.same"), BAD_SCHEMA);
        for (of, field) in to.same.iter().flat_map(|(own, theirs)| [(&table.name, own), (&to.table, theirs)]) {
            resolver.own_field(of, &syntax::top_level("", field).unwrap_or_default(), "");
            refuse_unset(&mut resolver, &schema.tables[of], field);
        }
    }
    resolver.at(&format!("{place}.search"), BAD_SCHEMA);
    if !table.search.is_empty() {
        for field in postings::fields(&table.search) {
            resolver.own_field(&table.name, &field, "Search it in its own table");
        }
    }
    problems.extend(resolver.findings.problems.into_iter().map(|error| error.detail));
}

/// Refuses a field that must keep its value, if a deletion can remove it.
fn refuse_unset(resolver: &mut Resolver, table: &TableSchema, field: &str) {
    if table.references.get(field).is_some_and(|to| to.on_delete == OnDelete::Unset) {
        resolver
            .report(&format!("a deletion can unset {}.{field}. Give that reference cascade or restrict", table.name));
    }
}
