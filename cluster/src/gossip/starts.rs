//! Records the recent starts of this node, and delays its gossip if it is in a crash loop.
//!
//! Each incarnation of a node adds an entry to the gossip table of every other node, so a node that crashes every few
//! seconds would fill those tables. Such a node therefore waits, longer each time, before it starts to gossip. The
//! starts are stored in a file in the data directory:
//!
//! ```text
//! commons starts 1
//! 1764028800000 0
//! 1764028803000 1000
//! ```
//!
//! Each line after the first is one start: its time in milliseconds since 1970, and how long it waited. If the file is
//! lost or damaged, the only cost is a few undelayed restarts.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

/// The file's name in the data directory.
pub const FILE: &str = "starts";
const FIRST: &str = "commons starts 1";

/// The number of recent starts that are kept in the file.
const STARTS_MAX: usize = 8;
/// If the node restarts within this time after it began to gossip, the run counts as a crash.
const SHORT: Duration = Duration::from_secs(10);
/// This many consecutive short runs cause no delay, so that manual restarts are not slowed down.
const FREE: u32 = 2;
const FIRST_WAIT: Duration = Duration::from_secs(1);
/// The longest delay before gossiping. It is shorter than the time for which chitchat keeps dead nodes.
const LONGEST_WAIT: Duration = Duration::from_secs(16);

/// The record of one start of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Started {
    pub at: SystemTime,
    /// How long it waited before it began to gossip.
    pub waited: Duration,
}

/// Returns how long to wait before gossiping, given the earlier starts (oldest first) and the current time.
pub fn backoff(before: &[Started], now: SystemTime) -> Duration {
    let next = before.iter().skip(1).map(|started| started.at).chain([now]);
    let uptimes = before.iter().zip(next).map(|(started, next)| {
        // If the clock was set back, the length of the run is unknown.
        next.duration_since(started.at).ok().map(|time| time.saturating_sub(started.waited))
    });
    let uptimes: Vec<Option<Duration>> = uptimes.collect();
    let short = uptimes.iter().rev().take_while(|uptime| uptime.is_some_and(|uptime| uptime < SHORT)).count() as u32;
    match short.checked_sub(FREE + 1) {
        None => Duration::ZERO,
        Some(doublings) => LONGEST_WAIT.min(FIRST_WAIT * 2u32.pow(doublings.min(16))),
    }
}

/// Records this start in an initialised data directory, and returns how long to wait before gossiping. A write error
/// need not abort the start, and an unreadable file counts as empty.
pub fn record(dir: &Path, now: SystemTime) -> io::Result<Duration> {
    let path = dir.join(FILE);
    let mut starts = read(&path);
    let waited = backoff(&starts, now);
    starts.push(Started { at: now, waited });
    let first = starts.len().saturating_sub(STARTS_MAX);
    write(&path, &starts[first..])?;
    Ok(waited)
}

fn read(path: &Path) -> Vec<Started> {
    let text = fs::read_to_string(path).unwrap_or_default();
    let mut lines = text.lines();
    if lines.next() != Some(FIRST) {
        return Vec::new();
    }
    let started = |line: &str| {
        let (at, waited) = line.split_once(' ')?;
        let at = SystemTime::UNIX_EPOCH.checked_add(Duration::from_millis(at.parse().ok()?))?;
        Some(Started { at, waited: Duration::from_millis(waited.parse().ok()?) })
    };
    lines.filter_map(started).collect()
}

/// Replaces the file atomically. It is not synced, because losing it in a power cut does no harm.
fn write(path: &Path, starts: &[Started]) -> io::Result<()> {
    let mut text = format!("{FIRST}\n");
    for started in starts {
        let at = started.at.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        text += &format!("{} {}\n", at.as_millis(), started.waited.as_millis());
    }
    let new = path.with_extension("new");
    let mut file: File = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
    file.write_all(text.as_bytes())?;
    fs::rename(&new, path)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs(1_700_000_000 + seconds)
    }

    /// Starts a node repeatedly with the given uptime, and returns how long each start waited.
    fn waits(uptime: u64, starts: usize) -> Vec<u64> {
        let (mut before, mut now) = (Vec::new(), 0);
        for _ in 0..starts {
            let first = before.len().saturating_sub(STARTS_MAX);
            let waited = backoff(&before[first..], at(now));
            before.push(Started { at: at(now), waited });
            now += waited.as_secs() + uptime;
        }
        before.iter().map(|started| started.waited.as_secs()).collect()
    }

    #[test]
    fn a_crash_loop_waits_longer_each_time() {
        assert_eq!(waits(1, 12), [0, 0, 0, 1, 2, 4, 8, 16, 16, 16, 16, 16]);
    }

    #[test]
    fn a_node_with_long_uptimes_does_not_wait() {
        assert_eq!(waits(10, 12), [0; 12]);
    }

    #[test]
    fn one_long_uptime_resets_the_backoff() {
        let before: Vec<_> = [0, 1, 2, 3, 4].map(|s| Started { at: at(s), waited: Duration::ZERO }).into();
        assert_eq!(backoff(&before, at(5)), Duration::from_secs(4));
        assert_eq!(backoff(&before, at(15)), Duration::ZERO);
    }

    #[test]
    fn a_clock_that_was_set_back_does_not_count_as_a_crash() {
        let before: Vec<_> = [90, 91, 92, 93, 94].map(|s| Started { at: at(s), waited: Duration::ZERO }).into();
        assert_eq!(backoff(&before, at(0)), Duration::ZERO);
        assert_eq!(backoff(&[], at(0)), Duration::ZERO);
    }

    #[test]
    fn the_file_keeps_the_last_eight_starts() {
        let dir = Dir::new("kept");
        for start in 0..20 {
            record(&dir.0, at(100 * start)).unwrap();
        }
        let kept = read(&dir.0.join(FILE));
        assert_eq!(kept.first().map(|started| started.at), Some(at(1200)));
        assert_eq!(kept.len(), STARTS_MAX);
        for start in 0..4 {
            record(&dir.0, at(2000 + start)).unwrap();
        }
        assert_eq!(record(&dir.0, at(2004)).unwrap(), Duration::from_secs(2));
    }

    #[test]
    fn an_unreadable_file_counts_as_no_earlier_starts() {
        let dir = Dir::new("damaged");
        for text in
            ["", "commons starts 2\n1 1\n", "commons starts 1\nx y\n99999999999999999999999 0\n5\n", "\u{0}\u{1}"]
        {
            fs::write(dir.0.join(FILE), text).unwrap();
            assert_eq!(read(&dir.0.join(FILE)), [], "{text:?}");
            assert_eq!(record(&dir.0, at(0)).unwrap(), Duration::ZERO);
        }
        assert!(record(&dir.0.join("nowhere"), at(0)).is_err());
    }

    struct Dir(std::path::PathBuf);

    impl Dir {
        fn new(name: &str) -> Dir {
            let dir = std::env::temp_dir().join(format!("gossip-{name}-{}", std::process::id()));
            fs::create_dir_all(&dir).unwrap();
            Dir(dir)
        }
    }

    impl Drop for Dir {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }
}
