//! The kinds of work, and how much of the pool each may use.

use std::sync::Arc;

/// What memory is used for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Work that ends without needing more memory, such as decoding a picture or running an SQL query.
    Computation,
    /// Data that waits for a computation.
    Input,
    /// Content that waits for its reader.
    Download,
    /// A guest that runs a step of a workflow.
    Step,
    /// A guest for which no caller waits.
    Background,
    /// Any other guest.
    Call,
}

use Kind::*;

/// The work that asks for memory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Claim {
    /// Work without an account is subject only to the node's shares.
    pub(crate) account: Option<Arc<str>>,
    pub(crate) kind: Kind,
    /// How many guests wait for this one.
    pub(crate) depth: u32,
}

impl Claim {
    /// An installation uses the shares of its host.
    pub fn new(account: &str, kind: Kind) -> Claim {
        Claim { account: Some(wire::installation::host(account).into()), kind, depth: 0 }
    }

    pub fn at_depth(self, depth: u32) -> Claim {
        Claim { depth, ..self }
    }

    /// Work that holds memory waits only for work of a lower level: a guest for the guests that it calls, for a
    /// download or for a picture, and a picture's input for its computation.
    pub(crate) fn level(&self) -> u32 {
        if GUESTS.contains(&self.kind) { u32::MAX - self.depth } else { self.kind as u32 }
    }
}

/// Selects the limits that apply to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Starting,
    /// Work that has begun, and the guests that it calls, may use a little more, so that it can finish.
    Continuing,
    /// Of the account's shares, only that of all kinds together applies.
    ExemptInAccount,
    /// The same holds for the node's shares.
    ExemptOnNode,
}

/// A limit on some kinds together, in sixteenths of the pool, for the node and for one account.
struct Share {
    kinds: &'static [Kind],
    starting: [u64; 2],
    continuing: [u64; 2],
}

const GUESTS: &[Kind] = &[Step, Background, Call];
const ALL: &[Kind] = &[Computation, Input, Download, Step, Background, Call];

const SHARES: [Share; 7] = [
    Share { kinds: ALL, starting: [16, 14], continuing: [16, 14] },
    // These leave room for the computations that they may be waiting for.
    Share { kinds: &[Input, Download, Step, Background, Call], starting: [13, 12], continuing: [14, 13] },
    Share { kinds: &[Background, Call], starting: [11, 9], continuing: [12, 10] },
    Share { kinds: &[Background], starting: [8, 6], continuing: [12, 10] },
    Share { kinds: &[Step], starting: [5, 3], continuing: [6, 5] },
    Share { kinds: &[Download], starting: [6, 5], continuing: [7, 6] },
    // Inputs leave room for the largest computation, which has twelve sixteenths.
    Share { kinds: &[Input], starting: [3, 2], continuing: [3, 2] },
];

/// The bytes that are held for each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage(pub [u64; ALL.len()]);

impl Usage {
    pub fn total(&self) -> u64 {
        self.0.iter().sum()
    }

    pub fn of(&mut self, kind: Kind) -> &mut u64 {
        &mut self.0[kind as usize]
    }
}

/// Returns whether work may hold `bytes` beside `others`, which is what other work holds on the node and in the same
/// account.
///
/// Work that is the only one of its kind may exceed a share, because the other kinds in it may be waiting for that
/// work. Only a computation may thus exceed its account's share of all kinds, and nothing exceeds the capacity.
pub(crate) fn fits(capacity: u64, kind: Kind, stage: Stage, bytes: u64, others: [Usage; 2]) -> bool {
    let is_exempt = [stage == Stage::ExemptOnNode, matches!(stage, Stage::ExemptOnNode | Stage::ExemptInAccount)];
    let has_room = |share: &Share, scope: usize| {
        let sixteenths = if stage == Stage::Starting { share.starting[scope] } else { share.continuing[scope] };
        let Usage(held) = others[scope];
        let used: u64 = share.kinds.iter().map(|kind| held[*kind as usize]).sum();
        let may_exceed = match share.kinds == ALL {
            true => used == 0 || kind == Computation && held[kind as usize] == 0,
            false => is_exempt[scope] || held[kind as usize] == 0,
        };
        may_exceed || (u128::from(used) + u128::from(bytes)) * 16 <= u128::from(capacity) * u128::from(sixteenths)
    };
    let mut shares = SHARES.iter().filter(|share| share.kinds.contains(&kind));
    bytes <= capacity.saturating_sub(others[0].total()) && shares.all(|share| has_room(share, 0) && has_room(share, 1))
}
