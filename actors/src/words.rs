//! What comes back to a shard's actor. Callers are answered without it, so it is woken only if it has something to go on with;
//! else it finds the words at its next call or tick.

use crate::host::Word;
use std::sync::{Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub(crate) struct Words(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    words: Vec<Word>,
    awaited: bool,
}

impl Words {
    /// Whether the actor is to be woken.
    pub(crate) fn put(&self, word: Word) -> bool {
        let mut inner = self.lock();
        inner.words.push(word);
        std::mem::take(&mut inner.awaited)
    }

    pub(crate) fn take(&self) -> Vec<Word> {
        std::mem::take(&mut *self.lock()).words
    }

    /// Has the next word wake the actor; `false`: there is one already.
    pub(crate) fn await_next(&self) -> bool {
        let mut inner = self.lock();
        inner.awaited = inner.words.is_empty();
        inner.awaited
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
