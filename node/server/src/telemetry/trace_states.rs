//! The `tracestate` headers of recent requests, which their fetches pass on (W3C Trace Context, section 3.3).
//!
//! A trace context has a fixed size and is stored with every message, so the header stays on the node that received it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, PoisonError};

const TRACES_MAX: usize = 4096;
const MEMBERS_MAX: usize = 32;
/// The size that the standard asks every system to pass on.
const BYTES_MAX: usize = 512;

/// A trace id and an account. Anybody can send any trace id, so accounts do not share their entries.
type Key = ([u8; 16], String);

#[derive(Default)]
pub struct TraceStates(Mutex<Recent>);

#[derive(Default)]
struct Recent {
    states: BTreeMap<Key, String>,
    oldest_first: VecDeque<Key>,
}

impl TraceStates {
    /// Keeps as many of the headers' members as fit, starting with the first, which is the most recent.
    pub fn keep<'a>(&self, account: &str, trace: [u8; 16], headers: impl Iterator<Item = &'a str>) {
        let members = headers.flat_map(|header| header.split(',')).map(str::trim);
        let mut state = String::new();
        for member in members.filter(|member| member.contains('=') && !member.contains('\t')).take(MEMBERS_MAX) {
            let separator = if state.is_empty() { "" } else { "," };
            if state.len() + separator.len() + member.len() <= BYTES_MAX {
                state.extend([separator, member]);
            }
        }
        if state.is_empty() {
            return;
        }
        let key = (trace, account.to_string());
        let mut recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if recent.states.insert(key.clone(), state).is_none() {
            recent.oldest_first.push_back(key);
        }
        if recent.states.len() > TRACES_MAX
            && let Some(oldest) = recent.oldest_first.pop_front()
        {
            recent.states.remove(&oldest);
        }
    }

    pub fn get(&self, account: &str, trace: [u8; 16]) -> Option<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).states.get(&(trace, account.to_string())).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_are_bounded_and_belong_to_one_account() {
        let states = TraceStates::default();
        let long = format!("c={}", "x".repeat(BYTES_MAX));
        states.keep("ann", [1; 16], ["a=1, ,junk", &long, "b=2"].into_iter());
        assert_eq!(states.get("ann", [1; 16]).as_deref(), Some("a=1,b=2"));
        assert_eq!(states.get("bo", [1; 16]), None);
        for id in 0..TRACES_MAX as u128 {
            states.keep("ann", id.to_be_bytes(), ["a=1"].into_iter());
        }
        assert_eq!(states.get("ann", [1; 16]), None);
    }
}
