//! Records the last value that a writer wrote to each of its keys, so that the store's content can be verified.

use super::Writer;
use rand::distr::{Alphanumeric, SampleString};
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::LazyLock;

/// The text from which values are sliced. A single repeated letter would be almost free to write for a store that
/// compresses its data.
static NOISE: LazyLock<String> = LazyLock::new(|| Alphanumeric.sample_string(&mut SmallRng::seed_from_u64(0), 1 << 20));

/// The writes of one writer. Each key has a single writer, so its final value is known. Together, the writers choose
/// evenly from all keys.
pub struct ExpectedValues {
    writer: u64,
    writers: u64,
    tag: u64,
    keys: u64,
    bytes: usize,
    /// The sequence number of the last write to each key.
    last: BTreeMap<u64, u64>,
    written: u64,
    key: String,
    value: String,
}

impl ExpectedValues {
    pub fn new(writer: usize, writers: usize, tag: u64, keys: u64, bytes: usize) -> ExpectedValues {
        let (writer, writers) = (writer as u64, writers as u64);
        ExpectedValues {
            writer,
            writers,
            tag,
            keys,
            bytes,
            last: BTreeMap::new(),
            written: 0,
            key: String::new(),
            value: String::new(),
        }
    }

    pub fn seed(&self) -> u64 {
        self.tag << 16 | self.writer
    }

    pub fn writers(&self) -> usize {
        self.writers as usize
    }

    /// Returns the next key and value to write. The random number `chance` selects the key. The write is recorded at
    /// once, because the round fails unless the store acknowledges it.
    pub fn next(&mut self, chance: u64) -> (&str, &str) {
        let key = self.choose(chance);
        self.written += 1;
        self.last.insert(key, self.written);
        put_key(&mut self.key, key);
        put_value(&mut self.value, self.bytes, self.tag, key, self.written);
        (&self.key, &self.value)
    }

    /// Writes each of this writer's keys once.
    pub async fn fill(&mut self, writer: &mut impl Writer) -> anyhow::Result<()> {
        for n in 0..self.keys / self.writers {
            let (key, value) = self.held(n);
            writer.set(key, value).await?;
        }
        Ok(())
    }

    /// Returns a key that is selected by `chance`, and the value that it should hold after [`ExpectedValues::fill`].
    pub fn held(&mut self, chance: u64) -> (&str, &str) {
        let key = self.choose(chance);
        put_key(&mut self.key, key);
        put_value(&mut self.value, self.bytes, self.tag, key, self.last.get(&key).copied().unwrap_or_default());
        (&self.key, &self.value)
    }

    fn choose(&self, chance: u64) -> u64 {
        chance % (self.keys / self.writers) * self.writers + self.writer
    }

    /// Returns up to `most` of the keys that were written, each with its expected value.
    pub fn sample(&self, most: usize, random: &mut SmallRng) -> Vec<(String, String)> {
        let from = random.random_range(0..self.keys);
        // Start at a random key and wrap around.
        let turned = self.last.range(from..).chain(self.last.range(..from));
        let expected = turned.take(most).map(|(&key, &written)| {
            let (mut name, mut value) = (String::new(), String::new());
            put_key(&mut name, key);
            put_value(&mut value, self.bytes, self.tag, key, written);
            (name, value)
        });
        expected.collect()
    }
}

/// Writes each of these keys once.
pub async fn fill(writers: Vec<impl Writer>, keys: std::ops::Range<u64>, bytes: usize) -> anyhow::Result<()> {
    let all = writers.len();
    let filling = writers.into_iter().enumerate().map(async |(n, mut writer)| {
        let (mut name, mut value) = (String::new(), String::new());
        for key in keys.clone().skip(n).step_by(all) {
            put_key(&mut name, key);
            put_value(&mut value, bytes, 0, key, 0);
            writer.set(&name, &value).await?;
        }
        anyhow::Ok(())
    });
    futures::future::try_join_all(filling).await.map(drop)
}

fn put_key(out: &mut String, key: u64) {
    out.clear();
    let _ = write!(out, "key:{key:012}");
}

fn put_value(out: &mut String, bytes: usize, tag: u64, key: u64, written: u64) {
    out.clear();
    let _ = write!(out, "{tag}/{key}/{written}/");
    let from = SmallRng::seed_from_u64((written << 32) ^ key).random_range(0..NOISE.len() - bytes);
    out.push_str(&NOISE[from..from + bytes - out.len()]);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::{KEYS, VALUE_BYTES};
    use std::collections::BTreeSet;

    #[test]
    fn each_key_has_one_writer_and_its_last_value_is_expected() {
        let mut seen = BTreeSet::new();
        for writer in 0..16 {
            let mut expected = ExpectedValues::new(writer, 16, 9, KEYS, VALUE_BYTES);
            let mut keys = BTreeSet::new();
            for chance in [0, 1, 2, 1] {
                let (key, value) = expected.next(chance);
                assert_eq!((key.len(), value.len()), (16, VALUE_BYTES));
                keys.insert(key.to_string());
            }
            assert!(keys.iter().all(|key| seen.insert(key.clone())), "another writer has one of {keys:?}");
            let sample = expected.sample(10, &mut SmallRng::seed_from_u64(1));
            assert_eq!(sample.iter().map(|(key, _)| key.clone()).collect::<BTreeSet<_>>(), keys);
            let again = format!("9/{}/4/", 16 + writer);
            assert_eq!(sample.iter().filter(|(_, value)| value.starts_with(&again)).count(), 1);
        }
    }
}
