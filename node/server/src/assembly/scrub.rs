//! Reads every stored row in the background, so that damage is found while other nodes still have intact copies.
//!
//! A node that finds damage stops and replaces all of its replicas (P17). Damage that only the scrubber has found
//! affects no call, so the node does not stop until every group would keep its quorum without it. Until then the damage
//! is only reported.

use super::read_damage;
use std::io;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use storage::state::{Engine, Error, Order, View};

/// The default time from the end of one pass to the start of the next.
pub const INTERVAL: Duration = Duration::from_hours(24);
/// The first pass starts within this time, because a node may never run for a whole interval.
const FIRST_PASS_WITHIN: Duration = Duration::from_hours(1);
/// The bytes that are read between two pauses. This limits scrubbing to 2.5 MiB a second, or 200 GiB a day.
const SLICE_BYTES: usize = 256 << 10;
const PAUSE: Duration = Duration::from_millis(100);
/// The overhead that is counted for each row in addition to its size, so that a slice of tiny rows takes no longer than
/// other slices.
const ROW_COST_BYTES: usize = 64;
/// The time between attempts to read a slice that has failed.
const RETRY_WITHIN: Duration = Duration::from_secs(60);
/// An upper bound that sorts after every key.
const END: &[u8] = &[0xff; 64];

/// The scrubber's results, for metrics.
#[derive(Default)]
pub struct Progress {
    /// The passes that found nothing wrong since the node started.
    pub passes: AtomicU64,
    /// 1 while the scrubber cannot read some rows.
    pub is_failing: AtomicU64,
}

/// The scrubber's thread. Dropping this ends the thread and waits for it.
pub struct Scrubber {
    pub progress: Arc<Progress>,
    stop: mpsc::Sender<()>,
    thread: Option<JoinHandle<()>>,
}

struct Worker {
    engine: Arc<dyn Engine>,
    interval: Duration,
    /// Returns whether every group would keep its quorum without this node.
    is_redundant: Box<dyn Fn() -> bool + Send>,
    progress: Arc<Progress>,
    stop: mpsc::Receiver<()>,
}

impl Scrubber {
    pub fn start(
        engine: Arc<dyn Engine>,
        interval: Duration,
        is_redundant: Box<dyn Fn() -> bool + Send>,
    ) -> io::Result<Scrubber> {
        let ((stop, stopped), progress) = (mpsc::channel(), Arc::<Progress>::default());
        let worker = Worker { engine, interval, is_redundant, progress: progress.clone(), stop: stopped };
        let thread = std::thread::Builder::new().name("scrub".into()).spawn(move || _ = worker.run())?;
        Ok(Scrubber { progress, stop, thread: Some(thread) })
    }
}

impl Drop for Scrubber {
    fn drop(&mut self) {
        // Sending and joining fail only if the thread has panicked, which the panic hook has reported.
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl Worker {
    fn run(&self) -> ControlFlow<()> {
        self.pause(jittered(self.interval.min(FIRST_PASS_WITHIN)))?;
        loop {
            let (started, mut next) = (Instant::now(), Some(Vec::new()));
            while let Some(from) = next {
                next = self.verify(&from)?;
                self.pause(PAUSE)?;
            }
            self.progress.passes.fetch_add(1, Ordering::Relaxed);
            tracing::info!(took_s = started.elapsed().as_secs(), "scrubbed all rows and found no damage");
            self.pause(self.interval)?;
        }
    }

    /// Reads a slice until that succeeds, and returns where the next one starts.
    fn verify(&self, from: &[u8]) -> ControlFlow<(), Option<Vec<u8>>> {
        loop {
            let result = read_damage::without_stopping(|| read_slice(&*self.engine, from));
            let was_failing = self.progress.is_failing.swap(result.is_err().into(), Ordering::Relaxed) == 1;
            match result {
                Ok(next) => return ControlFlow::Continue(next),
                Err(_) if was_failing => {}
                Err(error) => tracing::error!(
                    %error,
                    "the scrubber cannot read some rows; if they are damaged, this node stops to replace its data as \
                     soon as the cluster can do without it"
                ),
            }
            self.pause(jittered(self.interval.min(RETRY_WITHIN)))?;
            if (self.is_redundant)() {
                // An ordinary read reports the damage to the node, which then stops.
                let _ = read_slice(&*self.engine, from);
            }
        }
    }

    fn pause(&self, time: Duration) -> ControlFlow<()> {
        match self.stop.recv_timeout(time) {
            Err(mpsc::RecvTimeoutError::Timeout) => ControlFlow::Continue(()),
            _ => ControlFlow::Break(()),
        }
    }
}

/// Nodes that started together should not scrub, or stop, at the same moment.
fn jittered(time: Duration) -> Duration {
    time.mul_f64(rand::random_range(0.1..1.0))
}

/// Reads rows from the key `from` on, which verifies their checksums. Returns the next key, or `None` at the end.
fn read_slice(engine: &dyn Engine, from: &[u8]) -> Result<Option<Vec<u8>>, Error> {
    let mut result = Ok(None);
    engine.view(&mut |view| result = visit_slice(view, from, &mut |_, _| ()).map(|slice| slice.next));
    result
}

/// The rows that were read between two pauses.
pub(super) struct Slice {
    /// Their size, including the overhead that is counted for each.
    pub bytes: usize,
    /// The key at which the next slice starts, or `None` at the end.
    pub next: Option<Vec<u8>>,
}

/// Passes one slice of rows to `row`, from the key `from` on.
pub(super) fn visit_slice(view: &dyn View, from: &[u8], row: &mut dyn FnMut(&[u8], &[u8])) -> Result<Slice, Error> {
    let mut slice = Slice { bytes: 0, next: None };
    view.visit(from..END, Order::Ascending, &mut |key, value| {
        row(key, value);
        slice.bytes += key.len() + value.len() + ROW_COST_BYTES;
        if slice.bytes < SLICE_BYTES {
            return ControlFlow::Continue(());
        }
        slice.next = Some([key, &[0]].concat());
        ControlFlow::Break(())
    })?;
    Ok(slice)
}
