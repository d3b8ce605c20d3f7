//! Counts the large replies that the worker holds for a guest, so that they can be charged to its memory.

use guest::http::BODY_BYTES_MAX;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The bytes that one guest has not yet read. The first [`BODY_BYTES_MAX`] of each reply are free.
#[derive(Clone, Default)]
pub struct Unread(Arc<AtomicUsize>);

/// A body that counts as unread until it is dropped.
pub struct UnreadBody(Unread, Vec<u8>);

impl Unread {
    pub fn bytes(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    pub fn add(&self, body: &[u8]) {
        self.0.fetch_add(body.len().saturating_sub(BODY_BYTES_MAX), Ordering::Relaxed);
    }

    pub fn remove(&self, body: &[u8]) {
        self.0.fetch_sub(body.len().saturating_sub(BODY_BYTES_MAX), Ordering::Relaxed);
    }

    pub fn hold(&self, body: Vec<u8>) -> UnreadBody {
        self.add(&body);
        UnreadBody(self.clone(), body)
    }
}

impl AsRef<[u8]> for UnreadBody {
    fn as_ref(&self) -> &[u8] {
        &self.1
    }
}

impl Drop for UnreadBody {
    fn drop(&mut self) {
        self.0.remove(&self.1);
    }
}
