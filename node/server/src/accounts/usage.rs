//! The part of the registry that stores usage counts and rate-limit buckets.

use super::api::*;
use super::private::*;
use super::rows::{TOKENS, live};
use sdk::Limit;
use sdk::prelude::*;

/// Calls and errors by day (since 1970) and endpoint.
static USAGE: Table<(i64, String), (i64, i64)> = Table::new("usage").expiring();
/// The sequence number of the last usage report from each node process.
static REPORTED: Table<u64, u64> = Table::new("reported").expiring();
/// For each bucket, the time up to which its allowance is spent (the "theoretical arrival time" of GCRA, ITU-T I.371).
static SPENT: Table<String, Time> = Table::new("spent");

const SECOND: i64 = 1_000_000_000;
const DAY: i64 = 86_400 * SECOND;
/// Nodes lease one second's allowance of calls in this many batches. The number limits both the writes to the registry
/// and the unused allowance that idle nodes hold.
const BATCHES: i64 = 10;

pub fn declare(service: Service) -> Service {
    let service = service.table(&USAGE).table(&REPORTED).table(&SPENT);
    service.command(report).query(usage).command(lease)
}

pub(super) fn kept_until(tx: &Tx) -> Time {
    wire::Rfc3339((tx.now().0 / DAY + DAYS_KEPT) * DAY)
}

fn report(tx: &mut Tx, req: ReportRequest) -> Result<Done> {
    live(tx)?;
    if tx.get_at(&REPORTED, &req.reporter)?.is_some_and(|last| last >= req.number) {
        return Ok(Done {});
    }
    let (now, until) = (tx.now(), kept_until(tx));
    tx.put_at_until(&REPORTED, &req.reporter, &req.number, until)?;
    for count in req.calls {
        let key = (now.0 / DAY, count.endpoint);
        let (calls, errors) = tx.get_at(&USAGE, &key)?.unwrap_or_default();
        tx.put_at_until(&USAGE, &key, &(calls + count.calls, errors + count.errors), until)?;
    }
    for id in req.tokens {
        if let Some(mut used) = tx.get_at(&TOKENS, &id)? {
            used.token.last_used = Some(now);
            tx.put_at_until(&TOKENS, &id, &used, used.token.expires)?;
        }
    }
    Ok(Done {})
}

fn usage(view: &View, req: UsageRequest) -> Result<UsageResponse> {
    live(view)?;
    let first = view.now().0 / DAY + 1 - if req.days == 0 { 30 } else { req.days };
    let sizes = Limit { default: 1000, max: 1000 };
    let (rows, cursor) = view.scan(&USAGE).from(&(first, String::new())).page(sizes, req.limit, &req.cursor)?;
    let usage = rows.into_iter().map(|((day, endpoint), (calls, errors))| Usage {
        day: wire::Rfc3339(day * DAY),
        endpoint,
        calls,
        errors,
    });
    Ok(UsageResponse { usage: usage.collect(), cursor })
}

fn lease(tx: &mut Tx, req: LeaseRequest) -> Result<LeaseResponse> {
    live(tx)?;
    let (now, calls) = (tx.now(), (req.calls_per_second / BATCHES).max(1));
    let worth = calls * SECOND / req.calls_per_second;
    let spent = tx.get_at(&SPENT, &req.bucket)?.unwrap_or_default().max(now).0 + worth;
    let early = spent - now.0 - SECOND;
    if early > 0 {
        return Ok(LeaseResponse { calls: 0, wait_ms: (early / 1_000_000 + 1) as u32 });
    }
    tx.put_at(&SPENT, &req.bucket, &wire::Rfc3339(spent))?;
    Ok(LeaseResponse { calls, wait_ms: ((early + worth).max(0) / 1_000_000) as u32 })
}
