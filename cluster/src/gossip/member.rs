//! The state that a node publishes about itself through gossip, and the limits on its fields.

use super::GossipError;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::{Incarnation, NodeId};

/// The key under which a node publishes the groups that it leads. It is missing from chitchat's state until the node
/// has led a group, and nodes of format 3 never set it.
pub(super) const LEADS: &str = "leads";
/// Enough digits for the meta group and 1,024 others.
pub(super) const DIGITS_MAX: usize = 257;

/// The information that a node publishes about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// The host:port at which other nodes and Rust clients reach this node.
    pub listen: String,
    /// host:port of its HTTP listener.
    pub http: String,
    /// The version of its binary.
    pub version: String,
    /// Its zone, or an empty string if none was given.
    pub zone: String,
}

/// Whether a node appears to be alive. This is only a hint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Liveness {
    Alive,
    Dead,
}

/// The status of a cluster member, as observed by the local node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberStatus {
    pub member: Member,
    pub health: Liveness,
    /// How long the member has been alive or dead, not counting time in which this process was paused.
    pub since: Duration,
    /// The topology version that it last announced.
    pub topology_version: u64,
}

impl MemberStatus {
    /// Whether the two are equal apart from `since`.
    pub(super) fn same(&self, other: &MemberStatus) -> bool {
        (&self.member, self.health, self.topology_version) == (&other.member, other.health, other.topology_version)
    }
}

/// A field's key in chitchat's state, and the most bytes it may have.
type Field = (&'static str, usize);
const LISTEN: Field = ("listen", 262);
const HTTP: Field = ("http", 262);
const VERSION: Field = ("version", 64);
const ZONE: Field = ("zone", 64);
pub(super) const TOPOLOGY: &str = "topology";
/// The number of digits in the largest u64.
const NUMBER: usize = 20;

/// The size limit of one node's state: keys, values, and about 30 bytes for chitchat's id.
const STATE: usize = 1024;
const _: () = {
    let fields = [LISTEN, HTTP, VERSION, ZONE, (TOPOLOGY, NUMBER), (LEADS, DIGITS_MAX)];
    let (mut at, mut total) = (0, 2 * NUMBER + 19);
    while at < fields.len() {
        total += fields[at].0.len() + fields[at].1;
        at += 1;
    }
    assert!(total <= STATE);
};

impl Member {
    fn fields(&self) -> [(Field, &str); 4] {
        [(LISTEN, &self.listen), (HTTP, &self.http), (VERSION, &self.version), (ZONE, &self.zone)]
    }

    /// Checks that every field is valid and fits. The error names the field.
    pub(super) fn check(&self) -> Result<(), GossipError> {
        for ((field, most), value) in self.fields() {
            if value.len() > most {
                return Err(GossipError::TooLong { field, length: value.len(), most });
            }
            if value.chars().any(char::is_control) {
                return Err(GossipError::Control { field });
            }
        }
        match self.listen.is_empty() {
            true => Err(GossipError::Missing { field: LISTEN.0 }),
            false => Ok(()),
        }
    }

    pub(super) fn state(&self) -> Vec<(String, String)> {
        let fields = self.fields().map(|((key, _), value)| (key.to_string(), value.to_string()));
        fields.into_iter().chain([(TOPOLOGY.to_string(), "0".to_string())]).collect()
    }

    /// Parses a node's state in chitchat. Returns `None` while a field is missing, and an error if one is invalid.
    pub(super) fn read<'a>(
        node: NodeId,
        incarnation: Incarnation,
        state: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Result<Option<(Member, u64)>, GossipError> {
        let state: BTreeMap<_, _> = state.collect();
        let field = |(key, _): Field| state.get(key).map(|value| value.to_string());
        let fields = (field(LISTEN), field(HTTP), field(VERSION), field(ZONE), state.get(TOPOLOGY));
        let (Some(listen), Some(http), Some(version), Some(zone), Some(topology)) = fields else { return Ok(None) };
        let topology = topology.parse().map_err(|_| GossipError::Number { field: TOPOLOGY })?;
        let member = Member { node, incarnation, listen, http, version, zone };
        member.check()?;
        Ok(Some((member, topology)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member() -> Member {
        Member {
            node: NodeId(7),
            incarnation: Incarnation(2),
            listen: "host:7070".into(),
            http: "host:8080".into(),
            version: "1.0.0".into(),
            zone: String::new(),
        }
    }

    fn read(state: &[(String, String)]) -> Result<Option<(Member, u64)>, GossipError> {
        let state = state.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        Member::read(NodeId(7), Incarnation(2), state)
    }

    #[test]
    fn a_member_survives_encoding_and_decoding() {
        assert_eq!(read(&member().state()).unwrap(), Some((member(), 0)));
    }

    #[test]
    fn an_incomplete_state_is_not_a_member_yet() {
        let state = member().state();
        for missing in 0..state.len() {
            let mut half = state.clone();
            half.remove(missing);
            assert_eq!(read(&half).unwrap(), None, "without {}", state[missing].0);
        }
    }

    #[test]
    fn an_invalid_field_is_named_in_the_error() {
        let long = "x".repeat(263);
        let told = |member: Member| member.check().unwrap_err().to_string();
        assert!(told(Member { listen: long.clone(), ..member() }).contains("`listen`"));
        assert!(told(Member { http: long.clone(), ..member() }).contains("`http`"));
        assert!(told(Member { version: long.clone(), ..member() }).contains("`version`"));
        assert!(told(Member { zone: long, ..member() }).contains("`zone`"));
        assert!(told(Member { zone: "a\nb".into(), ..member() }).contains("`zone`"));
        assert!(told(Member { listen: String::new(), ..member() }).contains("`listen`"));
    }

    #[test]
    fn a_peers_state_is_validated_by_the_same_rules() {
        let mut state = member().state();
        state[4].1 = "many".into();
        assert!(read(&state).is_err());
        state[4].1 = "18446744073709551615".into();
        assert_eq!(read(&state).unwrap().unwrap().1, u64::MAX);
        state[3].1 = "z".repeat(65);
        assert!(read(&state).is_err());
    }
}
