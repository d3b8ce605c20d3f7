//! Tells whether two passes over a service's rows have found the same rows.

use super::record_files::RecordFiles;
use actors::system::account_data::Portable;
use sdk::runtime::account_key::AccountKey;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use wire::endpoint::{decode, encode};

const SECOND_NS: i64 = 1_000_000_000;

/// A summary of one pass over a service's rows.
#[derive(Default)]
pub struct Reading {
    pub rows: u64,
    /// Sums of the rows' hashes, by the second in which the rows expire, so that expiry does not count as a change.
    sums: BTreeMap<i64, u64>,
    pub ended_ns: i64,
    /// Whether messages were in flight when the pass began.
    pub under_way: bool,
    /// The number of rows that were exported with each data key (the key that encrypts the account's secrets). The keys
    /// differ if a group of an imported account was rebuilt empty, until an audit has unified them.
    pub keys: BTreeMap<wire::Bytes, usize>,
    pub files: RecordFiles,
}

impl Reading {
    /// Returns a key that decrypts all rows. It encrypts like the key that most rows came with.
    pub fn key(&self) -> wire::Bytes {
        let mut keys: Vec<_> = self.keys.iter().collect();
        keys.sort_by_key(|(_, rows)| std::cmp::Reverse(**rows));
        let used = keys.iter().filter(|(_, rows)| **rows > 0).map(|(key, _)| decode::<AccountKey>(&key.0).ok());
        let merged = used.collect::<Option<Vec<_>>>().and_then(|used| used.into_iter().reduce(AccountKey::merge));
        // A key that this binary cannot decode is passed on as it is.
        let first = || keys.first().map(|(key, _)| wire::Bytes::clone(key)).unwrap_or_default();
        merged.and_then(|key| encode(&key).ok()).map_or_else(first, wire::Bytes)
    }

    pub fn add(&mut self, row: &Portable) {
        let mut hash = DefaultHasher::new();
        // A shared row's content is not hashed. It is independent of other rows, and anyone can change it, for example
        // by visiting a short link.
        (&row.table, &row.entity, &row.key, row.due_ns, (!row.shared).then_some(&row.content)).hash(&mut hash);
        let expires = row.due_ns != 0 && row.table != sdk::runtime::TIMERS;
        let sum = self.sums.entry(if expires { row.due_ns / SECOND_NS } else { i64::MAX }).or_default();
        *sum = sum.wrapping_add(hash.finish());
        self.rows += 1;
    }

    pub fn confirms(&self, before: &Reading) -> bool {
        let live = self.ended_ns / SECOND_NS + 1..;
        !self.under_way && self.sums.range(live.clone()).eq(before.sums.range(live))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a pass that ended at second 10. Each row is given as its table, the second when it is due, and its
    /// content.
    fn reading(rows: &[(&str, i64, u8)]) -> Reading {
        let mut reading = Reading { ended_ns: 10 * SECOND_NS, ..Default::default() };
        for (table, due, content) in rows {
            let (table, content) = (table.to_string(), wire::Bytes(vec![*content]));
            reading.add(&Portable { table, due_ns: due * SECOND_NS, content, ..Default::default() });
        }
        reading
    }

    #[test]
    fn the_key_of_a_group_that_was_rebuilt_empty_is_not_exported() {
        let [imported, derived] = [1, 2].map(|byte| wire::Bytes(vec![byte]));
        let reading = Reading { keys: [(imported.clone(), 30), (derived, 0)].into(), ..Default::default() };
        assert_eq!(reading.key(), imported);
    }

    #[test]
    fn every_key_that_rows_came_with_is_exported() {
        let keys = [1_u8, 2].map(|byte| wire::Bytes(encode(&([byte; 32], [byte; 4], "shop")).unwrap()));
        let reading = Reading { keys: keys.clone().into_iter().zip([30, 1]).collect(), ..Default::default() };
        let parts = decode::<AccountKey>(&reading.key().0).unwrap().parts();
        assert_eq!(parts.iter().map(|key| wire::Bytes(encode(key).unwrap())).collect::<Vec<_>>(), keys);
    }

    #[test]
    fn two_export_passes_match_only_if_nothing_changed_except_that_rows_expired() {
        let last = || reading(&[("a", 0, 1)]);
        assert!(last().confirms(&reading(&[("a", 0, 1), ("b", 9, 1)])));
        assert!(!last().confirms(&reading(&[("a", 0, 2)])), "a row changed");
        assert!(!last().confirms(&reading(&[("a", 0, 1), ("b", 11, 1)])), "an unexpired row was deleted");
        assert!(!last().confirms(&reading(&[("a", 0, 1), ("~timers", 9, 1)])), "a timer fired");
        assert!(!Reading { under_way: true, ..last() }.confirms(&last()));
    }
}
