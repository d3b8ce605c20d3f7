//! Estimates how far this node's clock is from those of its peers, and decides whether this node's is the wrong one
//! (P13). The module is pure: [`crate::member`] queries the peers and reads the clocks.
//!
//! A response says when the peer received the request, which is some time between our sending the request and receiving
//! the response. So an offset is known to within half the round trip, and only the part beyond that counts as skew. A
//! slow link or a paused process therefore never makes a clock look wrong.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use wire::ids::NodeId;

/// A node whose clock is further than this from the cluster's median does not serve the groups that it leads.
pub const OFF_MS: i64 = 500;
/// A clock that was flagged as wrong counts as correct again once its offset is within this limit.
const BACK_MS: i64 = 250;
/// A starting node does not serve requests if its clock differs by this much from the clocks of half the nodes. The
/// value is half the time for which a client session is remembered.
const FAR_MS: i64 = 300_000;
/// The number of samples kept for each peer. The one with the shortest round trip is used.
const SAMPLES_MAX: usize = 8;
/// Older samples are ignored, because clocks drift and are adjusted.
const SAMPLE_MAX_AGE: Duration = Duration::from_secs(8);

/// The readings of one request and its response. `asked` is our wall time, and `received` and `answered` are the
/// peer's, all in nanoseconds. `away` is the round trip, measured with the monotonic clock.
#[derive(Clone, Copy, Debug)]
pub struct Exchange {
    pub asked: i64,
    pub received: i64,
    pub answered: i64,
    pub away: Duration,
}

/// A forward jump of the wall clocks that the cluster's time has not followed, as both times at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RefusedJump {
    pub time_ns: i64,
    pub wall_ns: i64,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    at: Duration,
    /// The peer's clock minus ours.
    offset: i64,
    /// The uncertainty of `offset`, in either direction.
    within: i64,
}

/// How a node's clock compares with those of its peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SkewStatus {
    /// The node has just started and has not read another clock yet.
    Unknown,
    Fine,
    /// The clock is this many milliseconds ahead of the median, or behind it if the value is negative.
    Off(i64),
    /// The clocks of half of the nodes differ from the others by this many milliseconds, and it is unknown which half
    /// is right.
    Unclear(i64),
}

#[derive(Debug, Default)]
pub struct Skew {
    peers: BTreeMap<NodeId, VecDeque<Sample>>,
    off: bool,
    /// Whether [`Skew::status`] has accepted the clock at least once since the node started.
    agreed: bool,
}

impl Skew {
    /// Records a peer's response. `now` is monotonic time.
    pub fn heard(&mut self, peer: NodeId, exchange: Exchange, now: Duration) {
        let Exchange { asked, received, answered, away } = exchange;
        let processing = answered.saturating_sub(received).max(0);
        let round_trip = i64::try_from(away.as_nanos()).unwrap_or(i64::MAX).saturating_sub(processing).max(0);
        // Compare our clock in the middle of the round trip with theirs in the middle of their processing.
        let ours = asked.saturating_add(i64::try_from(away.as_nanos()).unwrap_or(i64::MAX) / 2);
        let offset = (received / 2 + answered / 2).saturating_sub(ours);
        let samples = self.peers.entry(peer).or_default();
        let within = round_trip / 2;
        // A sample that the new one contradicts was taken before the peer's clock jumped.
        samples.retain(|old| old.offset.abs_diff(offset) <= (old.within + within + OFF_MS * 1_000_000).unsigned_abs());
        samples.push_back(Sample { at: now, offset, within });
        if samples.len() > SAMPLES_MAX {
            samples.pop_front();
        }
    }

    /// Discards all samples, because our own clock has jumped.
    pub fn jumped(&mut self) {
        self.peers.clear();
    }

    /// How far a peer's clock is ahead of ours, as far as that is known, in milliseconds.
    pub fn offset_ms(&self, peer: NodeId, now: Duration) -> Option<i64> {
        self.best(peer, now).map(|sample| sample.offset / 1_000_000)
    }

