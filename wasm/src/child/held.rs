//! Counts the large requests and replies that are held for a guest outside its memory, so that they can be charged to it.

use guest::http::BODY_BYTES_MAX;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The bytes of one guest's unanswered calls and unread replies. The first [`BODY_BYTES_MAX`] of each are free.
#[derive(Clone, Default)]
pub struct Held(Arc<AtomicUsize>);

/// One request or reply, which counts until this is dropped.
pub struct Share {
    held: Held,
    length: usize,
}

/// A body that counts until it is dropped.
pub struct HeldBody {
    body: Vec<u8>,
    _share: Share,
}

impl Held {
    pub fn bytes(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    pub fn add(&self, length: usize) {
        self.0.fetch_add(length.saturating_sub(BODY_BYTES_MAX), Ordering::Relaxed);
    }

    pub fn remove(&self, length: usize) {
        self.0.fetch_sub(length.saturating_sub(BODY_BYTES_MAX), Ordering::Relaxed);
    }

    pub fn share(&self, length: usize) -> Share {
        self.add(length);
        Share { held: self.clone(), length }
    }

    pub fn body(&self, body: Vec<u8>) -> HeldBody {
        HeldBody { _share: self.share(body.len()), body }
    }
}

impl Share {
    pub fn resize(&mut self, length: usize) {
        self.held.remove(self.length);
        self.held.add(length);
        self.length = length;
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.held.remove(self.length);
    }
}

impl AsRef<[u8]> for HeldBody {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}
