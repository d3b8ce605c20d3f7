//! Moves many files to or from a store at once, so that the time depends on the bandwidth and not on the latency.

use crate::Error;
use crate::store::Store;
use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;
use std::task::Poll;
use std::time::Duration;
use tokio::time::Instant;

/// The most files of a directory that are in use at once. Each occupies a thread.
const LOCAL_FILES_MAX: usize = 16;
/// A transfer that takes longer than this shows that the link is saturated.
const SLOW: Duration = Duration::from_secs(2);

/// Limits the files that are in flight, by count and by size.
///
/// The allowed count rises with each fast transfer and falls with each slow one. With a fixed count, the requests that
/// share a slow link would all exceed their time limit.
pub(crate) struct Window {
    /// This many files are admitted whatever their size.
    files_min: usize,
    files_max: usize,
    bytes_max: u64,
    allowed: usize,
    files: usize,
    bytes: u64,
}

impl Window {
    /// Uploads get the smaller window, because a serving node makes them.
    pub(crate) fn for_uploads(store: &dyn Store) -> Window {
        Window::new(store, 4, 64, 8 << 20)
    }

    fn for_downloads(store: &dyn Store) -> Window {
        Window::new(store, 8, 128, 32 << 20)
    }

    fn new(store: &dyn Store, files_min: usize, files_max: usize, bytes_max: u64) -> Window {
        let files_max = if store.is_local() { LOCAL_FILES_MAX } else { files_max };
        Window { files_min, files_max, bytes_max, allowed: files_min, files: 0, bytes: 0 }
    }

    pub(crate) fn has_room(&self) -> bool {
        self.files < self.files_min || self.files < self.allowed && self.bytes < self.bytes_max
    }

    pub(crate) fn admit(&mut self, bytes: u64) {
        (self.files, self.bytes) = (self.files + 1, self.bytes.saturating_add(bytes));
    }

    /// Frees the room of a file whose transfer took the time `took`.
    pub(crate) fn release(&mut self, bytes: u64, took: Duration) {
        (self.files, self.bytes) = (self.files - 1, self.bytes.saturating_sub(bytes));
        let allowed = match took {
            // Even if the link is saturated already, four times as many transfers would not be slow.
            took if took < SLOW / 4 => self.allowed + 3,
            took if took < SLOW => self.allowed + 1,
            _ => self.allowed - 1,
        };
        self.allowed = allowed.clamp(self.files_min, self.files_max);
    }
}

/// Runs downloads, each of which comes with the size of its file, and returns their results in order. A result keeps
/// its room in the window until it is taken, so a slow consumer does not fill the memory.
pub(crate) fn download<I: Iterator<Item = (u64, F)>, F: Future>(
    store: &dyn Store,
    downloads: I,
) -> impl Stream<Item = F::Output> + Unpin + use<I, F> {
    let (mut window, mut waiting) = (Window::for_downloads(store), downloads.enumerate().fuse());
    let (mut running, mut finished, mut next) = (FuturesUnordered::new(), BTreeMap::new(), 0_usize);
    stream::poll_fn(move |context| {
        while window.has_room()
            && let Some((number, (bytes, download))) = waiting.next()
        {
            window.admit(bytes);
            let began = Instant::now();
            running.push(async move { (number, (download.await, bytes, began.elapsed())) });
        }
        // Unlike `StreamExt::buffered`, this advances the running downloads even while results are waiting.
        while let Poll::Ready(Some((number, result))) = running.poll_next_unpin(context) {
            finished.insert(number, result);
        }
        let Some((output, bytes, took)) = finished.remove(&next) else {
            return if running.is_empty() { Poll::Ready(None) } else { Poll::Pending };
        };
        window.release(bytes, took);
        next += 1;
        Poll::Ready(Some(output))
    })
}

/// Deletes files, in any order.
pub(crate) async fn delete(store: &dyn Store, paths: Vec<String>) -> Result<(), Error> {
    let deletes = stream::iter(paths).map(|path| async move { store.delete(&path).await });
    deletes.buffer_unordered(Window::for_uploads(store).files_max).try_collect().await
}
