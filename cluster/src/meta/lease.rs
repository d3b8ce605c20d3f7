//! Leases worker numbers, the small per-node numbers that go into generated ids. Each is leased to one incarnation of a
//! node, and is not reused until well after the lease has ended.

use super::rows::{row, value};
use super::update::FencedWriter;
use super::{MetaError, caught_up, key, put};
use crate::group::Group;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use storage::replica::ReplicaStore;
use storage::state::{Order, View};
use wire::ids::{Incarnation, NodeId};

/// Worker numbers are below this limit.
pub const WORKERS: u16 = 1_024;
/// How long a lease lasts. Its holder renews it several times within this period.
pub const LEASE: Duration = Duration::from_secs(120);
/// A number is not reused for this long after its lease ends, because two nodes' clocks may differ by as much.
const SKEW: Duration = Duration::from_secs(10);

/// The holder of a worker number and the end of its lease.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct WorkerRow {
    node: NodeId,
    incarnation: Incarnation,
    ends_ns: i64,
}

/// Leases a worker number to this incarnation, or renews its lease. The lease lasts for [`LEASE`] from just before the
/// call.
///
/// `epoch` must be random and used only once.
pub async fn lease(
    group: &dyn Group,
    store: &ReplicaStore,
    node: NodeId,
    incarnation: Incarnation,
    epoch: u64,
    now_ns: i64,
) -> Result<u16, MetaError> {
    caught_up(group).await?;
    let writer = FencedWriter::open(group, epoch, now_ns).await?;
    let rows = rows(store)?;
    let number = choose(&rows, node, incarnation, now_ns).ok_or(MetaError::Missing("free worker number"))?;
    let lease = WorkerRow { node, incarnation, ends_ns: now_ns.saturating_add(LEASE.as_nanos() as i64) };
    writer.write(1, vec![put(&name(number), row(&lease)?)]).await?;
    Ok(number)
}

/// Chooses the number that this incarnation still holds, or else one that was never leased, or else the one that
/// expired longest ago.
///
/// The order matters because a node whose clock is far ahead may lead meta, and would see all leases as expired. With
/// this order, a number that is still in use, and so was renewed recently, is the last that such a leader reassigns.
fn choose(rows: &BTreeMap<u16, WorkerRow>, node: NodeId, incarnation: Incarnation, now_ns: i64) -> Option<u16> {
    let ours = |row: &WorkerRow| (row.node, row.incarnation) == (node, incarnation) && row.ends_ns > now_ns;
    let reusable = |row: &WorkerRow| row.ends_ns.saturating_add(SKEW.as_nanos() as i64) <= now_ns;
    let own = rows.iter().find(|(_, row)| ours(row)).map(|(number, _)| *number);
    let unused = || (0..WORKERS).find(|number| !rows.contains_key(number));
    let ended = || {
        let ended = rows.iter().filter(|(_, row)| reusable(row));
        ended.min_by_key(|(number, row)| (row.ends_ns, **number)).map(|(number, _)| *number)
    };
    own.or_else(unused).or_else(ended)
}

fn name(number: u16) -> Vec<u8> {
    [&b"worker/"[..], &number.to_be_bytes()].concat()
}

fn rows(store: &ReplicaStore) -> Result<BTreeMap<u16, WorkerRow>, MetaError> {
    let (from, to) = (key(b"worker/"), key(b"worker0"));
    let found = store.view(|rows| Ok(rows.scan(&from..&to, Order::Ascending, usize::MAX)?))?;
    let number = |row_key: &[u8]| {
        let bytes = row_key.last_chunk::<2>().ok_or(MetaError::Missing("worker number in its row's key"))?;
        Ok::<_, MetaError>(u16::from_be_bytes(*bytes))
    };
    found.iter().map(|(key, row)| Ok((number(key)?, value("worker", row)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000_000;

    fn row(node: u64, incarnation: u64, ends_s: i64) -> WorkerRow {
        WorkerRow { node: NodeId(node), incarnation: Incarnation(incarnation), ends_ns: ends_s * SECOND }
    }

    #[test]
    fn a_worker_number_is_not_reassigned_while_it_may_be_in_use() {
        let rows = BTreeMap::from([(0, row(1, 1, 100)), (1, row(2, 7, 100)), (3, row(3, 1, 50))]);
        let choose = |node, life, now_s: i64| choose(&rows, NodeId(node), Incarnation(life), now_s * SECOND).unwrap();
        assert_eq!(choose(1, 1, 99), 0, "an unexpired lease is renewed");
        assert_eq!(choose(1, 2, 99), 2, "the node's next incarnation gets another number");
        assert_eq!(choose(1, 1, 100), 2, "an expired lease is not renewed, because its number may look free");
    }

    /// Found by seed 433 of the cluster simulation, in which the meta leader had started with a clock that was a day
    /// ahead.
    #[test]
    fn worker_numbers_that_may_be_held_are_assigned_last_even_with_a_wrong_clock() {
        let mut rows: BTreeMap<u16, WorkerRow> = BTreeMap::from([(0, row(1, 1, 100)), (1, row(2, 7, 130))]);
        let day = 86_400 * SECOND;
        assert_eq!(choose(&rows, NodeId(9), Incarnation(1), day), Some(2), "an unused number is chosen first");
        rows.extend((2..WORKERS).map(|number| (number, row(3, 1, 50 + i64::from(number)))));
        let choose = |now_s: i64| choose(&rows, NodeId(9), Incarnation(1), now_s * SECOND);
        assert_eq!(choose(86_400), Some(2), "the lease that expired longest ago is chosen");
        assert_eq!((choose(61), choose(62)), (None, Some(2)), "a number is reused only SKEW after its lease ends");
    }

    #[test]
    fn no_worker_number_is_assigned_when_all_are_leased() {
        let rows = (0..WORKERS).map(|number| (number, row(u64::from(number) + 10, 1, 100))).collect();
        assert_eq!(choose(&rows, NodeId(1), Incarnation(1), 0), None);
        assert_eq!(choose(&rows, NodeId(15), Incarnation(1), 0), Some(5));
    }
}
