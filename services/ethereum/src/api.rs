//! The endpoints, types, limits and errors of the `ethereum` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { ethereum [BuiltIn]:
    [Grantable, SpendsMoney] reads Handler Balance(BalanceRequest) -> BalanceResponse;
    [Grantable, SpendsMoney] Handler Broadcast(BroadcastRequest) -> BroadcastResponse;
    [Grantable, SpendsMoney] reads Handler Transaction(TransactionRequest) -> TransactionResponse;
    internal Command Claim(ClaimRequest) -> ClaimResponse, key(broadcasts, "the account, which has only one");
}

fn broadcasts(_: &ClaimRequest) -> String {
    "broadcasts".into()
}

/// The most bytes of a signed transaction, which is also the limit of Geth's transaction pool.
pub const TRANSACTION_BYTES_MAX: usize = 128 << 10;

/// The address is missing, malformed, or has a wrong checksum.
pub const INVALID_ADDRESS: Reason = Reason::bad_request("invalid_address");
/// The hash is missing, or is not `0x` and 64 hex digits.
pub const INVALID_HASH: Reason = Reason::bad_request("invalid_hash");
/// The transaction is missing, too large, or not hex.
pub const INVALID_HEX: Reason = Reason::bad_request("invalid_hex");
/// The Ethereum node does not know the transaction.
pub const TRANSACTION_NOT_FOUND: Reason = Reason::not_found("transaction_not_found");
/// The Ethereum node has rejected the transaction. The detail gives its reason.
pub const TRANSACTION_REJECTED: Reason = Reason::bad_request("transaction_rejected");

const ADDRESS: Bound =
    Bound::bytes(1, 128).missing(INVALID_ADDRESS, "missing address").refused(INVALID_ADDRESS, "invalid address");
const HASH: Bound = Bound::bytes(1, 128).missing(INVALID_HASH, "missing hash").refused(INVALID_HASH, "invalid hash");
const HEX: Bound = Bound::bytes(1, 2 * TRANSACTION_BYTES_MAX + 64).missing(INVALID_HEX, "missing hex");

api_types! {
    /// Get the balance of an address.
    pub struct BalanceRequest {
        /// `0x` and 40 hex digits. Mixed case must be a valid EIP-55 checksum.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
    }

    /// The balance in the latest block.
    pub struct BalanceResponse {
        /// The balance in wei, or 9223372036854775807 (about 9.22 ether) if it is larger. Prefer `wei`.
        pub balance: i64,
        /// The exact balance in wei.
        pub wei: String,
        /// The exact balance in ether.
        pub ether: String,
        /// Whether the balance is too large for the field `balance`.
        pub saturated: bool,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Send a signed transaction to the network.
    pub struct BroadcastRequest {
        /// The signed transaction, as `0x` and hex digits.
        #[schemars(transform = HEX.on())]
        pub hex: String,
    }

    /// The Ethereum node has the transaction, which may not be mined yet.
    pub struct BroadcastResponse {
        /// The transaction's hash.
        pub hash: String,
    }

    /// Get a transaction.
    pub struct TransactionRequest {
        /// The transaction's hash, as `0x` and 64 hex digits.
        #[schemars(transform = HASH.on())]
        pub hash: String,
    }

    /// A transaction. Numbers are in hex with `0x`, and a field that it does not have is empty.
    pub struct TransactionResponse {
        /// Its hash.
        pub hash: String,
        /// The hash of its block. It is empty while the transaction is pending.
        pub block_hash: String,
        /// The number of its block.
        pub block_number: String,
        /// The sender.
        pub from_address: String,
        /// The most gas that it may use.
        pub gas: String,
        /// The price of a unit of gas, in wei.
        pub gas_price: String,
        /// The most that it pays for a unit of gas, in wei.
        pub max_fee_per_gas: String,
        /// The most that it tips for a unit of gas, in wei.
        pub max_priority_fee_per_gas: String,
        /// The call data.
        pub input: String,
        /// The number of the sender's earlier transactions.
        pub nonce: String,
        /// The recipient. It is empty if the transaction creates a contract.
        pub to_address: String,
        /// Its position in the block.
        pub tx_index: String,
        /// The amount sent, in wei.
        pub value: String,
        /// The transaction type, which determines its format.
        pub r#type: String,
        /// The id of its chain.
        pub chain_id: String,
        /// The recovery value of the signature.
        pub v: String,
        /// The first half of the signature.
        pub r: String,
        /// The second half of the signature.
        pub s: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Bind the caller's request id to one transaction.
    pub struct ClaimRequest {
        /// The transaction's hash.
        #[schemars(transform = HASH.on())]
        pub hash: String,
    }

    /// The request id belongs to this transaction.
    pub struct ClaimResponse {}
}
