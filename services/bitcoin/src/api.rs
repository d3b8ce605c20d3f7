//! The endpoints, types, limits and errors of the `bitcoin` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { bitcoin [BuiltIn]:
    [Grantable] reads Handler Lookup(LookupRequest) -> LookupResponse;
    [Grantable] reads Handler Price(PriceRequest) -> PriceResponse;
    [Grantable] reads Handler Balance(BalanceRequest) -> BalanceResponse;
    [Grantable] reads Handler Transaction(TransactionRequest) -> TransactionResponse;
}

/// The address is missing, malformed, or has a wrong checksum.
pub const INVALID_ADDRESS: Reason = Reason::bad_request("invalid_address");
/// The hash is missing, or is not 64 hex digits.
pub const INVALID_HASH: Reason = Reason::bad_request("invalid_hash");
/// The provider has no price in this currency.
pub const UNSUPPORTED_SYMBOL: Reason = Reason::bad_request("unsupported_symbol");
/// The provider does not know the transaction.
pub const TRANSACTION_NOT_FOUND: Reason = Reason::not_found("transaction_not_found");

const ADDRESS: Bound =
    Bound::bytes(1, 128).missing(INVALID_ADDRESS, "missing address").refused(INVALID_ADDRESS, "invalid address");
const HASH: Bound = Bound::bytes(1, 128).missing(INVALID_HASH, "missing hash").refused(INVALID_HASH, "invalid hash");

api_types! {
    /// Get the totals and transactions of an address.
    pub struct LookupRequest {
        /// An address of the main network, which starts with `1`, `3` or `bc1`.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
        /// The most transactions to return. The default and the maximum are 50.
        #[schemars(transform = Bound::up_to(i32::MAX as i64).on())]
        pub limit: i32,
        /// How many transactions to skip.
        #[schemars(transform = Bound::up_to(500).on())]
        pub offset: i32,
    }

    /// The totals and transactions of an address.
    pub struct LookupResponse {
        /// The address.
        pub address: String,
        /// The hash or witness program in the address, in hex.
        pub hash: String,
        /// The number of transactions, including unconfirmed ones.
        pub num_tx: i64,
        /// The number of confirmed outputs that no confirmed transaction spends.
        pub num_unredeemed: i64,
        /// The satoshi received in confirmed transactions.
        pub total_received: i64,
        /// The satoshi spent in confirmed transactions.
        pub total_sent: i64,
        /// The confirmed balance in satoshi.
        pub final_balance: i64,
        /// The transactions, newest first.
        pub transactions: Vec<Transaction>,
        /// The net effect of unconfirmed transactions, in satoshi.
        pub unconfirmed: i64,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the price of one bitcoin.
    pub struct PriceRequest {
        /// The currency, such as `EUR` or `BTCEUR`. The default is `USD`.
        #[schemars(transform = Bound::bytes(0, 16).on())]
        pub symbol: String,
    }

    /// The price of one bitcoin.
    pub struct PriceResponse {
        /// The currency.
        pub symbol: String,
        /// The price.
        pub price: f64,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the balance of an address.
    pub struct BalanceRequest {
        /// An address of the main network, which starts with `1`, `3` or `bc1`.
        #[schemars(transform = ADDRESS.on())]
        pub address: String,
    }

    /// The balance of an address.
    pub struct BalanceResponse {
        /// The confirmed balance in satoshi.
        pub balance: i64,
        /// The net effect of unconfirmed transactions, in satoshi.
        pub unconfirmed: i64,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get a transaction.
    pub struct TransactionRequest {
        /// The transaction's id, as 64 hex digits.
        #[schemars(transform = HASH.on())]
        pub hash: String,
    }

    /// A transaction.
    pub struct TransactionResponse {
        /// The transaction's id.
        pub hash: String,
        /// The version of its format.
        pub version: i64,
        /// The number of inputs.
        pub vin_sz: i64,
        /// The number of outputs.
        pub vout_sz: i64,
        /// The block height or time before which it cannot be mined.
        pub lock_time: i64,
        /// Its size in bytes.
        pub size: i64,
        /// Always empty, because the provider does not say who relayed it.
        pub relay: String,
        /// The height of its block, or 0 if it is unconfirmed.
        pub block_height: i64,
        /// The same as `block_height`.
        pub block_index: i64,
        /// Always false. The provider does not list conflicting transactions.
        pub double_spend: bool,
        /// Its size in weight units.
        pub weight: i64,
        /// The fee in satoshi.
        pub fee: i64,
        /// Always 0. Use `hash`.
        pub tx_index: i64,
        /// The inputs of the transaction.
        pub inputs: Vec<Input>,
        /// The outputs of the transaction.
        pub outputs: Vec<Output>,
        /// Whether it is in a block.
        pub confirmed: bool,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// A transaction of an address.
    pub struct Transaction {
        /// The transaction's id.
        pub hash: String,
        /// The version of its format.
        pub version: i64,
        /// The number of inputs.
        pub vin_sz: i64,
        /// The number of outputs.
        pub vout_sz: i64,
        /// The block height or time before which it cannot be mined.
        pub lock_time: i64,
        /// Its size in bytes.
        pub size: i64,
        /// Always empty, because the provider does not say who relayed it.
        pub relay: String,
        /// The height of its block, or 0 if it is unconfirmed.
        pub block_height: i64,
        /// The same as `block_height`.
        pub block_index: i64,
        /// Always false. The provider does not list conflicting transactions.
        pub double_spend: bool,
        /// Its size in weight units.
        pub weight: i64,
        /// The fee in satoshi.
        pub fee: i64,
        /// Always 0. Use `hash`.
        pub tx_index: i64,
        /// The inputs of the transaction.
        pub inputs: Vec<Input>,
        /// The outputs of the transaction.
        pub outputs: Vec<Output>,
        /// Its net effect on the address, in satoshi.
        pub result: i64,
        /// The balance of the address after it, in satoshi.
        pub balance: i64,
        /// Whether it is in a block.
        pub confirmed: bool,
    }

    /// An input of a transaction.
    pub struct Input {
        /// The output that it spends. All of its fields are empty for newly mined coins.
        pub prev_out: Prev,
        /// The unlocking script, in hex.
        pub script: String,
    }

    /// An earlier output that an input spends.
    pub struct Prev {
        /// The amount in satoshi.
        pub value: i64,
        /// The address that held it, if it has one.
        pub address: String,
        /// Always 0. Use `hash`.
        pub tx_index: i64,
        /// Its position in the outputs of its transaction.
        pub n: i64,
        /// Whether it is spent.
        pub spent: bool,
        /// The locking script, in hex.
        pub script: String,
        /// The id of its transaction.
        pub hash: String,
    }

    /// An output of a transaction.
    pub struct Output {
        /// The id of its transaction.
        pub hash: String,
        /// The amount in satoshi.
        pub value: i64,
        /// The locking script, in hex.
        pub script: String,
        /// The address that it pays, if it has one.
        pub address: String,
        /// Always 0. Use `hash`.
        pub tx_index: i64,
        /// Whether the output is spent. `Lookup` leaves this null, because finding out would take one more call to the
        /// provider for each transaction.
        pub spent: Option<bool>,
    }
}
