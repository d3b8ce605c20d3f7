//! The internal requests of the audit that follows a loss of writes. See `service/audit/mod.rs`.

use super::{ID, TRANSFER_ID};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Rfc3339, api_types};

const GROUPS: Bound = Bound::items(0, wire::slot::SLOTS as usize);
const PATH: Bound = Bound::items(0, 2).each(&ID);
const NUMBER: Bound = Bound::range(0, i64::MAX);
const SIGNED_AMOUNT: Bound = Bound::range(-i64::MAX, i64::MAX);

api_types! {
    /// Find the account's transfers that lost a step, and repair or report each.
    pub struct AuditLostWritesRequest {
        /// The number of groups that own entities.
        pub groups: u16,
        /// The groups that may have lost their last writes. An empty list means that any group may be affected.
        #[schemars(transform = GROUPS.on())]
        pub lost: Vec<u16>,
        /// The groups that have lost all of their rows at some time.
        #[schemars(transform = GROUPS.on())]
        pub emptied: Vec<u16>,
        /// Whether to repair nothing, and only list the transfers whose debit or credit is missing.
        pub dry_run: bool,
    }

    /// What this audit and earlier ones have found.
    pub struct AuditLostWritesResponse {
        /// One finding for each transfer.
        pub findings: Vec<Finding>,
    }

    /// A transfer that was left incomplete by a loss of writes.
    pub struct Finding {
        /// An id that is the same in every audit.
        pub id: String,
        /// A sentence for the operator.
        pub what: String,
        /// Whether the wallets agree again.
        pub repaired: bool,
    }

    /// Read a wallet's transactions that belong to transfers.
    pub struct HalvesRequest {
        /// The wallet's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The number of the first transaction to look at.
        #[schemars(transform = NUMBER.on())]
        pub from: u64,
    }

    /// A page of a wallet's transfer halves (debits and credits), and the times that show whether its history is
    /// complete.
    pub struct HalvesResponse {
        /// The halves, oldest first.
        pub halves: Vec<Half>,
        /// The `from` of the next page, or 0 on the last page.
        pub next: u64,
        /// The time of the wallet's first transaction.
        pub first_entry: Option<Rfc3339>,
        /// When a wallet with this id was last deleted, if that is still recorded.
        pub deleted: Option<Rfc3339>,
        /// The time of the read.
        pub now: Rfc3339,
        /// The latest time on this page of a transaction that belongs to no transfer, as a correction by hand does.
        pub last_adjustment: Option<Rfc3339>,
        /// Whether a deleted wallet with this id may have had transactions that were dated after its deletion.
        pub was_misdated: bool,
    }

    /// One half (the debit or the credit) of a transfer, with the state of the transfer in the wallet that recorded it.
    pub struct Half {
        /// The transfer's id.
        #[schemars(transform = TRANSFER_ID.on())]
        pub transfer_id: String,
        /// The id of the wallet that pays.
        #[schemars(transform = TRANSFER_ID.on())]
        pub from_id: String,
        /// The id of the wallet that receives.
        #[schemars(transform = TRANSFER_ID.on())]
        pub to_id: String,
        /// The amount, which is negative for a debit.
        #[schemars(transform = SIGNED_AMOUNT.on())]
        pub amount: i64,
        /// The transaction's number in its wallet.
        #[schemars(transform = NUMBER.on())]
        pub entry: u64,
        /// The time of the transaction.
        pub created: Rfc3339,
        /// Whether this wallet has the transfer in flight.
        pub in_flight: bool,
        /// How many remedies audits have applied to the transfer in this wallet.
        #[schemars(transform = NUMBER.on())]
        pub repairs: u64,
        /// The last of those remedies.
        pub remedy: Option<Remedy>,
    }

    /// Wait until the messages that are on their way along a path of wallets have arrived.
    pub struct FlushRequest {
        /// The id of the first wallet.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The ids of the following wallets.
        #[schemars(transform = PATH.on())]
        pub then: Vec<String>,
    }

    /// The messages have arrived.
    pub struct FlushResponse {}

    /// Apply a remedy to a transfer, unless its state in this wallet has changed since it was read.
    pub struct RepairRequest {
        /// The id of the wallet that has `half`.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The transfer's debit or credit, as the audit read it.
        pub half: Half,
        /// What to do.
        pub remedy: Remedy,
    }

    /// The remedy was applied, or was no longer needed.
    pub struct RepairResponse {}

    /// Record that the other wallet of a transfer has left its correction to the operator.
    pub struct NoteReportRequest {
        /// The wallet's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The transfer's id.
        #[schemars(transform = TRANSFER_ID.on())]
        pub transfer_id: String,
    }

    /// Read what `NoteReport` has recorded.
    pub struct WasReportedRequest {
        /// The wallet's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The transfer's id.
        #[schemars(transform = TRANSFER_ID.on())]
        pub transfer_id: String,
    }

    /// What a wallet knows about the report of a transfer.
    pub struct WasReportedResponse {
        /// Whether the transfer was reported.
        pub reported: bool,
    }
}

/// What an audit does about a transfer. It is stored, so the order of the variants must not change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Remedy {
    /// The payer marks a transfer that has arrived as finished.
    #[default]
    Finish,
    /// The payer takes back the amount of a transfer in flight that will never arrive.
    Refund,
    /// The payer sends the amount of a finished transfer again.
    Resend,
    /// The payee's credit is reversed, because no wallet was debited for it.
    Reverse,
    /// The transfer's debit or credit is lost, and the operator must correct the balances.
    Report,
    /// The transfer's debit or credit is lost, or was deleted with its wallet. The operator must find out which.
    ReportUncertain,
}
