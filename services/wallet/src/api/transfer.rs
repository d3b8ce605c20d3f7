//! The API types for transfers, and the messages that the two wallets exchange.

use super::{AMOUNT, ANY_REFERENCE, IDEMPOTENCY_KEY, TRANSFER_ID};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::Rfc3339;

/// The most transfers from one wallet that can be in flight at once.
pub const TRANSFERS_MAX: u32 = 1000;

/// Move an amount to another wallet. Either both wallets change or neither does.
///
/// The reply comes once the amount has arrived or has been refunded. A timeout (504 with outcome `ran`) means that the
/// transfer is still in flight. `Holds` lists it, and a retry with the same request id returns its result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TransferRequest {
    /// The id of the wallet that pays.
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// The id of the wallet that receives.
    #[schemars(transform = TRANSFER_ID.on())]
    pub to_id: String,
    /// The amount to move, in whole units.
    #[schemars(transform = AMOUNT.on())]
    pub amount: i64,
    /// A note that is stored with both transactions.
    #[schemars(transform = ANY_REFERENCE.on())]
    pub reference: String,
    /// Whether Transactions lists the transfer by default, in both wallets.
    pub visible: bool,
    /// A key that makes the call safe to repeat. Within 7 days, calls with the same key count once.
    #[schemars(transform = IDEMPOTENCY_KEY.on())]
    pub idempotency_key: String,
}

/// The transfer is complete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TransferResponse {}

/// An amount that has left a wallet and is not known to have arrived. It cannot be captured or voided.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InFlight {
    /// The transfer's id, which its transactions have as `metadata.transfer_id`.
    pub transfer_id: String,
    /// The id of the wallet that receives.
    pub to_id: String,
    /// The amount.
    pub amount: i64,
    /// A note that is stored with both transactions.
    pub reference: String,
    /// The time at which the amount left.
    pub created: Rfc3339,
}

/// Credit the amount that another wallet sends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AcceptRequest {
    /// The id of the wallet that receives.
    #[schemars(transform = TRANSFER_ID.on())]
    pub to_id: String,
    /// The id of the wallet that pays.
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// The transfer's id.
    #[schemars(transform = TRANSFER_ID.on())]
    pub transfer_id: String,
    /// The amount.
    #[schemars(transform = AMOUNT.on())]
    pub amount: i64,
    /// A note that is stored with the transaction.
    #[schemars(transform = ANY_REFERENCE.on())]
    pub reference: String,
    /// Whether Transactions lists the transaction by default.
    pub visible: bool,
}

/// The amount is credited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AcceptResponse {}

/// Record that a transfer has arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FinishRequest {
    /// The id of the wallet that paid.
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// The transfer's id.
    #[schemars(transform = TRANSFER_ID.on())]
    pub transfer_id: String,
}

/// The transfer is no longer in flight.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FinishResponse {}

/// Refund a transfer that the other wallet refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RefundRequest {
    /// The id of the wallet that paid.
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// The transfer's id.
    #[schemars(transform = TRANSFER_ID.on())]
    pub transfer_id: String,
}

/// The amount is refunded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefundResponse {}
