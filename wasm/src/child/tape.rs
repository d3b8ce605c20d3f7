//! Records and replays what a guest observes inside the worker: the time, random values, and the order of its replies
//! and timers. The node stores the recording, the *tape*, in the invocation's journal, so its encoding must not change.
//!
//! A *turn* is what the guest runs after it has started, got a reply or been woken by a timer. Its key is derived from
//! that cause, and not from its position. A replay that takes another path therefore finds no recording for its new
//! turns, and gets the real time and new random values in them.

use guest::engine::Replay;
use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use wire::Bytes;

/// The most distinct readings of one clock that a turn records, so that a busy loop leaves room for later turns.
const READINGS_MAX: usize = 4096;
/// The approximate size beyond which nothing more is recorded. It is more than a journal stores.
const BYTES_MAX: usize = 4 << 20;
const READING_BYTES: usize = 14;
const TURN_BYTES: usize = 64;
/// The least difference between a replayed time and the next real one that is reported.
const JUMP_MIN: Duration = Duration::from_secs(1);

pub type Key = u64;

#[derive(Clone, Copy)]
pub enum Clock {
    Wall,
    Elapsed,
}

#[derive(Default, Serialize, Deserialize)]
struct Turn {
    key: Key,
    /// Whether the reply that began the turn was a failure.
    has_failed: bool,
    /// For each clock, its readings in nanoseconds, each with the number of times that it was read in a row.
    readings: [VecDeque<(u64, u32)>; 2],
    /// The seed of the turn's random bytes.
    seed: Option<[u8; 32]>,
    /// The results of operations that use randomness of their own, such as signing, by the digest of their input.
    results: Vec<(Key, Bytes)>,
}

#[derive(Default)]
pub struct Tape {
    /// The recorded turns that have not begun, each with its position.
    recorded: BTreeMap<Key, (usize, Turn)>,
    pub replays_timers: bool,
    /// What remains of the recording of the running turn.
    current: Turn,
    /// The number of blocks of random bytes that the running turn has used.
    blocks: u64,
    /// What the node has not been sent yet.
    new: Vec<Turn>,
    has_news: bool,
    bytes: usize,
    occurrences: BTreeMap<Key, u32>,
    /// How far the replayed elapsed time is ahead of the real one. The guest's clock must not go back after a replay.
    lead: Duration,
    /// The last reading of the wall clock, if it was replayed.
    replayed_time: Option<Duration>,
    /// The most that the guest has seen its wall clock advance where a replay ended.
    jump: Duration,
}

impl Tape {
    pub fn new(replay: Replay) -> Tape {
        let mut tape = Tape { replays_timers: replay.replays_timers, ..Tape::default() };
        let pieces =
            replay.tape.iter().flat_map(|piece| wire::codec::decode::<Vec<Turn>>(&piece.0).unwrap_or_default());
        for (position, turn) in pieces.enumerate() {
            match tape.recorded.get_mut(&turn.key) {
                Some((_, start)) if start.has_failed == turn.has_failed => {
                    start.readings.iter_mut().zip(turn.readings).for_each(|(start, rest)| start.extend(rest));
                    start.seed = start.seed.or(turn.seed);
                    start.results.extend(turn.results);
                }
                _ => drop(tape.recorded.insert(turn.key, (position, turn))),
            }
        }
        tape.begin_turn(0, false, false);
        tape
    }

    /// Returns the key of the turn that the reply to a request will begin. Equal requests are numbered.
    pub fn key_of_request(&mut self, parts: &[&[u8]]) -> Key {
        let request = key(parts);
        let count = self.occurrences.entry(request).or_default();
        *count += 1;
        key(&[&request.to_le_bytes(), &count.to_le_bytes()])
    }

    /// Returns the key of the turn that a timer would begin now, while this many requests wait for their replies.
    pub fn key_of_timer(&self, requests: usize) -> Key {
        key(&[b"timer", &self.current.key.to_le_bytes(), &(requests as u64).to_le_bytes()])
    }

    /// Returns the position of a recorded turn, and whether a failure began it.
    pub fn find(&self, key: Key) -> Option<(usize, bool)> {
        self.recorded.get(&key).map(|(position, turn)| (*position, turn.has_failed))
    }

    /// Begins a turn. If another turn could have come first, the order is recorded.
    pub fn begin_turn(&mut self, key: Key, has_failed: bool, had_choice: bool) {
        let recorded = self.recorded.remove(&key).map(|(_, turn)| turn).filter(|turn| turn.has_failed == has_failed);
        let is_new = recorded.is_none();
        (self.current, self.blocks) = (recorded.unwrap_or(Turn { key, has_failed, ..Turn::default() }), 0);
        if is_new && had_choice {
            self.record(|_| 0);
        }
    }

    /// Returns the recorded reading of a clock, or else records and returns `real`.
    pub fn read(&mut self, clock: Clock, real: Duration) -> Duration {
        let (readings, is_elapsed) = (&mut self.current.readings[clock as usize], matches!(clock, Clock::Elapsed));
        if let Some((nanos, count)) = readings.pop_front() {
            if count > 1 {
                readings.push_front((nanos, count - 1));
            }
            if is_elapsed {
                self.lead = self.lead.max(Duration::from_nanos(nanos).saturating_sub(real));
            } else {
                self.replayed_time = Some(Duration::from_nanos(nanos));
            }
            return Duration::from_nanos(nanos);
        }
        if let Some(replayed) = self.replayed_time.take_if(|_| !is_elapsed) {
            self.jump = self.jump.max(real.saturating_sub(replayed));
        }
        let time = if is_elapsed { real + self.lead } else { real };
        self.record(|turn| {
            let (readings, nanos) = (&mut turn.readings[clock as usize], time.as_nanos() as u64);
            let before = readings.len();
            match readings.back_mut() {
                Some((last, count)) if *last == nanos => *count += 1,
                _ if before < READINGS_MAX => readings.push_back((nanos, 1)),
                _ => {}
            }
            (readings.len() - before) * READING_BYTES
        });
        time
    }

