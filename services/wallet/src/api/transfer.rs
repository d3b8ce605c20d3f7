//! Transfers: what callers ask for, and what the two wallets say to each other.

use super::{AMOUNT, ANY_REFERENCE, IDEMPOTENCY_KEY, TRANSFER_ID};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::Rfc3339;

/// Most transfers from one wallet that are under way at once.
pub const TRANSFERS_MAX: u32 = 1000;

/// Move an amount to another wallet: all of it or nothing.
///
/// The answer comes once both wallets have it, or once it is back. One that does not come in time (504, outcome `ran`) says
/// nothing yet: `Holds` shows what is under way, and the request id tells how it ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TransferRequest {
    /// wallet that pays
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// wallet that receives
    #[schemars(transform = TRANSFER_ID.on())]
    pub to_id: String,
    /// how much to move, in whole units
    #[schemars(transform = AMOUNT.on())]
    pub amount: i64,
    /// note kept with both transactions
    #[schemars(transform = ANY_REFERENCE.on())]
    pub reference: String,
    /// show it in both wallets' Transactions
    pub visible: bool,
    /// repeat-safe key of this transfer: within 7 days it counts once
    #[schemars(transform = IDEMPOTENCY_KEY.on())]
    pub idempotency_key: String,
}

/// Both wallets have it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TransferResponse {}

/// An amount that left a wallet and is not known to have arrived: in no balance, and it cannot be captured or voided.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InFlight {
    /// `metadata.transfer_id` of its transactions
    pub transfer_id: String,
    /// wallet that receives
    pub to_id: String,
    /// how much
    pub amount: i64,
    /// note kept with both transactions
    pub reference: String,
    /// when it left
    pub created: Rfc3339,
}

/// Take in what another wallet sends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AcceptRequest {
    /// wallet that receives
    #[schemars(transform = TRANSFER_ID.on())]
    pub to_id: String,
    /// wallet that pays
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// what both transactions say in their metadata
    #[schemars(transform = TRANSFER_ID.on())]
    pub transfer_id: String,
    /// how much
    #[schemars(transform = AMOUNT.on())]
    pub amount: i64,
    /// note kept with the transaction
    #[schemars(transform = ANY_REFERENCE.on())]
    pub reference: String,
    /// show it in Transactions
    pub visible: bool,
}

/// It is credited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AcceptResponse {}

/// Hear that what was sent has arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FinishRequest {
    /// wallet that paid
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// which transfer
    #[schemars(transform = TRANSFER_ID.on())]
    pub transfer_id: String,
}

/// It is in flight no more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FinishResponse {}

/// Take back what the other wallet refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RefundRequest {
    /// wallet that paid
    #[schemars(transform = TRANSFER_ID.on())]
    pub from_id: String,
    /// which transfer
    #[schemars(transform = TRANSFER_ID.on())]
    pub transfer_id: String,
}

/// It is credited again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefundResponse {}
