//! The public API of the `wallet` service. Amounts are whole numbers in the caller's smallest unit. A wallet's currency
//! is only a label, and nothing is converted.

pub(crate) mod audit;
mod holds;
mod statement;
mod transfer;

pub use holds::*;
pub use statement::*;
pub use transfer::*;

use audit::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { wallet [BuiltIn, InPackages]:
    [Grantable] Command Create(CreateRequest) -> CreateResponse, key id or new;
    [Grantable, NeverEmpty("id")] Query Read(ReadRequest) -> ReadResponse, key id or "default";
    [Grantable, NeverEmpty("id")] Query Balance(BalanceRequest) -> BalanceResponse, key id or "default";
    [Grantable, SpendsMoney, NeverEmpty("id")] Command Credit(CreditRequest) -> CreditResponse, key id or "default";
    [Grantable, SpendsMoney, OnlyCharges, NeverEmpty("id")]
    Command Debit(DebitRequest) -> DebitResponse, key id or "default";
    [Grantable, SpendsMoney] settles Command Transfer(TransferRequest) -> TransferResponse, key from_id;
    [Grantable, NeverEmpty("id"), NeverEmpty("reference")]
    Query Transactions(TransactionsRequest) -> TransactionsResponse, key id or "default";
    [Grantable] Gather List(ListRequest) -> ListResponse, page(accounts: Account, 100..1000);
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    [Grantable, SpendsMoney, OnlyCharges, NeverEmpty("id")]
    Command Authorize(AuthorizeRequest) -> AuthorizeResponse, key id or "default";
    [Grantable, SpendsMoney, NeverEmpty("id"), NeverEmpty("amount")]
    Command Capture(CaptureRequest) -> CaptureResponse, key id or "default";
    [Grantable, SpendsMoney, NeverEmpty("id")] Command Void(VoidRequest) -> VoidResponse, key id or "default";
    [Grantable, NeverEmpty("id")] Query Holds(HoldsRequest) -> HoldsResponse, key id or "default";
    [Grantable, NeverEmpty("id")] Query Statement(StatementRequest) -> StatementResponse, key id or "default";
    internal Command Accept(AcceptRequest) -> AcceptResponse, key to_id;
    internal Command Finish(FinishRequest) -> FinishResponse, key from_id;
    internal Command Refund(RefundRequest) -> RefundResponse, key from_id;
    internal Handler AuditLostWrites(AuditLostWritesRequest) -> AuditLostWritesResponse;
    internal Query Halves(HalvesRequest) -> HalvesResponse, key id;
    internal settles Command Flush(FlushRequest) -> FlushResponse, key id;
    internal settles Command Repair(RepairRequest) -> RepairResponse, key id;
    internal Command NoteReport(NoteReportRequest) -> RepairResponse, key id;
    internal Query WasReported(WasReportedRequest) -> WasReportedResponse, key id;
}

/// The wallet every account has without creating it.
pub const DEFAULT_ID: &str = "default";