    /// Returns a warning if the guest has read its wall clock both during a replay and after it.
    pub fn warning(&self) -> Option<String> {
        let advice = "A loop with a time budget may have ended early. Measure such a budget with performance.now()";
        let seconds = self.jump.as_secs();
        (self.jump >= JUMP_MIN)
            .then(|| format!("Date.now() jumped by {seconds} s where the replay of an earlier attempt ended. {advice}"))
    }

    /// Fills `bytes` from the turn's seed, which `draw` supplies unless it is recorded. The generator is SHA-256 in
    /// counter mode, so that every release derives the same bytes.
    pub fn fill(&mut self, bytes: &mut [u8], draw: impl FnOnce(&mut [u8])) {
        let mut seed = self.current.seed.unwrap_or_default();
        if self.current.seed.is_none() {
            draw(&mut seed);
            self.current.seed = Some(seed);
            self.record(|turn| turn.seed.insert(seed).len());
        }
        for block in bytes.chunks_mut(32) {
            block.copy_from_slice(&digest(&[&seed, &self.blocks.to_le_bytes()])[..block.len()]);
            self.blocks += 1;
        }
    }

    /// Returns the recorded result of a randomised operation on `input`, or else records and returns `real`.
    pub fn result(&mut self, input: &[&[u8]], real: Vec<u8>) -> Vec<u8> {
        let input = key(input);
        if let Some(at) = self.current.results.iter().position(|(recorded, _)| *recorded == input) {
            return self.current.results.remove(at).1.0;
        }
        self.record(|turn| {
            turn.results.push((input, Bytes(real.clone())));
            READING_BYTES + real.len()
        });
        real
    }

    /// Returns what has been recorded since the last call, if the guest has observed anything.
    pub fn take(&mut self) -> Option<Bytes> {
        let new = std::mem::take(&mut self.has_news).then(|| std::mem::take(&mut self.new))?;
        Some(Bytes(wire::codec::encode(&new).expect("a tape can always be encoded")))
    }

    /// Adds to the recording of the running turn. `add` returns the approximate size of what it has added.
    fn record(&mut self, add: impl FnOnce(&mut Turn) -> usize) {
        self.has_news = true;
        if self.bytes > BYTES_MAX {
            return;
        }
        let Turn { key, has_failed, .. } = self.current;
        if self.new.last().is_none_or(|last| last.key != key) {
            self.new.push(Turn { key, has_failed, ..Turn::default() });
            self.bytes += TURN_BYTES;
        }
        self.bytes += self.new.last_mut().map_or(0, add);
    }
}

fn digest(parts: &[&[u8]]) -> [u8; 32] {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(&(part.len() as u32).to_le_bytes());
        context.update(part);
    }
    context.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")
}

fn key(parts: &[&[u8]]) -> Key {
    Key::from_le_bytes(*digest(parts).first_chunk().expect("SHA-256 has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a turn that reads both clocks and a random byte, at the real time `now`, which is also its source of seeds.
    fn turn(tape: &mut Tape, request: &str, has_failed: bool, now: u8) -> (u64, u64, [u8; 8]) {
        let (key, real, mut random) =
            (tape.key_of_request(&[request.as_bytes()]), Duration::from_secs(now.into()), [0; 8]);
        tape.begin_turn(key, has_failed, false);
        tape.fill(&mut random, |seed| seed.fill(now));
        (tape.read(Clock::Wall, real).as_secs(), tape.read(Clock::Elapsed, real).as_secs(), random)
    }

    #[test]
    fn reading_the_clock_on_both_sides_of_a_jump_gives_a_warning() {
        let mut first = Tape::new(Replay::default());
        turn(&mut first, "a", false, 1);
        turn(&mut first, "b", false, 5);
        let mut retry = Tape::new(Replay::default().tape(first.take().into_iter().collect()));
        turn(&mut retry, "a", false, 10);
        assert_eq!((first.warning(), retry.warning()), (None, None));
        turn(&mut retry, "c", false, 10);
        assert!(retry.warning().unwrap().starts_with("Date.now() jumped by 9 s"));
    }

    #[test]
    fn only_a_turn_with_the_same_cause_is_replayed() {
        let mut first = Tape::new(Replay::default());
        assert!(first.take().is_none());
        let seen = [turn(&mut first, "a", false, 7), turn(&mut first, "b", true, 8), turn(&mut first, "c", false, 9)];
        let mut retry = Tape::new(Replay::default().tape(first.take().into_iter().collect()));
        assert_eq!(turn(&mut retry, "a", false, 1), seen[0]);
        assert!(retry.take().is_none());
        for request in ["a", "b"] {
            let (wall, elapsed, random) = turn(&mut retry, request, false, 2);
            assert!((wall, elapsed) == (2, 8) && seen.iter().all(|seen| seen.2 != random));
        }
        assert_eq!(turn(&mut retry, "c", false, 3), seen[2]);
    }
}
