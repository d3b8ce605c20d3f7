//! Decides whether a link is *unreliable*: it can be dialled, but it loses packets or keeps failing (P40).

use super::tcp_stats::{TcpId, TcpStats};
use std::collections::VecDeque;

/// A link loses packets if it lost some in `LOSSY_SAMPLES` of the last `WINDOW` samples, and `LOSS_PERCENT` in all.
/// A single outage spans fewer samples, and congestion loses a smaller share.
const WINDOW: usize = 8;
const LOSSY_SAMPLES: usize = 4;
const LOSS_PERCENT: u64 = 5;
/// A packet that has timed out this often shows an outage.
const OUTAGE_TIMEOUTS: u8 = 2;
/// An outage or a verdict is forgotten after this many samples.
const MEMORY: u32 = 15;

/// The recent history of one link. It is sampled once a second while the peer is connected by any route.
#[derive(Default)]
pub struct Quality {
    /// The direct Raft connection, and its counters at the last sample.
    connection: Option<(TcpId, TcpStats)>,
    /// What each sample added to the counters.
    samples: VecDeque<TcpStats>,
    outage_samples_left: u32,
    verdict: String,
    verdict_samples_left: u32,
}

impl Quality {
    /// Measures a new connection from now on. A relayed one is `None`.
    pub fn connected(&mut self, connection: Option<TcpId>) {
        self.connection = connection.and_then(|id| Some((id, id.stats()?)));
        self.samples.iter_mut().for_each(|sample| sample.timeouts = 0);
    }

    pub fn sample(&mut self) {
        let added = self.connection.as_mut().and_then(|(id, last)| {
            let now = id.stats()?;
            let before = std::mem::replace(last, now);
            Some(TcpStats {
                sent: now.sent.wrapping_sub(before.sent),
                lost: now.lost.saturating_sub(before.lost),
                ..now
            })
        });
        self.record(added.unwrap_or_default());
    }

    fn record(&mut self, sample: TcpStats) {
        let is_out = |sample: &TcpStats| sample.timeouts >= OUTAGE_TIMEOUTS;
        let fails_again = is_out(&sample) && !self.samples.back().is_some_and(is_out) && self.outage_samples_left > 0;
        self.outage_samples_left = if is_out(&sample) { MEMORY } else { self.outage_samples_left.saturating_sub(1) };
        self.verdict_samples_left = self.verdict_samples_left.saturating_sub(1);
        if self.samples.len() == WINDOW {
            self.samples.pop_front();
        }
        self.samples.push_back(sample);
        let sum = |count: fn(&TcpStats) -> u32| self.samples.iter().map(count).map(u64::from).sum::<u64>();
        let percent = (100 * sum(|it| it.lost) / sum(|it| it.sent).max(1)).min(100);
        let is_steady = self.samples.iter().filter(|it| it.lost > 0).count() >= LOSSY_SAMPLES;
        self.verdict = match (fails_again, sample.lost > 0 && is_steady && percent >= LOSS_PERCENT) {
            (true, _) => "it loses packets in repeated outages".into(),
            (false, true) => format!("it loses packets, recently {percent} %"),
            (false, false) => return,
        };
        self.verdict_samples_left = MEMORY;
    }

    /// Keeps an unreliable link from being trusted again, because a probe has failed or lost a packet.
    pub fn prolong(&mut self) {
        if self.verdict_samples_left > 0 {
            self.verdict_samples_left = MEMORY;
        }
    }

    /// Returns why the link is unreliable, if it is.
    pub fn verdict(&self) -> Option<String> {
        (self.verdict_samples_left > 0).then(|| self.verdict.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_loss_and_repeated_outages_make_a_link_unreliable_for_a_while() {
        // Each letter is one second: `l` has 20 % loss, `c` is congested, `o` is an outage, and `p` has a failed probe.
        for (seconds, expected) in [
            ("llll", Some("it loses packets, recently 20 %")),
            (".l.l.l.l", Some("it loses packets, recently 10 %")),
            ("oo...o", Some("it loses packets in repeated outages")),
            ("llll.......p..........", Some("it loses packets, recently 20 %")),
            ("llll...............p", None),
            ("cccccccccc", None),
            ("..loo.....", None),
            ("o...............o", None),
        ] {
            let mut quality = Quality::default();
            for second in seconds.chars() {
                quality.record(match second {
                    'l' => TcpStats { sent: 20, lost: 4, timeouts: 0 },
                    'c' => TcpStats { sent: 9000, lost: 90, timeouts: 0 },
                    'o' => TcpStats { sent: 2, lost: 2, timeouts: 2 },
                    _ => TcpStats { sent: 20, lost: 0, timeouts: 0 },
                });
                if second == 'p' {
                    quality.prolong();
                }
            }
            assert_eq!(quality.verdict().as_deref(), expected, "{seconds}");
        }
    }
}
