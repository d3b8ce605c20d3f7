//! The reasons for rejecting a connection between nodes. A rejection is sent to the other side, counted, and logged
//! once per address and reason.

use super::frame::{Frame, Kind};
use super::locked;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use wire::ids::{ClusterId, Incarnation, NodeId};
use wire::{Format, Formats};

/// How many addresses and logged reasons are remembered. Without a limit, unauthenticated peers could add any number.
const REMEMBERED: usize = 256;
/// The most bytes that are kept of a peer's rejection text.
const TEXT_BYTES_MAX: usize = 512;

/// The start of the text of [`Rejection::Trust`]. Retrying does not help.
pub const OTHER_SECRET: &str = "it does not hold this cluster's secret";

/// The start of the text of [`Rejection::Version`]. Retrying does not help.
pub const OTHER_FORMAT: &str = "its program is of another release";

/// Returns advice on which node to upgrade.
fn upgrade(theirs: Formats, ours: Formats) -> String {
    // Gate: the advice to stop all nodes.
    if (theirs.newest < Format::V8) != (ours.newest < Format::V8) {
        return "Stop all nodes, and only then start each with the new release: this upgrade does not roll".into();
    }
    let (which, wanted) =
        if theirs.newest < ours.oldest { ("that node", ours.oldest) } else { ("this node", theirs.oldest) };
    format!(
        "Start {which} on the same data directory with a program that knows {wanted} (`commons version` lists the \
         formats): a rolling upgrade cannot skip a release"
    )
}

/// Why a connection was rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    #[error("{OTHER_FORMAT}: it knows {theirs}, this node {ours}. {}", upgrade(*theirs, *ours))]
    Version { theirs: Formats, ours: Formats },
    #[error("{OTHER_SECRET}: {0}")]
    Trust(String),
    #[error("it belongs to cluster {theirs}, but this node belongs to {ours}")]
    OtherCluster { theirs: ClusterId, ours: ClusterId },
    #[error("it belongs to no cluster yet, and may only ask to join")]
    NotJoined,
    #[error("it is not a member of a cluster yet: it is joining one itself")]
    Joining,
    #[error("it is another process with this node's id {0}: the data directory was copied")]
    OwnNode(NodeId),
    #[error("this address leads back here, which is expected while this node replaces the one that had its address")]
    OwnAddress,
    #[error("it is {found}, not {wanted}")]
    OtherNode { found: NodeId, wanted: NodeId },
    #[error("{node} reports {theirs}, but the later {seen} was already seen: was its data directory copied?")]
    OlderIncarnation { node: NodeId, theirs: Incarnation, seen: Incarnation },
    #[error("two processes identify as {node} {incarnation}: was a data directory copied?")]
    DuplicateNode { node: NodeId, incarnation: Incarnation },
    #[error("too many requests at once")]
    Busy,
    #[error("it is not a node: {0}")]
    NotANode(String),
    /// The peer rejected this node.
    #[error("refused there: {text}")]
    ByPeer { label: &'static str, text: String },
}

/// The labels under which rejections are counted. A label is sent as its position, so entries are never changed or
/// reused.
const LABELS: [&str; 12] = [
    "version",
    "trust",
    "other_cluster",
    "not_joined",
    "joining",
    "own_node",
    "other_node",
    "older_life",
    "twin",
    "busy",
    "stranger",
    "own_address",
];
/// The label for a rejection whose reason was added in a newer release, and is unknown to this one.
const UNKNOWN: &str = "unknown";

impl Rejection {
    /// Returns a stable label for counters and scripts.
    pub fn label(&self) -> &'static str {
        match self {
            Rejection::Version { .. } => "version",
            Rejection::Trust(_) => "trust",
            Rejection::OtherCluster { .. } => "other_cluster",
            Rejection::NotJoined => "not_joined",
            Rejection::Joining => "joining",
            Rejection::OwnNode(_) => "own_node",
            Rejection::OwnAddress => "own_address",
            Rejection::OtherNode { .. } => "other_node",
            Rejection::OlderIncarnation { .. } => "older_life",
            Rejection::DuplicateNode { .. } => "twin",
            Rejection::Busy => "busy",
            Rejection::NotANode(_) => "stranger",
            Rejection::ByPeer { label, .. } => label,
        }
    }

    pub(super) fn frame(&self) -> Frame {
        let what = LABELS.iter().position(|label| *label == self.label()).map_or(0, |at| at as u8 + 1);
        Frame { what, ..Frame::new(Kind::Refused, 0, self.to_string()) }
    }

    pub(super) fn from_frame(frame: &Frame) -> Rejection {
        let label = LABELS.get(usize::from(frame.what).wrapping_sub(1)).unwrap_or(&UNKNOWN);
        let text = &frame.body[..frame.body.len().min(TEXT_BYTES_MAX)];
        // The text goes to logs and terminals, so control characters are removed.
        let text = String::from_utf8_lossy(text).chars().filter(|c| !c.is_control()).collect();
        Rejection::ByPeer { label, text }
    }
}

/// The last rejection between this node and an address.
#[derive(Clone, Debug)]
pub struct RejectionRecord {
    /// The dialled address, or only the host for an incoming connection.
    pub address: String,
    pub rejection: Rejection,
    pub ago: Duration,
    /// The number of consecutive rejections.
    pub times: u64,
}