    /// Whether any peer's clock agrees with ours.
    pub fn has_match(&self, now: Duration) -> bool {
        self.peers.keys().filter_map(|peer| self.offset_ms(*peer, now)).any(|ms| ms.abs() <= BACK_MS)
    }

    /// Whether our clock was rejected by a majority, and not by half of the nodes, whose own clocks may be wrong.
    pub(crate) fn is_outvoted(&self) -> bool {
        self.off
    }

    /// Compares our clock with those of `others`.
    ///
    /// A node that has just started may not serve requests until a peer's clock agrees with its own. A running node
    /// steps to a new time only if a majority agrees. But a node that starts a day ahead would expire request
    /// ids and fire timers at once, and a node that starts a day behind would write expiry times that have already
    /// passed for the others. If `alone` is set, the node is a group's only voter, and then waits for no peer but still
    /// uses the samples that it has.
    pub fn status(&mut self, others: &[NodeId], alone: bool, now: Duration) -> SkewStatus {
        let heard = others.iter().filter(|peer| self.best(**peer, now).is_some()).count();
        let is_new = !self.agreed;
        let waits = is_new && !alone && heard < others.len();
        match self.compare_with_median(others, now) {
            SkewStatus::Off(ms) => SkewStatus::Off(ms),
            _ if waits && heard == 0 => SkewStatus::Unknown,
            // If the two halves of the cluster differ slightly, the half with the earlier clock keeps serving.
            SkewStatus::Unclear(ms) if (waits && ms > 0) || (is_new && ms.abs() > FAR_MS) => SkewStatus::Off(ms),
            standing => {
                self.agreed = true;
                standing
            }
        }
    }

    /// Compares our clock with the median. If the nodes are split evenly, neither half stops, because two stopped nodes
    /// are worse than one wrong clock.
    fn compare_with_median(&mut self, others: &[NodeId], now: Duration) -> SkewStatus {
        self.peers.retain(|peer, _| others.contains(peer));
        if others.is_empty() {
            self.off = false;
            return SkewStatus::Fine;
        }
        // Use only the part of each offset that the round trip cannot explain.
        let certain =
            |sample: Sample| sample.offset.signum() * (sample.offset.abs() - sample.within).max(0) / 1_000_000;
        let mut apart: Vec<i64> = others.iter().filter_map(|peer| self.best(*peer, now)).map(certain).collect();
        if apart.is_empty() {
            // There are no samples, so the previous verdict stands.
            return if self.off { SkewStatus::Off(0) } else { SkewStatus::Fine };
        }
        apart.push(0);
        apart.sort_unstable();
        let (low, high) = (apart[(apart.len() - 1) / 2], apart[apart.len() / 2]);
        let (near, far) = if low.abs() <= high.abs() { (low, high) } else { (high, low) };
        // A clock that was off has to meet a stricter limit to count as correct again.
        self.off = if self.off { far.abs() > BACK_MS } else { near.abs() > OFF_MS };
        if self.off {
            return SkewStatus::Off(-far);
        }
        match far.abs() > OFF_MS {
            true => SkewStatus::Unclear(-far),
            false => SkewStatus::Fine,
        }
    }

    fn best(&self, peer: NodeId, now: Duration) -> Option<Sample> {
        let fresh = self.peers.get(&peer)?.iter().filter(|sample| now.saturating_sub(sample.at) <= SAMPLE_MAX_AGE);
        fresh.min_by_key(|sample| sample.within).copied()
    }
}

impl SkewStatus {
    /// Whether the node's clock is accurate enough for it to serve requests from its own replicas.
    pub fn serves(self) -> bool {
        matches!(self, SkewStatus::Fine | SkewStatus::Unclear(_))
    }