/// The reference is empty.
pub const MISSING_REFERENCE: Reason = Reason::bad_request("missing_reference");
/// The amount is below 1 or above the held amount, or the new balance would not fit in an int64.
pub const INVALID_AMOUNT: Reason = Reason::bad_request("invalid_amount");
/// The wallet's available amount is less than the requested amount.
pub const INSUFFICIENT_CREDIT: Reason = Reason::bad_request("insufficient_credit");
/// The metadata has the key `transfer_id`, which is reserved for the transactions of transfers.
pub const RESERVED_METADATA: Reason = Reason::bad_request("reserved_metadata");
/// Delete was called without an id.
pub const MISSING_ID: Reason = Reason::bad_request("missing_id");
/// A transfer lacks `from_id` or `to_id`, or both are the same.
pub const MISSING_IDS: Reason = Reason::bad_request("missing_ids");
/// The statement has too many periods. Ask for a shorter time range or longer periods.
pub const TOO_MANY_PERIODS: Reason = Reason::bad_request("too_many_periods");
/// The sum of the credits or debits in this time range does not fit in an int64. Ask for a shorter range.
pub const TOTAL_OUT_OF_RANGE: Reason = Reason::bad_request("total_out_of_range");
/// There is no such wallet.
pub const INVALID_ACCOUNT: Reason = Reason::not_found("invalid_account");
/// There is no such hold: captured, voided, expired, or never made.
pub const INVALID_HOLD: Reason = Reason::not_found("invalid_hold");
/// A wallet with this id already exists.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// The idempotency key was used before with a different request.
pub const KEY_REUSED: Reason = Reason::conflict("key_reused");
/// The wallet has the maximum number of open holds.
pub const TOO_MANY_HOLDS: Reason = Reason::conflict("too_many_holds");
/// The wallet has open holds. Capture or void them before deleting it.
pub const HAS_HOLDS: Reason = Reason::conflict("has_holds");
/// A transfer from this wallet is in flight and may be refunded, so the wallet cannot be deleted yet.
pub const HAS_TRANSFERS: Reason = Reason::conflict("has_transfers");
/// The first transfer with this idempotency key is still in flight. Try again.
pub const IN_FLIGHT: Reason = Reason::conflict("in_flight");
/// The wallet has the maximum number of transfers in flight. Try again.
pub const TOO_MANY_TRANSFERS: Reason = Reason::too_many("too_many_transfers");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (MISSING_REFERENCE, "Set `reference` to a note on what the payment is for."),
    (
        INVALID_AMOUNT,
        "The amount must be at least 1, must keep the balance within 64 bits, and cannot exceed the hold that it \
         captures.",
    ),
    (
        INSUFFICIENT_CREDIT,
        "The wallet's available balance is below the amount. Add to it with wallet.Credit, or release holds with \
         wallet.Void.",
    ),
    (TOTAL_OUT_OF_RANGE, "A total does not fit into a 64-bit integer. Ask for a shorter period."),
    (INVALID_ACCOUNT, "No wallet has this id. Create it with wallet.Create."),
    (
        INVALID_HOLD,
        "The hold does not exist, or it was captured, voided or has expired. wallet.Holds lists the open ones.",
    ),
    (ALREADY_EXISTS, "A wallet with this id exists. Use it, or choose another id."),
    (KEY_REUSED, "This `idempotency_key` was already used for a different request. Use a new key for each payment."),
    (HAS_HOLDS, "The wallet has open holds. End them with wallet.Capture or wallet.Void first."),
];

/// The limits of request fields. They are enforced before a command runs, and shown in the documentation.
const ID: Bound = Bound::bytes(0, 128);
const ID_GIVEN: Bound = Bound::bytes(1, 128).missing(MISSING_ID, "Missing wallet id");
const TRANSFER_ID: Bound = Bound::bytes(1, 128).missing(MISSING_IDS, "missing ids");
const NAME: Bound = Bound::chars(0, 128);
const DESCRIPTION: Bound = Bound::chars(0, 1024);
const CURRENCY: Bound = Bound::chars(0, 16);
const OVERDRAFT: Bound = Bound::range(0, i64::MAX);
const AMOUNT: Bound = Bound::range(1, i64::MAX).refused(INVALID_AMOUNT, "invalid amount");
const REFERENCE: Bound = Bound::chars(1, 256).missing(MISSING_REFERENCE, "Missing reference");
const ANY_REFERENCE: Bound = Bound::chars(0, 256);
const IDEMPOTENCY_KEY: Bound = Bound::bytes(0, 255);
const METADATA: Bound = Bound::entries(0, 16).names(&Bound::chars(1, 64)).each(&Bound::chars(0, 256));
const CURSOR: Bound = Bound::bytes(0, 64);

/// A wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    /// The wallet's id.
    pub id: String,
    /// The wallet's name.
    pub name: String,
    /// The wallet's description.
    pub description: String,
    /// The balance. It is negative if the wallet is overdrawn.
    pub balance: i64,
    /// The unit of the amounts, such as EUR. It is empty if none was given.
    pub currency: String,
    /// How far below 0 the balance may go.
    pub overdraft_limit: i64,
}