/// All rejections, by address and by reason.
#[derive(Default)]
pub(super) struct RejectionLog(Mutex<RejectionState>);

#[derive(Default)]
struct RejectionState {
    last: BTreeMap<String, (Rejection, Instant, u64)>,
    counted: BTreeMap<&'static str, u64>,
    logged: BTreeSet<(String, &'static str)>,
}

impl RejectionLog {
    pub(super) fn add(&self, address: String, rejection: &Rejection) {
        let mut state = locked(&self.0);
        *state.counted.entry(rejection.label()).or_default() += 1;
        if state.logged.len() >= REMEMBERED {
            state.logged.clear();
        }
        if state.logged.insert((address.clone(), rejection.label())) {
            let reason = rejection.label();
            // Nodes dial each other while one of them is still joining, so that rejection is routine.
            if reason == Rejection::Joining.label() {
                tracing::debug!(%address, reason, "a connection was rejected: {rejection}");
            } else if reason == Rejection::OwnAddress.label() {
                tracing::info!(%address, reason, "a connection was rejected: {rejection}");
            } else {
                tracing::warn!(%address, reason, "a connection was rejected: {rejection}");
            }
        }
        if state.last.len() >= REMEMBERED && !state.last.contains_key(&address) {
            let oldest = state.last.iter().min_by_key(|(_, (_, at, _))| *at).map(|(address, _)| address.clone());
            oldest.and_then(|oldest| state.last.remove(&oldest));
        }
        let times = state.last.get(&address).map_or(0, |(.., times)| *times) + 1;
        state.last.insert(address, (rejection.clone(), Instant::now(), times));
    }

    /// Clears the last rejection of an address after a successful connection.
    pub(super) fn forget(&self, address: &str) {
        locked(&self.0).last.remove(address);
    }

    pub(super) fn last(&self) -> Vec<RejectionRecord> {
        let state = locked(&self.0);
        let shown = |(address, (rejection, at, times)): (&String, &(Rejection, Instant, u64))| RejectionRecord {
            address: address.clone(),
            rejection: rejection.clone(),
            ago: at.elapsed(),
            times: *times,
        };
        state.last.iter().map(shown).collect()
    }

    pub(super) fn counted(&self) -> BTreeMap<&'static str, u64> {
        locked(&self.0).counted.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all() -> Vec<Rejection> {
        let node = NodeId(3);
        vec![
            Rejection::Version { theirs: Formats::only(Format(9)), ours: Formats::KNOWN },
            Rejection::Trust("bad certificate".into()),
            Rejection::OtherCluster { theirs: ClusterId([1; 16]), ours: ClusterId([2; 16]) },
            Rejection::NotJoined,
            Rejection::Joining,
            Rejection::OwnNode(node),
            Rejection::OtherNode { found: node, wanted: NodeId(4) },
            Rejection::OlderIncarnation { node, theirs: Incarnation(1), seen: Incarnation(2) },
            Rejection::DuplicateNode { node, incarnation: Incarnation(1) },
            Rejection::Busy,
            Rejection::NotANode("noise".into()),
            Rejection::OwnAddress,
        ]
    }

    #[test]
    fn every_rejection_reaches_the_peer_with_its_label_and_text() {
        assert_eq!(all().iter().map(Rejection::label).collect::<Vec<_>>(), LABELS);
        for rejection in all() {
            let told = Rejection::from_frame(&rejection.frame());
            assert_eq!(told, Rejection::ByPeer { label: rejection.label(), text: rejection.to_string() });
        }
    }

    #[test]
    fn a_peers_rejection_text_is_truncated_and_sanitised() {
        let text = format!("\u{1b}[2J{}", "x".repeat(4000));
        let Rejection::ByPeer { label, text } =
            Rejection::from_frame(&Frame { what: 200, ..Frame::new(Kind::Refused, 0, text) })
        else {
            unreachable!()
        };
        assert_eq!(label, UNKNOWN);
        assert!(text.starts_with("[2Jxx") && text.len() < 600, "{text:?}");
    }

    #[test]
    fn the_last_rejection_of_an_address_is_kept_until_it_is_cleared() {
        let rejections = RejectionLog::default();
        rejections.add("a:1".into(), &Rejection::NotJoined);
        rejections.add("a:1".into(), &Rejection::Busy);
        rejections.add("b:1".into(), &Rejection::Busy);
        let last = rejections.last();
        assert_eq!((last.len(), &last[0].rejection, last[0].times), (2, &Rejection::Busy, 2));
        rejections.forget("a:1");
        assert_eq!(rejections.last().len(), 1);
        assert_eq!(rejections.counted(), BTreeMap::from([("busy", 2), ("not_joined", 1)]));
    }

    #[test]
    fn the_number_of_remembered_addresses_is_bounded() {
        let rejections = RejectionLog::default();
        (0..REMEMBERED * 3).for_each(|n| rejections.add(format!("s{n}"), &Rejection::Busy));
        assert_eq!(rejections.last().len(), REMEMBERED);
        assert!(rejections.last().iter().any(|last| last.address == format!("s{}", REMEMBERED * 3 - 1)));
    }
}
