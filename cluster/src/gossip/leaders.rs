//! The groups that each node says it leads.
//!
//! Raft tells a node the leaders of only those groups that it has a replica of. Gossip supplies the others, so that any
//! node can tell a client where to send each call.
//!
//! A node publishes its groups as a bit set in hexadecimal digits. The first digit holds groups 0 to 3, with group 0 in
//! its lowest bit.

use super::member::{DIGITS_MAX, Liveness, MemberStatus};
use std::collections::BTreeMap;
use wire::ids::{GroupId, Incarnation, NodeId};

/// The published bit set of each process.
pub(super) type Claims = BTreeMap<(NodeId, Incarnation), String>;

pub(super) fn encode(groups: impl IntoIterator<Item = GroupId>) -> String {
    let mut digits = [0; DIGITS_MAX];
    for group in groups {
        if let Some(digit) = digits.get_mut((group.0 / 4) as usize) {
            *digit |= 1 << (group.0 % 4);
        }
    }
    let text: String = digits.into_iter().filter_map(|digit| char::from_digit(digit, 16)).collect();
    text.trim_end_matches('0').into()
}

fn decode(text: &str) -> impl Iterator<Item = GroupId> {
    let digits = text.chars().take(DIGITS_MAX).map(|digit| digit.to_digit(16).unwrap_or(0));
    let bits = digits.flat_map(|digit| (0..4).map(move |bit| digit & (1 << bit) != 0));
    (0..).zip(bits).filter_map(|(group, is_set)| is_set.then_some(GroupId(group)))
}

/// Returns the leader of each group, according to what the live nodes have published. Just after a transfer two nodes
/// may claim to lead one group, and either is then a usable hint.
pub(super) fn of(claims: &Claims, seen: &[MemberStatus]) -> BTreeMap<GroupId, NodeId> {
    let alive = seen.iter().filter(|seen| seen.health == Liveness::Alive).map(|seen| &seen.member);
    let claimed = alive.filter_map(|member| Some((member.node, claims.get(&(member.node, member.incarnation))?)));
    claimed.flat_map(|(node, text)| decode(text).map(move |group| (group, node))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_survive_encoding_and_decoding() {
        for groups in [vec![], vec![0], vec![3, 4, 17], (0..=1024).collect()] {
            let groups: Vec<GroupId> = groups.into_iter().map(GroupId).collect();
            assert_eq!(decode(&encode(groups.clone())).collect::<Vec<_>>(), groups);
        }
        assert_eq!(encode([0, 3, 9].map(GroupId)), "902");
    }

    #[test]
    fn decoding_ignores_invalid_and_excess_digits() {
        assert_eq!(decode("é1").collect::<Vec<_>>(), [GroupId(4)]);
        assert_eq!(decode(&"f".repeat(9999)).count(), 4 * DIGITS_MAX);
    }
}