    /// Returns a description for the operator, or `None` if there is no problem.
    pub fn describe(self) -> Option<String> {
        let describe =
            |ms: i64| format!("{:.1} s {}", ms.abs() as f64 / 1000.0, if ms < 0 { "behind" } else { "ahead of" });
        match self {
            SkewStatus::Unknown | SkewStatus::Fine => None,
            SkewStatus::Off(0) => {
                Some("this node's clock was far from its peers' median, and no peer is reachable to recheck it".into())
            }
            SkewStatus::Off(ms) => {
                Some(format!("this node's clock is {} its peers' median: set it (chrony, ntpd)", describe(ms)))
            }
            SkewStatus::Unclear(ms) => Some(format!(
                "this node's clock is {} that of half of the nodes, and it is unknown which clocks are wrong: set them (chrony, ntpd)",
                describe(ms)
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: i64 = 1_000_000;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// Returns an exchange with a peer whose clock is `ahead` ms ahead of ours. The request takes `processing` ms to
    /// arrive, and the response takes `back` ms.
    fn exchange(ahead: i64, processing: i64, back: i64) -> Exchange {
        let at = (1_000_000 + processing + ahead) * MS;
        Exchange {
            asked: 1_000_000 * MS,
            received: at,
            answered: at + MS,
            away: Duration::from_millis((processing + back + 1) as u64),
        }
    }

    /// Returns this node's status when its peers' clocks are ahead of it by these amounts, in milliseconds.
    fn standing(peers: &[i64]) -> SkewStatus {
        let (mut skew, mut others) = (Skew::default(), vec![]);
        for (n, ahead) in peers.iter().enumerate() {
            others.push(NodeId(n as u64));
            skew.heard(NodeId(n as u64), exchange(*ahead, 2, 2), s(1));
        }
        skew.compare_with_median(&others, s(1))
    }

    #[test]
    fn only_the_node_whose_clock_is_far_from_the_median_is_off() {
        assert_eq!(standing(&[]), SkewStatus::Fine);
        assert_eq!(standing(&[1, -1]), SkewStatus::Fine);
        assert_eq!(standing(&[490, 490]), SkewStatus::Fine);
        assert!(matches!(standing(&[-10_000, -10_000]), SkewStatus::Off(9_990..=10_000)));
        assert!(matches!(standing(&[10_000, 10_003]), SkewStatus::Off(-10_003..=-9_990)));
        assert_eq!(standing(&[0, 10_000]), SkewStatus::Fine, "a peer's clock is off, not ours");
        assert_eq!(standing(&[0, 0, 9_000, -9_000]), SkewStatus::Fine);
        assert!(matches!(standing(&[700, 800, 0, 900]), SkewStatus::Off(_)), "the median of the five clocks is 700");
    }

    #[test]
    fn an_even_split_of_clocks_is_reported_as_unclear_and_stops_no_node() {
        for peers in [&[10_000][..], &[-10_000], &[10_000, 10_000, 0]] {
            assert!(matches!(standing(peers), SkewStatus::Unclear(_)), "{peers:?}: {:?}", standing(peers));
        }
        assert!(standing(&[10_000]).describe().unwrap().contains("unknown which clocks are wrong"));
    }

    #[test]
    fn a_slow_or_asymmetric_link_does_not_make_a_clock_look_wrong() {
        let (mut skew, others) = (Skew::default(), [NodeId(1), NodeId(2)]);
        for peer in others {
            skew.heard(peer, exchange(0, 3_000, 0), s(1));
        }
        assert_eq!(skew.compare_with_median(&others, s(1)), SkewStatus::Fine);
        // The sample with the shortest round trip is used, even if a slower one is newer.
        for peer in others {
            skew.heard(peer, exchange(-2_000, 1, 1), s(2));
            skew.heard(peer, exchange(-2_000, 0, 3_000), s(3));
        }
        assert!(matches!(skew.compare_with_median(&others, s(3)), SkewStatus::Off(1_900..=2_000)));
    }

    #[test]
    fn a_precise_sample_from_before_a_peers_jump_is_discarded() {
        let mut skew = Skew::default();
        skew.heard(NodeId(1), exchange(-60_000, 1, 1), s(1));
        skew.heard(NodeId(1), exchange(0, 20, 20), s(2));
        assert_eq!(skew.offset_ms(NodeId(1), s(2)), Some(0));
    }

    #[test]
    fn a_clock_that_was_off_recovers_only_within_the_stricter_limit() {
        let (mut skew, others) = (Skew::default(), [NodeId(1), NodeId(2)]);
        let hear = |skew: &mut Skew, ahead: &[i64], at| {
            skew.jumped();
            for (peer, ahead) in others.iter().zip(ahead) {
                skew.heard(*peer, exchange(*ahead, 1, 1), s(at));
            }
            skew.compare_with_median(&others, s(at))
        };
        assert!(matches!(hear(&mut skew, &[-600, -600], 1), SkewStatus::Off(_)));
        assert!(matches!(hear(&mut skew, &[-400, -400], 2), SkewStatus::Off(_)), "400 ms is above the stricter limit");
        assert!(matches!(hear(&mut skew, &[-400], 3), SkewStatus::Off(_)), "still off with only one peer");
        assert!(matches!(hear(&mut skew, &[], 4), SkewStatus::Off(0)), "still off with no peer");
        assert_eq!(hear(&mut skew, &[-100, -100], 5), SkewStatus::Fine);
        assert_eq!(hear(&mut skew, &[-400, -400], 6), SkewStatus::Fine, "the normal limit applies again");
    }

    #[test]
    fn old_samples_are_ignored_and_gradual_drift_is_detected() {
        let (mut skew, others) = (Skew::default(), [NodeId(1), NodeId(2)]);
        let mut first = None;
        for second in 0..100 {
            for peer in others {
                // Every third sample is lost.
                if second % 3 != 0 {
                    skew.heard(peer, exchange(-(second as i64) * 10, 1, 1), s(second));
                }
            }
            if matches!(skew.compare_with_median(&others, s(second)), SkewStatus::Off(_)) {
                first.get_or_insert(second);
            }
        }
        assert!(first.is_some_and(|second| (50..=60).contains(&second)), "{first:?}");
        assert_eq!(skew.offset_ms(NodeId(1), s(200)), None);
    }

    #[test]
    fn p13_a_starting_node_serves_only_if_it_is_alone_or_not_ahead_of_its_peers() {
        let (others, now) = ([NodeId(2), NodeId(3)], Duration::ZERO);
        assert_eq!(Skew::default().status(&others, false, now), SkewStatus::Unknown);
        assert_eq!(Skew::default().status(&others, true, now), SkewStatus::Fine);
        assert_eq!(Skew::default().status(&[], false, now), SkewStatus::Fine);
        for (ahead_ms, standing) in
            [(0, SkewStatus::Fine), (9000, SkewStatus::Off(9000)), (-9000, SkewStatus::Unclear(-9000))]
        {
            let mut skew = Skew::default();
            skew.heard(others[0], Exchange { asked: ahead_ms * 1_000_000, received: 0, answered: 0, away: now }, now);
            assert_eq!(skew.status(&others, false, now), standing);
            assert_eq!(
                skew.status(&others, false, 2 * SAMPLE_MAX_AGE).serves(),
                standing.serves(),
                "whether the node serves must not change when its samples expire"
            );
        }
    }

    /// Found by seed 1885574682116214 of the `storm` simulation. A node whose clock was a day behind at startup stored
    /// replies with expiry times that had already passed for its peers, so completed requests were not recognised.
    #[test]
    fn p13_a_large_offset_from_the_only_peer_blocks_a_starting_node_but_not_a_running_one() {
        let (peer, now) = (NodeId(2), Duration::ZERO);
        for (ahead_ms, alone) in [(86_400_000, false), (-86_400_000, false), (86_400_000, true), (-86_400_000, true)] {
            let (mut starting, mut running) = (Skew::default(), Skew::default());
            assert_eq!(running.status(&[], true, now), SkewStatus::Fine);
            for skew in [&mut starting, &mut running] {
                skew.heard(peer, Exchange { asked: ahead_ms * MS, received: 0, answered: 0, away: now }, now);
            }
            for others in [&[peer][..], &[peer, NodeId(3)]] {
                assert_eq!(starting.status(others, alone, now), SkewStatus::Off(ahead_ms));
                assert_eq!(running.status(others, alone, now), SkewStatus::Unclear(ahead_ms));
            }
        }
    }
}
