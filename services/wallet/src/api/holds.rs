//! The API types for holds, which reserve an amount until it is captured, voided or expires.

use super::{AMOUNT, ID, IDEMPOTENCY_KEY, INVALID_AMOUNT, InFlight, METADATA, REFERENCE};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::Rfc3339;
use wire::limits::Bound;

/// The most open holds that a wallet can have.
pub const HOLDS_MAX: usize = 100;
/// The longest and the default lifetime of a hold, in seconds.
pub const HOLD_SECS_MAX: i64 = 30 * 86_400;
pub const HOLD_SECS: i64 = 7 * 86_400;

const HOLD_ID: Bound = Bound::bytes(1, 64);
const CAPTURED: Bound = Bound::range(0, i64::MAX).refused(INVALID_AMOUNT, "invalid amount");
const HOLD_TTL: Bound = Bound::range(1, HOLD_SECS_MAX).or_zero("7 days");

/// An amount that is reserved until it is captured, voided or expires.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Hold {
    /// The hold's id.
    pub id: String,
    /// The reserved amount.
    pub amount: i64,
    /// A note that is stored with the transaction when the hold is captured.
    pub reference: String,
    /// The time at which the hold was made.
    pub created: Rfc3339,
    /// The time at which the hold expires.
    pub expires: Rfc3339,
}

/// Reserve an amount for a later Capture. It is released when the hold expires.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AuthorizeRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The amount to hold, in whole units.
    #[schemars(transform = AMOUNT.on())]
    pub amount: i64,
    /// A note that is stored with the hold and its transaction.
    #[schemars(transform = REFERENCE.on())]
    pub reference: String,
    /// Whether Transactions lists the captured transaction by default.
    pub visible: bool,
    /// The lifetime of the hold, in seconds.
    #[schemars(transform = HOLD_TTL.on())]
    pub ttl: i64,
    /// A key that makes the call safe to repeat. Within 7 days, calls with the same key count once.
    #[schemars(transform = IDEMPOTENCY_KEY.on())]
    pub idempotency_key: String,
    /// Metadata that is stored with the transaction.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
}

/// The amount is held.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuthorizeResponse {
    /// The hold.
    pub hold: Hold,
    /// The amount that can now be spent.
    pub available: i64,
}

/// Take all or part of a held amount, and release the rest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CaptureRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The hold's id, as returned by Authorize.
    #[schemars(transform = HOLD_ID.on())]
    pub hold_id: String,
    /// The amount to take, up to the held amount. With 0, all of it is taken.
    #[schemars(transform = CAPTURED.on())]
    pub amount: i64,
    /// A key that makes the call safe to repeat. Within 7 days, calls with the same key count once.
    #[schemars(transform = IDEMPOTENCY_KEY.on())]
    pub idempotency_key: String,
}

/// The balance after the capture.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CaptureResponse {
    /// The balance.
    pub balance: i64,
}

/// Cancel a hold and release its amount.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VoidRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The hold's id, as returned by Authorize.
    #[schemars(transform = HOLD_ID.on())]
    pub hold_id: String,
}

/// The hold is cancelled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VoidResponse {
    /// The amount that can now be spent.
    pub available: i64,
}

/// List a wallet's open holds and its outgoing transfers that are still in flight.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HoldsRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Up to 100 open holds and 1,000 transfers in flight, both oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldsResponse {
    /// The holds.
    pub holds: Vec<Hold>,
    /// The transfers from this wallet that are not known to have arrived.
    pub in_flight: Vec<InFlight>,
}