/// A change to a balance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Transaction {
    /// The transaction's id.
    pub id: String,
    /// The time of the transaction, to the nanosecond.
    pub created: Rfc3339,
    /// The amount. It is positive for a credit and negative for a debit.
    pub amount: i64,
    /// The transaction's reference.
    pub reference: String,
    /// The transaction's metadata.
    pub metadata: BTreeMap<String, String>,
    /// The balance after the transaction.
    pub balance: i64,
    /// Whether Transactions lists it without `include_hidden`.
    pub visible: bool,
}

/// Create a wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The id of the new wallet. If it is empty, a UUID is generated.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The wallet's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The wallet's description.
    #[schemars(transform = DESCRIPTION.on())]
    pub description: String,
    /// The unit of the amounts, such as EUR or points. It is only a label, and nothing is converted.
    #[schemars(transform = CURRENCY.on())]
    pub currency: String,
    /// How far below 0 the balance may go.
    #[schemars(transform = OVERDRAFT.on())]
    pub overdraft_limit: i64,
}

/// The new wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateResponse {
    /// The wallet, with a balance of 0.
    pub account: Account,
}

/// Read a wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The requested wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReadResponse {
    /// The wallet.
    pub account: Account,
    /// The total amount of open holds.
    pub held: i64,
    /// The amount that can be spent: the balance minus the holds, plus the overdraft limit.
    pub available: i64,
}

/// Get a wallet's balance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BalanceRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The balance. It is 0 for a wallet that does not exist.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BalanceResponse {
    /// The balance.
    pub balance: i64,
    /// The total amount of open holds.
    pub held: i64,
    /// The amount that can be spent: the balance minus the holds, plus the overdraft limit.
    pub available: i64,
}

/// Add to a wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreditRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The amount to add, in whole units.
    #[schemars(transform = AMOUNT.on())]
    pub amount: i64,
    /// A note that is stored with the transaction.
    #[schemars(transform = REFERENCE.on())]
    pub reference: String,
    /// Whether Transactions lists the transaction by default.
    pub visible: bool,
    /// A key that makes the call safe to repeat. Within 7 days, calls with the same key count once.
    #[schemars(transform = IDEMPOTENCY_KEY.on())]
    pub idempotency_key: String,
    /// Metadata that is stored with the transaction.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
}

/// The balance after the credit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreditResponse {
    /// The balance.
    pub balance: i64,
}

/// Take an amount from a wallet, if that much is available.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DebitRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The amount to take, in whole units.
    #[schemars(transform = AMOUNT.on())]
    pub amount: i64,
    /// A note that is stored with the transaction.
    #[schemars(transform = REFERENCE.on())]
    pub reference: String,
    /// Whether Transactions lists the transaction by default.
    pub visible: bool,
    /// A key that makes the call safe to repeat. Within 7 days, calls with the same key count once.
    #[schemars(transform = IDEMPOTENCY_KEY.on())]
    pub idempotency_key: String,
    /// Metadata that is stored with the transaction.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
}

/// The balance after the debit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DebitResponse {
    /// The balance.
    pub balance: i64,
}

/// List a wallet's transactions, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TransactionsRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The page size. The default is 100.
    #[schemars(range(max = 1000))]
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
    /// List only transactions made at or after this time.
    pub from: Rfc3339,
    /// List only transactions made before this time.
    pub to: Rfc3339,
    /// List only transactions with exactly this reference.
    #[schemars(transform = ANY_REFERENCE.on())]
    pub reference: String,
    /// Also list the transactions that were not made visible.
    pub include_hidden: bool,
}

/// Transactions in the order in which they were committed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TransactionsResponse {
    /// The transactions.
    pub transactions: Vec<Transaction>,
    /// The cursor for the next page. It is empty on the last page. With a `reference` filter, a short page may not be
    /// the last.
    pub cursor: String,
}

/// List all wallets, in the order of their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The page size. The default is 100.
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of wallets with their balances. The wallet `default` is always listed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The wallets.
    pub accounts: Vec<Account>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Delete a wallet with its balance and transactions. The wallet `default` is only reset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The wallet's id. The wallet need not exist.
    #[schemars(transform = ID_GIVEN.on())]
    pub id: String,
}

/// The wallet is deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}
