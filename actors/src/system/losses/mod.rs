//! `_.Losses` and `_.AcknowledgeLosses`: what was lost between groups when some of them lost their last writes (P31).
//!
//! A forced node removal or a recovery rolls each affected group back to a different time. The leader of the first data
//! group then *audits* the cluster. It stores its findings in that group, where they stay until an operator
//! acknowledges them.
//!
//! | module | job |
//! |---|---|
//! | `audit` | The steps of an audit. |
//! | `reconciliation` | The steps that restore directories and keys. `entities` and `imported_keys` do one group's part. |
//! | `store` | The stored state and findings, and the reads and writes in each group. |
//! | `delivery` | Waits for messages with the same reads, also for streams that start from now, and for a regrouping. |
//! | [`offline`] | The part of a recovery that prepares the audit, while no node runs. |

pub(crate) mod audit;
pub(crate) mod delivery;
mod entities;
mod imported_keys;
pub mod offline;
mod reconciliation;
pub(crate) mod store;

use super::{PAGE_MAX, System};
use crate::call::Call;
use cluster::meta::Meta;
use sdk::Error;
use store::{AuditState, Store};
use wire::endpoint::{decode, encode};
use wire::limits::Bound;
use wire::{Reason, api_types};

/// The audit that follows a loss of writes has not finished.
pub const AUDIT_PENDING: Reason = Reason::conflict("audit_pending");

const IDS: Bound = Bound::items(1, PAGE_MAX as usize);

crate::system_endpoints! {
    "Losses": LossesRequest => LossesResponse;
    "AcknowledgeLosses": AcknowledgeLossesRequest => AcknowledgeLossesResponse;
}

api_types! {
    /// Lists the transfers and messages that a forced removal or a recovery has damaged, until they are acknowledged.
    pub struct LossesRequest {
        /// The cursor of the previous page.
        pub cursor: String,
        /// Whether to start an audit if the cluster has never had one. Set it after a recovery that was made with
        /// release 0.1.1 or older.
        pub start: bool,
        /// Whether to audit the cluster again, although no group has lost writes since the last audit.
        pub again: bool,
    }

    /// A page of losses. Those that need a correction come first.
    pub struct LossesResponse {
        /// Whether an audit has yet to finish, so that the list may grow.
        pub pending: bool,
        /// The losses.
        pub losses: Vec<Loss>,
        /// The cursor of the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// A finding of an audit.
    pub struct Loss {
        /// Its id, for `AcknowledgeLosses`.
        pub id: String,
        /// `unrepaired` if an operator must correct the data, `repaired` if the audit has done so, or `messages` if
        /// messages between two groups were lost.
        pub kind: String,
        /// The account, or empty if the kind is `messages`.
        pub account: String,
        /// What happened.
        pub what: String,
    }

    /// Takes losses off the list for good. It changes no account's data.
    pub struct AcknowledgeLossesRequest {
        /// The ids of the losses.
        #[schemars(transform = IDS.on())]
        pub ids: Vec<String>,
    }

    /// The losses are no longer listed.
    pub struct AcknowledgeLossesResponse {}
}

impl Loss {
    /// The kinds of losses, in the order in which they are listed.
    pub const UNREPAIRED: &str = "unrepaired";
    pub const REPAIRED: &str = "repaired";
    pub const MESSAGES: &str = "messages";

    /// `identity` must be the same whenever an audit finds this loss.
    fn new(kind: &str, account: &str, identity: &str, what: String) -> Loss {
        let rank = [Loss::UNREPAIRED, Loss::REPAIRED].iter().position(|known| *known == kind).unwrap_or(2);
        let hash = xxhash_rust::xxh3::xxh3_128(format!("{account}\0{identity}").as_bytes());
        Loss { id: format!("{rank}{hash:032x}"), kind: kind.into(), account: account.into(), what }
    }
}

impl std::fmt::Display for Loss {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.account.as_str() {
            "" => f.write_str(&self.what),
            account => write!(f, "in account {account:?}, {}", self.what),
        }
    }
}

/// Whether the cluster may have lost writes. A forced removal or a recovery can lose them, and both remove nodes.
pub(crate) fn is_possible(meta: &Meta) -> bool {
    !meta.removed.is_empty()
}

pub(super) async fn list(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let (request, meta) = (decode::<LossesRequest>(&call.body)?, system.cluster.meta());
    if !is_possible(&meta) {
        return encode(&LossesResponse::default());
    }
    let store = Store::of_call(system, &call);
    let mut state = store.state().await?;
    if request.again || (state.is_none() && request.start) {
        let requested = AuditState { requested: true, ..state.take().unwrap_or_default() };
        store.save(state.insert(requested)).await?;
    }
    // The state is read first, so the list is complete if no audit is pending.
    let pending = state.unwrap_or_default().is_due(&meta);
    let (losses, cursor) = store.open_losses(&request.cursor).await?;
    encode(&LossesResponse { pending, losses, cursor })
}

pub(super) async fn acknowledge(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    call.endpoint.check(&call.body)?;
    Store::of_call(system, &call).acknowledge(decode::<AcknowledgeLossesRequest>(&call.body)?.ids).await?;
    encode(&AcknowledgeLossesResponse {})
}

/// Refuses an import while an audit is pending, because the audit would treat rows that are not imported yet as lost.
pub(super) async fn check_import(system: &System, call: &Call) -> Result<(), Error> {
    let meta = system.cluster.meta();
    if is_possible(&meta) && Store::of_call(system, call).state().await?.unwrap_or_default().is_due(&meta) {
        let detail = "the cluster is being audited after a loss of writes; import once `commons losses` has returned";
        return Err(AUDIT_PENDING.refuse(detail));
    }
    Ok(())
}
