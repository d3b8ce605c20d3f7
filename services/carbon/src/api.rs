//! The endpoints, types, limits and errors of the `carbon` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { carbon [BuiltIn]:
    [Grantable, SpendsMoney] Handler Offset(OffsetRequest) -> OffsetResponse;
    [Grantable] Query Purchases(PurchasesRequest) -> PurchasesResponse, key(ledger, "the account, which has only one");
    internal Command Begin(BeginRequest) -> BeginResponse, key(ledger, "the account, which has only one");
    internal Handler Buy(BuyRequest) -> BuyResponse;
    internal Command Finish(FinishRequest) -> FinishResponse, key(ledger, "the account, which has only one");
    internal Command Abandon(AbandonRequest) -> AbandonResponse, key(ledger, "the account, which has only one");
    internal Query Read(ReadRequest) -> ReadResponse, key(ledger, "the account, which has only one");
}

/// Returns the key of the single entity that stores and numbers an account's purchases.
fn ledger<R>(_: &R) -> String {
    "purchases".into()
}

/// The provider has not answered yet. Repeat the call with the same request id.
pub const PURCHASE_IN_PROGRESS: Reason = Reason::conflict("purchase_in_progress");
/// The provider may or may not have sold the offset, and is not asked again.
pub const PURCHASE_UNKNOWN: Reason = Reason::timeout("purchase_unknown");

const NUMBER: Bound = Bound::range(0, 1000);
const ID: Bound = Bound::any();
const TEXT: Bound = Bound::bytes(0, 64 << 10);

api_types! {
    /// Buy a carbon offset, at most once for each request id.
    pub struct OffsetRequest {
        /// The kilograms of carbon dioxide to offset. The default is 1.
        #[schemars(transform = NUMBER.on())]
        pub number: i32,
    }

    /// What was bought.
    pub struct OffsetResponse {
        /// The kilograms bought.
        pub units: i32,
        /// `KG`.
        pub metric: String,
        /// The same amount in tonnes.
        pub tonnes: f64,
        /// The projects that the money goes to.
        pub projects: Vec<Project>,
        /// The number of the purchase in this account.
        pub purchase_id: i64,
        /// The exact price.
        pub cost: String,
        /// The currency of the price.
        pub currency: String,
        /// Whether the purchase was made in the provider's test mode, in which nothing is paid or offset.
        pub test: bool,
    }

    /// A project that an offset pays for.
    pub struct Project {
        /// Its name.
        pub name: String,
        /// Its share of the purchase.
        pub percentage: f64,
        /// Its share in tonnes.
        pub tonnes: f64,
    }

    /// List your purchases, newest first.
    pub struct PurchasesRequest {
        /// The most purchases to return. The default is 100.
        #[schemars(transform = Bound::up_to(100).on())]
        pub limit: i64,
        /// Lists only purchases with a lower id. Pass the last id of the previous page.
        #[schemars(transform = ID.on())]
        pub before: i64,
    }

    /// A page of purchases.
    pub struct PurchasesResponse {
        /// The purchases.
        pub purchases: Vec<Purchase>,
    }

    /// An attempt to buy an offset.
    pub struct Purchase {
        /// Its number in this account.
        pub purchase_id: i64,
        /// When it began.
        pub created: Time,
        /// The kilograms asked for.
        pub number: i32,
        /// `pending`, `done`, `failed` if nothing was bought, or `unknown`.
        pub status: String,
        /// Why the purchase failed, or why its outcome is unknown.
        pub error: String,
        /// What was bought, if it is done.
        pub receipt: Option<OffsetResponse>,
    }

    /// Record a purchase and start its job.
    pub struct BeginRequest {
        /// The kilograms.
        #[schemars(transform = NUMBER.on())]
        pub number: i32,
    }

    /// The recorded purchase.
    pub struct BeginResponse {
        /// Its number.
        pub id: i64,
    }

    /// Call the provider.
    pub struct BuyRequest {
        /// The number of the purchase.
        #[schemars(transform = ID.on())]
        pub id: i64,
        /// The kilograms.
        #[schemars(transform = NUMBER.on())]
        pub number: i32,
    }

    /// The job has ended.
    pub struct BuyResponse {}

    /// Record the provider's answer.
    pub struct FinishRequest {
        /// The number of the purchase.
        #[schemars(transform = ID.on())]
        pub id: i64,
        /// The receipt or the refusal, as JSON.
        #[schemars(transform = Bound::bytes(0, 60 << 10).on())]
        pub answer: String,
    }

    /// The answer is recorded.
    pub struct FinishResponse {}

    /// Record that the outcome of a purchase is unknown.
    pub struct AbandonRequest {
        /// The number of the purchase.
        #[schemars(transform = ID.on())]
        pub id: i64,
        /// The last error of its job.
        #[schemars(transform = TEXT.on())]
        pub why: String,
    }

    /// The purchase is marked as `unknown`.
    pub struct AbandonResponse {}

    /// Read a purchase.
    pub struct ReadRequest {
        /// Its number.
        #[schemars(transform = ID.on())]
        pub id: i64,
    }

    /// A purchase.
    pub struct ReadResponse {
        /// The purchase.
        pub purchase: Purchase,
        /// The status code of the refusal, if the purchase has failed.
        pub code: u32,
        /// The reason of the refusal.
        pub reason: String,
        /// How long to wait before a retry, according to the refusal.
        pub retry_after_ms: u32,
    }
}
