//! The queries behind the index of watchers, for the tables of a database.

use crate::api::inner::*;
use crate::service::database::conversion::guard::CHANGING;
use crate::service::database::integrity::marks;
use crate::service::database::integrity::marks::Pass;
use crate::service::database::reads;
use crate::service::database::rules::permissions::{Visibility, user_of};
use crate::service::database::schema::catalog;
use crate::service::database::schema::catalog::DATABASE;
use crate::service::database::schema::resolver::{Author, Resolver};
use crate::service::live::{feed, interests};
use crate::service::query::budget::Budget;
use crate::service::query::dependencies::{Dependencies, Dependency, LISTING};
use crate::service::query::fingerprint::{self, Clauses};
use crate::service::record::stored::INCARNATION;
use sdk::prelude::*;

/// Returns the part of [`LogPosition::context`] that all tables share. Whatever a query's result depends on must be
/// either in a context or in a change log.
fn shared_context(view: &View) -> Result<String> {
    let removing = marks::running(view)?.into_iter().filter(|cascade| cascade.pass == Pass::Remove);
    let removing: Vec<String> = removing.map(|cascade| cascade.id).collect();
    interests::digest(&(view.get_or_default(&DATABASE)?, view.get_or_default(&CHANGING)?, removing))
}

fn context(section: &View, shared: &str, uses_time: bool) -> Result<String> {
    let second = if uses_time { section.now().0 / 1_000_000_000 } else { 0 };
    interests::digest(&(shared, section.get_or_default(&INCARNATION)?, second))
}

pub fn interests(view: &View, InterestsRequest { table, filter, order_by, id }: InterestsRequest) -> Result<Interests> {
    let reader = filter.bindings.reader.as_ref();
    let (schema, table) = reads::open(view, &table, reader)?;
    let step = schema.request(&table, StepRequest { id, order_by, ..Default::default() });
    let (step, mut seen) = (StepRequest { query: filter.query.clone(), ..step }, Visibility::new(&schema, reader));
    let asked = reads::resolve(view, &table, &step, &filter.bindings, &mut seen)?;
    let rule = fingerprint::of_query(&*seen.need_rule(view, &table)?, None);

    // With `$now` this query runs each second, which is too often to list related records.
    let mut dependencies = Dependencies::new(view, if seen.uses_time { Budget { rows: 0, bytes: 0 } } else { LISTING });
    let clauses = dependencies.query(&asked.query)?;
    asked.derived.values().try_for_each(|operand| dependencies.operand(operand))?;
    let user = reader.map(user_of).unwrap_or_default();
    for name in seen.values.keys() {
        dependencies.lookup(&Resolver::new(&schema, view.now(), Author::Rule(&user)).lookup(name, &user)?)?;
    }

    let shared = shared_context(view)?;
    let interest = |table: &str, clauses: Clauses, needs_records: bool| {
        let section = view.read_section(table);
        let position = LogPosition::default().table(format!("{}{table}", view.key())).uses_time(seen.uses_time);
        let position = position.context(context(&section, &shared, seen.uses_time)?);
        interests::interest(&section, position, clauses, needs_records)
    };
    let own = interest(&table, clauses, feed::needs_records(&filter) && !seen.is_indirect())?;
    let related = dependencies.finish().into_iter().map(|Dependency { table, clauses, is_source }| {
        interest(&table, clauses, false).map(|interest| interest.is_source(is_source))
    });
    Ok(Interests { own, rule, related: related.collect::<Result<_>>()? })
}

pub fn fingerprints(view: &View, req: FingerprintsRequest) -> Result<Fingerprints> {
    let (schema, shared) = (catalog::load(view), shared_context(view)?);
    interests::read_logs(view, &req.positions, |position| {
        let table = catalog::existing(view, &*schema.clone()?, &position.table)?;
        let context = context(&view.read_section(&table), &shared, position.uses_time)?;
        Ok((table, context))
    })
}
