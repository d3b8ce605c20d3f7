//! Counts the datagrams that were sent, received and dropped. Every drop is counted, but only the first of each reason
//! and source is logged.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// The most sources that are logged separately. Source addresses can be forged, and must not make the log grow.
const SOURCES: usize = 256;

/// Why a datagram was dropped. The reason is only logged, never sent back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum DropReason {
    #[error("it is not Commons gossip: another program sends to this port")]
    Malformed,
    #[error("it uses another version of the gossip format: the sender runs an older or newer release")]
    WrongVersion,
    #[error("it belongs to another cluster: remove the address from one cluster's --join")]
    WrongCluster,
    #[error("it uses a secret that this node does not accept: give both nodes the same one (`commons secret show`)")]
    WrongKey,
    #[error("it failed authentication: it was corrupted or forged")]
    BadSeal,
    #[error("it comes from an old incarnation of a node: a data directory is shared, or was restored from a copy")]
    Superseded,
    #[error("too many processes use the same node id and incarnation: a data directory was copied")]
    TooManyDuplicates,
    #[error("it was already received, or is too old")]
    Replayed,
    #[error("it is authentic but holds no valid chitchat message")]
    BadMessage,
    #[error("a member's state is invalid")]
    BadState,
    #[error("the message does not fit in a datagram: the cluster has more nodes than gossip supports")]
    TooLarge,
}

/// The totals since the start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Datagrams that were passed to the operating system.
    pub sent: u64,
    /// The size of the largest datagram sent. The limit is 65,507 bytes.
    pub largest: u64,
    /// Datagrams that were accepted.
    pub received: u64,
    /// The number of authentic datagrams that lacked this node's session token, and were answered with a hello that
    /// carries it. Each incarnation of a peer causes one or two, so a high count suggests replays.
    pub introduced: u64,
    /// Authentic datagrams that had no effect: a `hello` or `bye` message for an earlier incarnation of this node, or a
    /// replay.
    pub stale: u64,
    pub malformed: u64,
    pub wrong_version: u64,
    pub wrong_cluster: u64,
    pub wrong_key: u64,
    pub bad_seal: u64,
    pub superseded: u64,
    pub duplicates: u64,
    pub replayed: u64,
    pub bad_message: u64,
    pub bad_state: u64,
    /// Messages that were not sent, since they fit in no datagram.
    pub too_large: u64,
    /// Datagrams that this node received from itself.
    pub own: u64,
    pub send_errors: u64,
    pub receive_errors: u64,
    /// Failed attempts to resolve the host name of a seed node.
    pub unresolved: u64,
    /// Polls of the failure detector that ran late, and were therefore not allowed to declare any node dead.
    pub late: u64,
    /// The longest gap between two polls.
    pub longest_gap: Duration,
    /// The longest silence of a live member.
    pub longest_silence: Duration,
    /// The number of node incarnations that the gossip library, chitchat, keeps track of, including dead ones.
    pub entries: u64,
}

impl Counters {
    fn of(&mut self, refusal: DropReason) -> &mut u64 {
        match refusal {
            DropReason::Malformed => &mut self.malformed,
            DropReason::WrongVersion => &mut self.wrong_version,
            DropReason::WrongCluster => &mut self.wrong_cluster,
            DropReason::WrongKey => &mut self.wrong_key,
            DropReason::BadSeal => &mut self.bad_seal,
            DropReason::Superseded => &mut self.superseded,
            DropReason::TooManyDuplicates => &mut self.duplicates,
            DropReason::Replayed => &mut self.replayed,
            DropReason::BadMessage => &mut self.bad_message,
            DropReason::BadState => &mut self.bad_state,
            DropReason::TooLarge => &mut self.too_large,
        }
    }
}

/// The counters, and the record of what has been logged.
#[derive(Debug, Default)]
pub struct Stats {
    counters: Mutex<Counters>,
    logged: Mutex<BTreeSet<(String, IpAddr)>>,
}

impl Stats {
    pub fn counters(&self) -> Counters {
        self.count().clone()
    }

    pub fn count(&self) -> MutexGuard<'_, Counters> {
        self.counters.lock().expect("no thread panics while it holds this lock")
    }

    /// Counts a dropped datagram. The first drop for each combination of reason and source is logged, and only then
    /// does this return true.
    pub fn refuse(&self, refusal: DropReason, source: IpAddr) -> bool {
        *self.count().of(refusal) += 1;
        let first = self.first(refusal, source);
        if first && refusal == DropReason::TooLarge {
            tracing::error!(
                to = %source, reason = %refusal,
                "could not send a gossip datagram; repeats are only counted"
            );
        } else if first {
            tracing::warn!(from = %source, reason = %refusal, "dropped a gossip datagram; repeats are only counted");
        }
        first
    }

    /// Whether this is the first event of this kind from this source, so that it should be logged.
    pub fn first(&self, kind: impl Display, source: IpAddr) -> bool {
        let mut logged = self.logged.lock().expect("no thread panics while it holds this lock");
        logged.len() < SOURCES && logged.insert((kind.to_string(), source))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_and_source_is_logged_once_and_always_counted() {
        let (stats, here, there) = (Stats::default(), IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2]));
        assert!(stats.refuse(DropReason::WrongKey, here));
        assert!(!stats.refuse(DropReason::WrongKey, here));
        assert!(stats.refuse(DropReason::WrongKey, there));
        assert!(stats.refuse(DropReason::Replayed, here));
        let counted = stats.counters();
        assert_eq!((counted.wrong_key, counted.replayed), (3, 1));
    }

    #[test]
    fn spoofed_sources_do_not_flood_the_log() {
        let stats = Stats::default();
        let logged =
            (0..10_000u32).filter(|n| stats.refuse(DropReason::BadSeal, IpAddr::from(n.to_be_bytes()))).count();
        assert_eq!(logged, SOURCES);
        assert_eq!(stats.counters().bad_seal, 10_000);
    }
}
