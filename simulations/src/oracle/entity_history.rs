//! Checks that each entity of the probe service is linearizable. Its items form one history, all replies agree with it
//! in real-time order, and no call appears in it twice.

use crate::probe::{Seen, chain};
use std::collections::{BTreeMap, BTreeSet};

/// The replies that clients received about one entity.
#[derive(Default)]
pub struct EntityHistory {
    /// The hash that clients have seen at each length.
    hashes: BTreeMap<u64, u64>,
    /// The longest history that a client has read in full.
    longest: Vec<u64>,
    tokens: BTreeSet<u64>,
    floor: u64,
}

impl EntityHistory {
    /// Returns the lowest number of items that a call that begins now may see.
    pub fn floor(&self) -> u64 {
        self.floor
    }

    /// Returns the call that was seen as item number `len`, counted from 1.
    pub fn item(&self, len: u64) -> Option<u64> {
        self.longest.get(len.checked_sub(1)? as usize).copied()
    }

    /// Returns whether any client has seen the item that this call added.
    pub fn has(&self, token: u64) -> bool {
        self.tokens.contains(&token)
    }

    /// Checks the length and hash in the reply to a call that began when the known length was `floor`.
    pub fn told(&mut self, len: u64, hash: u64, floor: u64) -> Result<(), String> {
        if len < floor {
            return Err(format!("sees {len} items, but {floor} had already been seen"));
        }
        match self.hashes.insert(len, hash) {
            Some(other) if other != hash => Err(format!("two replies have different hashes for the first {len} items")),
            _ => {
                self.floor = self.floor.max(len);
                Ok(())
            }
        }
    }

    /// Checks the reply to a call that read all items and began when the known length was `floor`.
    pub fn whole(&mut self, floor: u64, seen: &Seen) -> Result<(), String> {
        if seen.items.len() as u64 != seen.len {
            return Err(format!("the head row counts {} items, but there are {}", seen.len, seen.items.len()));
        }
        let mut hash = 0;
        for (item, len) in seen.items.iter().zip(1..) {
            hash = chain(hash, *item);
            if self.hashes.get(&len).is_some_and(|told| *told != hash) {
                return Err(format!("item {len} (call {item}) contradicts the hash in an earlier reply"));
            }
        }
        if hash != seen.hash {
            return Err("the hash in the head row does not match the items".into());
        }
        self.told(seen.len, seen.hash, floor)?;
        let known = self.longest.len().min(seen.items.len());
        if self.longest[..known] != seen.items[..known] {
            return Err(format!("the items {:?} contradict the earlier read {:?}", seen.items, self.longest));
        }
        for item in &seen.items[known..] {
            if !self.tokens.insert(*item) {
                return Err(format!("call {item} ran twice"));
            }
            self.longest.push(*item);
        }
        Ok(())
    }
}
