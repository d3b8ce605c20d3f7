//! The queue of consensus frames for one peer. It is bounded by bytes, and drops frames while the peer is unreachable,
//! because they would be outdated by the time they arrive.

use super::frame::{BODY_BYTES_MAX, Frame, Kind};
use super::link::Link;
use super::locked;
use bytes::Bytes;
use std::sync::{Mutex, Weak};
use tokio::sync::Notify;

/// A frame up to this size is written by the sending thread, which is cheaper than waking the connection's thread.
const AT_ONCE_BYTES_MAX: usize = 16 << 10;

/// Why a frame was dropped. Raft resends its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dropped {
    Full,
    Unreachable,
    TooLong,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LinkState {
    /// A dial is in progress. Frames are queued until the connection opens.
    Dialling,
    Open,
    /// The last dial failed and the next has not begun.
    Down,
}

struct QueueState {
    link_state: LinkState,
    /// The link, while the connection is open.
    link: Weak<Mutex<Link>>,
    frames: Vec<Bytes>,
    /// The size of `frames`, plus that of the frames that were taken but are not written yet.
    bytes: usize,
}

pub struct Queue {
    waiting: Mutex<QueueState>,
    filled: Notify,
    bytes_max: usize,
}

impl Queue {
    pub fn new(bytes_max: usize) -> Queue {
        let waiting = QueueState { link_state: LinkState::Dialling, link: Weak::new(), frames: Vec::new(), bytes: 0 };
        Queue { waiting: Mutex::new(waiting), filled: Notify::new(), bytes_max }
    }

    /// Writes a small frame directly if nothing is queued before it, and returns whether it did. It never blocks.
    pub fn write_now(&self, frame: &Bytes) -> bool {
        let waiting = locked(&self.waiting);
        let is_next = waiting.frames.is_empty() && waiting.bytes == 0 && frame.len() <= AT_ONCE_BYTES_MAX;
        let Some(link) = waiting.link.upgrade().filter(|_| is_next) else { return false };
        let Some(mut link) = link.try_lock().ok().filter(|link| link.is_flushed()) else { return false };
        link.put(&Frame::new(Kind::Raft, 0, frame.clone()));
        link.write_now();
        if !link.is_flushed() {
            self.filled.notify_one();
        }
        true
    }

    /// Queues a frame. If the queue is full, the new frame is dropped and the older ones stay.
    pub fn push(&self, frame: Bytes) -> Result<(), Dropped> {
        if frame.len() > BODY_BYTES_MAX {
            return Err(Dropped::TooLong);
        }
        let mut waiting = locked(&self.waiting);
        if waiting.link_state == LinkState::Down {
            return Err(Dropped::Unreachable);
        }
        // An empty queue accepts any frame, or a large one could never be sent.
        if waiting.bytes > 0 && waiting.bytes + frame.len() > self.bytes_max {
            return Err(Dropped::Full);
        }
        waiting.bytes += frame.len();
        waiting.frames.push(frame);
        if waiting.link_state == LinkState::Open && waiting.frames.len() == 1 {
            drop(waiting);
            self.filled.notify_one();
        }
        Ok(())
    }

    pub async fn filled(&self) {
        self.filled.notified().await;
    }

    /// Takes all queued frames. Their bytes count against the limit until they are [`written`](Self::written).
    pub fn take(&self) -> Vec<Bytes> {
        std::mem::take(&mut locked(&self.waiting).frames)
    }

    pub fn written(&self, bytes: usize) {
        let mut waiting = locked(&self.waiting);
        waiting.bytes = waiting.bytes.saturating_sub(bytes);
    }

    pub fn dialling(&self) {
        locked(&self.waiting).link_state = LinkState::Dialling;
    }

    pub fn opened(&self, link: Weak<Mutex<Link>>) {
        let mut waiting = locked(&self.waiting);
        (waiting.link_state, waiting.link) = (LinkState::Open, link);
        if !waiting.frames.is_empty() {
            self.filled.notify_one();
        }
    }

    /// Drops the queued frames and returns how many there were.
    pub fn closed(&self) -> usize {
        let mut waiting = locked(&self.waiting);
        (waiting.link_state, waiting.bytes) = (LinkState::Down, 0);
        std::mem::take(&mut waiting.frames).len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::sync::Arc;

    fn frame(bytes: usize) -> Bytes {
        vec![7; bytes].into()
    }

    #[test]
    fn a_full_queue_drops_the_newest_frame_until_older_ones_are_written() {
        let queue = Queue::new(100);
        assert_eq!([60, 30, 20].map(|bytes| queue.push(frame(bytes))), [Ok(()), Ok(()), Err(Dropped::Full)]);
        assert_eq!(queue.take().iter().map(Bytes::len).collect::<Vec<_>>(), [60, 30]);
        assert_eq!(queue.push(frame(20)), Err(Dropped::Full), "frames count until they are written");
        queue.written(90);
        assert_eq!(queue.push(frame(200)), Ok(()), "an empty queue takes any frame");
        assert_eq!(queue.push(frame(BODY_BYTES_MAX + 1)), Err(Dropped::TooLong));
    }

    #[tokio::test]
    async fn a_frame_is_written_directly_only_if_no_earlier_data_is_waiting() {
        let (near, far) = tokio::io::duplex(200);
        let (link, mut far) = (Arc::new(Mutex::new(Link::new(Box::new(near)))), Link::new(Box::new(far)));
        let queue = Queue::new(100);
        assert!(!queue.write_now(&frame(1)), "there is no connection");
        queue.opened(Arc::downgrade(&link));
        assert!(queue.write_now(&frame(2)) && !queue.write_now(&frame(AT_ONCE_BYTES_MAX + 1)));
        assert_eq!(far.receive().now_or_never().unwrap().unwrap().body, frame(2));
        assert_eq!(queue.filled().now_or_never(), None, "a direct write must not wake the connection's task");

        queue.push(frame(3)).unwrap();
        queue.filled().now_or_never().unwrap();
        assert!(!queue.write_now(&frame(4)), "an earlier frame is queued");
        queue.take();
        assert!(!queue.write_now(&frame(4)), "an earlier frame was taken but is not written yet");
        queue.written(3);

        assert!(queue.write_now(&frame(300)));
        assert!(queue.filled().now_or_never().is_some(), "the connection's task must write the rest");
        assert!(!queue.write_now(&frame(5)), "after a partial write, frames must be queued");
    }

    #[test]
    fn nothing_is_queued_while_the_peer_is_unreachable() {
        let queue = Queue::new(100);
        queue.push(frame(1)).unwrap();
        assert_eq!(queue.filled().now_or_never(), None, "the connection is not open yet");
        queue.opened(Weak::new());
        assert!(queue.filled().now_or_never().is_some());
        assert_eq!(queue.closed(), 1);
        assert_eq!(queue.push(frame(1)), Err(Dropped::Unreachable));
        queue.dialling();
        assert_eq!(queue.push(frame(1)), Ok(()));
        assert_eq!(queue.take().len(), 1);
    }
}
