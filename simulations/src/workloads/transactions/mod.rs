//! Clients run optimistic transactions over two tables of a database, and the history must be serializable.
//!
//! Every transaction also increments one record without reading it. That causes no conflict, and the record's version
//! gives the order of the commits. When the transactions are replayed in that order on a model, each must read what it
//! read in the cluster. One client is an end user, whose writes must be allowed by the access rules at that point in
//! the order.

mod seats;

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::try_join_all;
use sdk::end_user::{EndUser, NOT_ALLOWED};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use services::db::{self, CONFLICT, CountRequest, ReadRequest, SetSchemaRequest, TransactRequest};
use std::collections::BTreeMap;
use tokio::time::Instant;

const TABLES: [&str; 2] = ["app/gates", "app/rooms"];
const IDS: [&str; 4] = ["a", "b", "c", "d"];
const CLIENTS: usize = 4;

/// The field `n` of each record, by table and id.
type Model = BTreeMap<(&'static str, &'static str), u64>;

#[derive(Clone, Copy, Debug)]
enum Read {
    Record(&'static str),
    /// The number of records with `n >= 50`.
    Count,
    /// The two records with the smallest `n`.
    Page,
}

#[derive(Debug)]
struct Committed {
    position: i64,
    began: Instant,
    ended: Instant,
    is_end_user: bool,
    /// Each read with the numbers that it returned.
    reads: Vec<(&'static str, Read, Vec<u64>)>,
    /// The new `n` of each written record, or `None` for a deletion.
    writes: Vec<(&'static str, &'static str, Option<u64>)>,
}

pub async fn run(run: Run) -> Result<(), String> {
    futures::future::try_join(run_with_checks(run.clone(), true), seats::run(&run)).await.map(drop)
}

/// If `sends_checks` is false, the transactions do not check that their reads are unchanged. They are then not
/// serializable, and the workload must notice that.
pub(super) async fn run_with_checks(run: Run, sends_checks: bool) -> Result<(), String> {
    let client = run.client(run.account());
    let schema = json!({"database": "app", "lookups": {"open": "gates.id where n >= 50"}, "tables": {
        "gates": {"rules": {"read": "true"}},
        "rooms": {"rules": {"read": "true", "create": "id in $open", "update": "id in $open"}, "indexes": [{"fields": ["n"]}]},
        "clock": {"rules": {"read": "true", "create": "true", "update": "true"}},
    }});
    must_succeed("the schema", client.call(typed::<SetSchemaRequest>(schema)).await)?;
    let clients = (0..CLIENTS).map(|number| work(&run, number == 0, sends_checks));
    let mut history: Vec<Committed> = try_join_all(clients).await?.into_iter().flatten().collect();
    history.sort_by_key(|transaction| transaction.position);
    let model = replay(&history)?;
    for (table, id) in TABLES.into_iter().flat_map(|table| IDS.map(|id| (table, id))) {
        let (found, _) = read(&client, table, Read::Record(id)).await?;
        if found != expected(&model, table, Read::Record(id)) {
            return violation(format!("{table} ends with {id} = {found:?}, but a serial replay gives {model:?}"));
        }
    }
    let (commits, _) = read(&client, "app/clock", Read::Record("commits")).await?;
    if commits != [history.len() as u64] {
        return violation(format!("{} transactions were acknowledged, but {commits:?} took effect", history.len()));
    }
    Ok(())
}

pub(super) fn typed<T: DeserializeOwned>(request: Value) -> T {
    serde_json::from_value(request).expect("the workload's requests are valid")
}

fn pick<T: Copy>(run: &Run, from: &[T]) -> T {
    from[run.between(0, from.len() as u64 - 1) as usize]
}

async fn work(run: &Run, is_end_user: bool, sends_checks: bool) -> Result<Vec<Committed>, String> {
    let (client, service, mut history) = (run.client(run.account()), db::service(), vec![]);
    let mut attempt = 0;
    while run.goes_on() || (history.is_empty() && !is_end_user) {
        attempt += 1;
        let (began, mut reads, mut checks) = (Instant::now(), vec![], vec![]);
        for _ in 0..run.between(1, 3) {
            let (table, what) =
                (pick(run, &TABLES), pick(run, &[Read::Record(pick(run, &IDS)), Read::Count, Read::Page]));
            let (found, check) = read(&client, table, what).await?;
            reads.push((table, what, found));
            checks.extend(sends_checks.then_some(check));
        }
        run.pause(300).await;
        let write = |_| match is_end_user {
            true => (TABLES[1], pick(run, &IDS), Some(run.between(0, 99))),
            false => (pick(run, &TABLES), pick(run, &IDS), Some(run.between(0, 119)).filter(|n| *n < 100)),
        };
        let writes: Vec<_> = (0..run.between(1, 2)).map(write).collect();
        let mut steps = vec![json!({"op": "upsert", "table": "clock", "id": "commits", "increment": {"n": 1}})];
        steps.extend(writes.iter().map(|(table, id, n)| match n {
            Some(n) => json!({"op": "upsert", "table": table, "id": id, "record": {"n": n}}),
            None => json!({"op": "delete", "table": table, "id": id}),
        }));
        let request: TransactRequest = typed(json!({"database": "app", "writes": steps, "checks": checks}));
        let user = EndUser::default().id("ann".into());
        let reply = match is_end_user {
            true => client.call_as_user(&service, &user, &format!("attempt-{attempt}"), request).await,
            false => client.call(request).await,
        };
        if !reply.as_ref().is_err_and(|error| error.is(&CONFLICT) || (is_end_user && error.is(&NOT_ALLOWED))) {
            let position = must_succeed("a transaction", reply)?.versions[0];
            history.push(Committed { position, began, ended: Instant::now(), is_end_user, reads, writes });
        }
        run.pause(500).await;
    }
    Ok(history)
}

/// Performs a read. Returns the numbers that it found, and a check with which a transaction can require that they are
/// unchanged.
async fn read(client: &Client, table: &str, what: Read) -> Result<(Vec<u64>, Value), String> {
    let mut check = match what {
        Read::Record(id) => json!({"table": table, "id": id}),
        Read::Count => json!({"table": table, "query": "n >= 50"}),
        Read::Page => json!({"table": table, "orderBy": "n", "limit": 2}),
    };
    if let Read::Count = what {
        let count = must_succeed("a count", client.call(typed::<CountRequest>(check.clone())).await)?.count;
        check["count"] = count.into();
        return Ok((vec![count as u64], check));
    }
    let page = must_succeed("a read", client.call(typed::<ReadRequest>(check.clone())).await)?;
    match what {
        Read::Record(_) => check["version"] = page.versions.first().copied().unwrap_or(0).into(),
        _ => check["versions"] = page.versions.into(),
    }
    Ok((page.records.iter().filter_map(|record| record.0.get("n")?.as_u64()).collect(), check))
}

fn expected(model: &Model, table: &'static str, what: Read) -> Vec<u64> {
    let mut numbers: Vec<u64> = model.iter().filter(|((of, _), _)| *of == table).map(|(_, n)| *n).collect();
    numbers.sort_unstable();
    match what {
        Read::Record(id) => model.get(&(table, id)).copied().into_iter().collect(),
        Read::Count => vec![numbers.iter().filter(|n| **n >= 50).count() as u64],
        Read::Page => numbers.into_iter().take(2).collect(),
    }
}

/// Runs the transactions one after another, and returns the final state.
fn replay(history: &[Committed]) -> Result<Model, String> {
    let mut model = Model::new();
    for (at, transaction) in history.iter().enumerate() {
        if let Some(earlier) = history[..at].iter().find(|earlier| transaction.ended < earlier.began) {
            return violation(format!("{transaction:?} ended before {earlier:?} began, but is ordered after it"));
        }
        if transaction.reads.iter().any(|(table, what, found)| *found != expected(&model, table, *what)) {
            return violation(format!("the history is not serializable: {transaction:?} committed on {model:?}"));
        }
        for &(table, id, n) in &transaction.writes {
            if transaction.is_end_user && model.get(&(TABLES[0], id)).is_none_or(|n| *n < 50) {
                return violation(format!("no rule allowed {transaction:?} on {model:?}"));
            }
            match n {
                Some(n) => model.insert((table, id), n),
                None => model.remove(&(table, id)),
            };
        }
    }
    Ok(model)
}
