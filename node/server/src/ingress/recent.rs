//! The recent replies to the queries of [screens](sdk::screen).

use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

const REPLIES_MAX: usize = 4096;
const REPLY_BYTES_MAX: usize = 1024;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Question {
    pub account: Arc<str>,
    pub service: &'static str,
    pub endpoint: &'static str,
    pub body: Bytes,
}

/// Each reply has the time at which its query began, because the rows may have changed at any moment after that.
#[derive(Default)]
pub(super) struct RecentReplies(Mutex<BTreeMap<Question, (Instant, Bytes)>>);

impl RecentReplies {
    pub fn get(&self, question: &Question, max_age: Duration) -> Option<Bytes> {
        let replies = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        replies.get(question).filter(|(asked, _)| asked.elapsed() < max_age).map(|(_, reply)| reply.clone())
    }

    pub fn insert(&self, question: Question, asked: Instant, reply: &[u8]) {
        let mut replies = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if replies.len() >= REPLIES_MAX {
            replies.clear();
        }
        if reply.len() <= REPLY_BYTES_MAX {
            replies.insert(question, (asked, Bytes::copy_from_slice(reply)));
        }
    }
}
