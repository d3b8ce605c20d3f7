//! The worker's end of the connection to the node, for one request.

use crate::lock;
use crate::protocol::{FromWorker, Reply, Request, frame};
use service_support_guest::engine::{HostCall, HostReply};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

type OnReply = Box<dyn FnOnce(Reply) + Send>;

pub struct Link {
    id: u64,
    output: Arc<Mutex<File>>,
    calls: AtomicU32,
    waiting: Mutex<BTreeMap<u32, OnReply>>,
    cancelled: AtomicBool,
}

impl Link {
    pub fn new(id: u64, output: Arc<Mutex<File>>) -> Link {
        Link { id, output, calls: AtomicU32::new(0), waiting: Mutex::default(), cancelled: AtomicBool::new(false) }
    }

    /// Sends a message. Errors can be ignored: if the node is gone, the worker's input closes too and the process
    /// exits.
    pub fn send(&self, message: &FromWorker) {
        let bytes = frame(message);
        let _ = lock(&self.output).write_all(&bytes);
    }

    /// Makes a host call. See [`Link::request`].
    pub fn call(&self, call: HostCall, on_reply: impl FnOnce(HostReply) + Send + 'static) {
        self.request(Request::Call(call), |reply| on_reply(reply.map(|reply| reply.response)));
    }

    /// Sends a request. `on_reply` runs on the thread that reads the node's messages, so it must not block.
    pub fn request(&self, request: Request, on_reply: impl FnOnce(Reply) + Send + 'static) {
        let call = self.calls.fetch_add(1, Ordering::Relaxed);
        lock(&self.waiting).insert(call, Box::new(on_reply));
        self.send(&FromWorker::Call { id: self.id, call, request });
    }

    pub fn reply(&self, call: u32, reply: Reply) {
        let on_reply = lock(&self.waiting).remove(&call);
        if let Some(on_reply) = on_reply {
            on_reply(reply);
        }
    }

    pub fn cancel(&self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }

    pub fn is_cancelled(&self) -> bool {
        self.cancelled.load(Ordering::Relaxed)
    }
}
