//! Limits the bytes that wait for clients to read them, across all connections and protocols.
//!
//! Each connection has a [`Backlog`]. Whatever is ready to be sent holds a [`Charge`] until the socket has taken it.
//! When the charges exceed the budget, the connection that has stalled longest is dropped. A charge is renewed while
//! its client reads, so clients that do not read go first.

use futures::task::AtomicWaker;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

/// Keeps what a client does not read in the node, where the budget counts it. Otherwise the system takes megabytes for
/// each connection, and resets other connections when it runs out.
#[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
pub fn limit_unsent(stream: &tokio::net::TcpStream) {
    // This fails if the peer has already disconnected, which the first read then reports.
    #[cfg(target_os = "linux")]
    let _ = socket2::SockRef::from(stream).set_tcp_notsent_lowat(128 << 10);
}

/// The bytes that may wait for the clients of one node.
pub struct SendBudget {
    bytes_max: usize,
    charges: Mutex<Charges>,
}

#[derive(Default)]
struct Charges {
    /// Each charge with its bytes, under a number that grows with the time of its last progress.
    by_age: BTreeMap<u64, (Backlog, usize)>,
    last_number: u64,
    bytes: usize,
    dropped_connections: u64,
}

/// One connection's use of the budget. Clones stand for the same connection.
#[derive(Clone)]
pub struct Backlog(Arc<Connection>);

struct Connection {
    budget: Arc<SendBudget>,
    is_dropped: AtomicBool,
    /// The task that owns the socket.
    owner: AtomicWaker,
}

/// Bytes that wait for a client. They count until this value is dropped.
pub struct Charge {
    backlog: Backlog,
    number: u64,
}

impl SendBudget {
    pub fn new(bytes_max: usize) -> Arc<SendBudget> {
        Arc::new(SendBudget { bytes_max, charges: Mutex::default() })
    }

    /// Returns the backlog for a new connection.
    pub fn open(self: &Arc<SendBudget>) -> Backlog {
        let (is_dropped, owner) = (AtomicBool::new(false), AtomicWaker::new());
        Backlog(Arc::new(Connection { budget: self.clone(), is_dropped, owner }))
    }

    /// Returns the bytes that wait now.
    pub fn bytes(&self) -> usize {
        self.lock().bytes
    }

    /// Returns how many connections were dropped to stay within the budget.
    pub fn dropped_connections(&self) -> u64 {
        self.lock().dropped_connections
    }

    fn lock(&self) -> MutexGuard<'_, Charges> {
        self.charges.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Charges {
    fn drop_connections_above(&mut self, bytes_max: usize) {
        while self.bytes > bytes_max
            && let Some((_, (oldest, _))) = self.by_age.first_key_value()
        {
            let stalled = oldest.0.clone();
            stalled.is_dropped.store(true, Ordering::Release);
            stalled.owner.wake();
            // Its bytes stop counting at once. Otherwise further connections would be dropped for the same excess.
            self.by_age.retain(|_, (backlog, _)| !Arc::ptr_eq(&backlog.0, &stalled));
            self.bytes = self.by_age.values().map(|(_, bytes)| bytes).sum();
            self.dropped_connections += 1;
        }
    }
}

impl Backlog {
    /// Counts `bytes` as waiting for this connection's client from now on.
    pub fn charge(&self, bytes: usize) -> Charge {
        let budget = &self.0.budget;
        let mut charges = budget.lock();
        charges.last_number += 1;
        let number = charges.last_number;
        if !self.0.is_dropped.load(Ordering::Acquire) {
            charges.by_age.insert(number, (self.clone(), bytes));
            charges.bytes += bytes;
            charges.drop_connections_above(budget.bytes_max);
        }
        Charge { backlog: self.clone(), number }
    }

    /// Is ready once the connection must be closed. Only the task that owns the socket may call this.
    pub fn poll_dropped(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.0.owner.register(cx.waker());
        if self.0.is_dropped.load(Ordering::Acquire) { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl Charge {
    /// Records that the client has taken some of the bytes. They all count until they are freed together.
    pub fn renew(&mut self) {
        let mut charges = self.backlog.0.budget.lock();
        let Some(entry) = charges.by_age.remove(&self.number) else { return };
        charges.last_number += 1;
        self.number = charges.last_number;
        charges.by_age.insert(self.number, entry);
    }

    /// Changes the number of bytes, and keeps the time at which they began to wait.
    pub fn resize(&mut self, bytes: usize) {
        let budget = &self.backlog.0.budget;
        let mut charges = budget.lock();
        let Some((_, charged)) = charges.by_age.get_mut(&self.number) else { return };
        let before = std::mem::replace(charged, bytes);
        charges.bytes = charges.bytes - before + bytes;
        charges.drop_connections_above(budget.bytes_max);
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        let mut charges = self.backlog.0.budget.lock();
        if let Some((_, bytes)) = charges.by_age.remove(&self.number) {
            charges.bytes -= bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::task::Waker;

    fn is_dropped(backlog: &Backlog) -> bool {
        backlog.poll_dropped(&mut Context::from_waker(Waker::noop())).is_ready()
    }

    #[test]
    fn only_the_connections_that_have_waited_longest_are_dropped() {
        let budget = SendBudget::new(100);
        let connections = [(); 4].map(|()| budget.open());
        let [reading, first, second, third] = &connections;
        drop(reading.charge(90));
        let stalled = [first.charge(10), second.charge(40), first.charge(30), third.charge(10)];
        let mut reply = reading.charge(30);
        assert_eq!((connections.each_ref().map(is_dropped), budget.bytes()), ([false, true, false, false], 80));

        let late = first.charge(1000);
        reply.resize(60);
        assert_eq!((connections.each_ref().map(is_dropped), budget.bytes()), ([false, true, true, false], 70));

        drop((stalled, reply, late));
        assert_eq!((budget.bytes(), budget.dropped_connections()), (0, 2));
    }

    #[test]
    fn a_client_that_reads_a_long_reply_outlasts_later_ones_that_do_not_read() {
        let budget = SendBudget::new(100);
        let (reading, mut stalled) = (budget.open(), vec![]);
        let mut reply = reading.charge(30);
        for _ in 0..10 {
            stalled.push(budget.open().charge(30));
            reply.renew();
        }
        assert_eq!((is_dropped(&reading), budget.dropped_connections()), (false, 8));
    }
}
