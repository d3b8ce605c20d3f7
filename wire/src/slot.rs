//! The mapping from entities to hash slots and from slots to groups. It must never change, because it decides where
//! rows are stored.

use crate::ids::GroupId;
use xxhash_rust::xxh3::Xxh3Default;

/// The number of slots in a cluster. Each group owns a range of them.
pub const SLOTS: u16 = 16_384;

/// Returns the slot of an entity: XXH3-64 of the length-prefixed account, service and key, modulo [`SLOTS`].
///
/// The lengths (u32, little endian) keep `("ab", "c")` and `("a", "bc")` apart.
pub fn slot(account: &str, service: &str, key: &str) -> u16 {
    let mut hash = Xxh3Default::new();
    for part in [account, service, key] {
        hash.update(&(part.len() as u32).to_le_bytes());
        hash.update(part.as_bytes());
    }
    (hash.digest() % u64::from(SLOTS)) as u16
}

/// Returns the group that owns an entity. `groups` does not count the meta group, and each owns an equal range of
/// slots.
pub fn owner(groups: u16, account: &str, service: &str, key: &str) -> GroupId {
    GroupId(1 + u64::from(slot(account, service, key)) * u64::from(groups) / u64::from(SLOTS))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These values must never change, or existing clusters could no longer find their rows. They were computed with
    /// another implementation (Python's `xxhash` 3).
    #[test]
    fn the_hash_is_frozen() {
        let golden = [
            ("local", "cache", "k", 578),
            ("local", "wallet", "default", 10_486),
            ("", "", "", 9_456),
            ("a", "b", "c", 6_450),
            ("acct", "cache", "Ünïcödé ключ", 346),
        ];
        for (account, service, key, want) in golden {
            assert_eq!(slot(account, service, key), want, "{account}/{service}/{key}");
        }
    }

    #[test]
    fn groups_own_ranges_of_slots() {
        let owner = |groups, key| owner(groups, "local", "cache", key).0;
        // This entity's slot is 578.
        assert_eq!([1, 16, 28, 29, 1024].map(|groups| owner(groups, "k")), [1, 1, 1, 2, 37]);
    }

    #[test]
    fn the_boundaries_between_account_service_and_key_affect_the_hash() {
        assert_ne!(slot("ab", "c", ""), slot("a", "bc", ""));
    }

    #[test]
    fn slots_fill_evenly() {
        let mut count = vec![0_u32; usize::from(SLOTS)];
        (0..SLOTS as u32 * 64).for_each(|n| count[usize::from(slot("local", "cache", &format!("key-{n}")))] += 1);
        assert!(count.iter().all(|&n| (16..160).contains(&n)));
    }
}
