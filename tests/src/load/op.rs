//! The operations of a load, and their results.

use rand::Rng;
use rand::rngs::StdRng;

/// The action of an operation. Wallets and counters are numbered within the era (a run of rounds that share them).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Credit { wallet: usize, amount: i64 },
    Debit { wallet: usize, amount: i64 },
    Increment { counter: usize, by: i64 },
}

/// The listener through which a call is made, and its kind of request id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallMode {
    /// The Rust client in normal use, where it retries automatically within its session.
    Session,
    /// The Rust client with an explicit request id, which the test reuses for its own retries.
    RustId,
    /// HTTP with an `Idempotency-Key`.
    HttpKey,
    /// HTTP with an `Idempotency-Key`. After a lost reply the call is not retried. Instead its outcome is looked up
    /// with a fence, which prevents it from running later (P6).
    HttpOutcome,
    /// HTTP without a request id, sent only once.
    HttpBare,
}

/// One operation.
#[derive(Clone, Debug)]
pub struct Op {
    pub action: Action,
    pub mode: CallMode,
    /// A unique label. It is the transaction's reference, and also the request id if there is one.
    pub label: String,
}

/// The final outcome of an operation, as its caller knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpResult {
    /// The operation completed and returned this balance or value.
    Done(i64),
    /// The service rejected the operation with this reason.
    Refused(String),
    /// The operation did not run and never will.
    NotRun,
    /// There was no reply. The operation must have taken effect completely or not at all.
    Unknown,
}

pub const WALLETS: usize = 4;
pub const COUNTERS: usize = 2;

impl Op {
    pub fn random(random: &mut StdRng, label: String) -> Op {
        let wallet = random.random_range(0..WALLETS);
        let action = match random.random_range(0..10) {
            0..4 => Action::Credit { wallet, amount: random.random_range(1..100) },
            // Debits are larger than credits on average, so that many are rejected.
            4..8 => Action::Debit { wallet, amount: random.random_range(1..150) },
            // The increments are so large that two sets of them almost never have the same sum.
            _ => Action::Increment { counter: random.random_range(0..COUNTERS), by: random.random_range(1..1 << 40) },
        };
        let mode = match random.random_range(0..8) {
            0..3 => CallMode::Session,
            3 => CallMode::RustId,
            4 => CallMode::HttpKey,
            5 => CallMode::HttpOutcome,
            _ => CallMode::HttpBare,
        };
        Op { action, mode, label }
    }

    /// Returns whether the caller may retry until it gets a reply.
    pub fn has_id(&self) -> bool {
        matches!(self.mode, CallMode::RustId | CallMode::HttpKey)
    }

    /// Returns the signed change of the balance or the counter.
    pub fn signed(&self) -> i64 {
        match self.action {
            Action::Credit { amount, .. } => amount,
            Action::Debit { amount, .. } => -amount,
            Action::Increment { by, .. } => by,
        }
    }

    pub fn is_of_wallet(&self, number: usize) -> bool {
        matches!(self.action, Action::Credit { wallet, .. } | Action::Debit { wallet, .. } if wallet == number)
    }

    pub fn is_of_counter(&self, number: usize) -> bool {
        matches!(self.action, Action::Increment { counter, .. } if counter == number)
    }
}
