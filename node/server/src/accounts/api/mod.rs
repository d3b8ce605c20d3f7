//! The public endpoints of the `account` service, with their request and response types.

mod previews;
mod recent;

pub use previews::*;
pub use recent::*;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::{Bound, CURSOR_BYTES_MAX};
use wire::{Reason, Rfc3339 as Time, endpoints};

endpoints! { account:
    [NeedsNoScope] Local Whoami(WhoamiRequest) -> Actor;
    [ChangesDefinitions] Command Create(CreateRequest) -> Account, key account;
    [ChangesDefinitions] frees Command Update(UpdateRequest) -> Account, key account;
    [SelfService] Query Read(ReadRequest) -> Account, key account;
    Gather List(ListRequest) -> ListResponse, page(accounts: Account, 100..1000);
    [ChangesDefinitions] frees Command Delete(DeleteRequest) -> Account, key account;
    [SelfService, RevealsCredentials, ChangesDefinitions, ReplyKeptFor(600)]
    sensitive Command CreateToken(CreateTokenRequest) -> CreateTokenResponse, key account;
    [SelfService, RevealsCredentials, ChangesDefinitions, ReplyKeptFor(600)]
    sensitive Command CreatePublishableToken(CreatePublishableTokenRequest) -> CreateTokenResponse, key account;
    [SelfService] Query ListTokens(ListTokensRequest) -> ListTokensResponse, key account;
    [SelfService, ChangesDefinitions] frees Command RevokeToken(RevokeTokenRequest) -> Done, key account;
    [SelfService, RevealsCredentials, ChangesDefinitions, ReplyKeptFor(600)]
    sensitive Command CreatePreview(CreatePreviewRequest) -> CreatePreviewResponse, key account;
    [SelfService, ChangesDefinitions] frees Command DeletePreview(DeletePreviewRequest) -> Done, key account;
    [SelfService] Query Usage(UsageRequest) -> UsageResponse, key account;
    [SelfService] Local RecentCalls(RecentCallsRequest) -> RecentCallsResponse;
    [SelfService] Local ReadTrace(ReadTraceRequest) -> ReadTraceResponse;
    Query Audit(AuditRequest) -> AuditResponse, key(audit_log, "the audit log");
}

/// Returns the key of the entity that holds the audit log. No account can have this name.
pub(super) fn audit_log<R>(_: &R) -> String {
    "_audit".into()
}

/// The name is not valid for an account.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// A scope or quota names a service or endpoint that does not exist.
pub const BAD_SCOPE: Reason = Reason::bad_request("bad_scope");
/// The token's scopes do not allow the call.
pub const FORBIDDEN: Reason = Reason::forbidden("insufficient_scope");
/// The account is suspended or deleted.
pub const SUSPENDED: Reason = Reason::forbidden("account_suspended");
/// The account stores more than its quota, so only reads and deletes are accepted.
pub const STORAGE_QUOTA: Reason = Reason::forbidden("storage_quota");
/// The account or token does not exist.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// An account has or had this name.
pub const EXISTS: Reason = Reason::conflict("exists");
/// The account has [`TOKENS_MAX`] tokens.
pub const TOO_MANY_TOKENS: Reason = Reason::conflict("too_many_tokens");
/// The account is over its quota of calls per second or of concurrent calls.
pub const RATE_LIMITED: Reason = Reason::too_many("rate_limited");

/// The most tokens that an account can have at a time.
pub const TOKENS_MAX: usize = 500;
/// How many days usage and the audit log are kept.
pub const DAYS_KEPT: i64 = 400;

const NAME: Bound = Bound::bytes(0, 64);
const GIVEN: Bound = Bound::bytes(1, 64);
const TEXT: Bound = Bound::bytes(0, 256);
const CURSOR: Bound = Bound::bytes(0, CURSOR_BYTES_MAX);
const SCOPES: Bound = Bound::items(1, 128).each(&GIVEN);
const QUOTAS: Bound = Bound::items(0, 128);
const COUNT: Bound = Bound::range(0, 1_000_000_000);
const BYTES: Bound = Bound::range(0, i64::MAX);
const DAYS: Bound = Bound::range(0, DAYS_KEPT);

/// An account, which is a tenant with its own data, tokens and quotas.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    /// The account's name.
    pub account: String,
    /// A note on what the account is for.
    pub description: String,
    /// Whether the account's tokens and public links are refused. Its data is kept.
    pub suspended: bool,
    /// Whether the account is deleted. Its name can never be used again.
    pub deleted: bool,
    /// Whether the deleted account's data is gone. Until then the account is listed, and `Delete` resumes the erasure.
    pub erased: bool,
    /// The account's quotas.
    pub quotas: Vec<Quota>,
    /// The stored bytes as last measured. They are measured only while the account has a quota of bytes.
    pub stored: Vec<Stored>,
    /// When the account was created, or null for the built-in account.
    pub created: Option<Time>,
}

/// The limits of an account. A limit of 0 means no limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Quota {
    /// The service that the limits apply to. Empty means all services together.
    #[schemars(transform = NAME.on())]
    pub service: String,
    /// The most calls per second across the cluster. One second's worth may arrive at once.
    #[schemars(transform = COUNT.on())]
    pub calls_per_second: i64,
    /// The most concurrent calls and streams on each node.
    #[schemars(transform = COUNT.on())]
    pub in_flight: i64,
    /// The most bytes stored, counting one replica. They are measured every few seconds, so writes in between can
    /// exceed the limit.
    #[schemars(transform = BYTES.on())]
    pub bytes: i64,
}

/// How much of an account's data one service stores.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Stored {
    /// The service's name, or `~replies` for the replies that are kept for request ids.
    pub service: String,
    /// The bytes of keys and values.
    pub bytes: i64,
}

/// A token as it was created, without its secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IssuedToken {
    /// The id by which the token is revoked.
    pub id: String,
    /// A note on what the token is for.
    pub description: String,
    /// What the token may call.
    pub scopes: Vec<String>,
    /// When the token was created.
    pub created: Time,
    /// When the token expires, or null if it never does.
    pub expires: Option<Time>,
    /// When the token was last used, to about ten seconds, or null if it never was.
    pub last_used: Option<Time>,
}

/// The identity of a caller.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Actor {
    /// The account that the caller acts for.
    pub account: String,
    /// The id of the caller's token, or `root` for the cluster token.
    pub token: String,
    /// What the token may call.
    pub scopes: Vec<String>,
    /// When the token expires, or null if it never does.
    pub expires: Option<Time>,
}

/// An empty reply.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Done {}

/// Returns the account, scopes and expiry of the caller's token.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WhoamiRequest {}

/// Creates an account. Needs the scope `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The account's name, of up to 32 lowercase letters, digits and hyphens.
    #[schemars(transform = GIVEN.on())]
    pub account: String,
    /// A note on what the account is for.
    #[schemars(transform = TEXT.on())]
    pub description: String,
    /// The account's quotas.
    #[schemars(transform = QUOTAS.on())]
    pub quotas: Vec<Quota>,
    /// The caller. The node sets this field and ignores the value that is sent.
    pub by: Option<Actor>,
}

/// Reads an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The account. Empty means the caller's own.
    #[schemars(transform = NAME.on())]
    pub account: String,
}

/// Lists the accounts. Needs the scope `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// The most items to return.
    pub limit: i64,
    /// The cursor of the previous page. Empty starts at the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// A page of accounts, ordered by name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// The accounts, except those that are erased.
    pub accounts: Vec<Account>,
    /// The cursor for the next page, or empty if this is the last one.
    pub cursor: String,
}

/// Permanently deletes an account and all its data. Calling it again resumes an interrupted erasure. Needs the scope
/// `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The account's name.
    #[schemars(transform = GIVEN.on())]
    pub account: String,
    /// The caller. The node sets this field and ignores the value that is sent.
    pub by: Option<Actor>,
}

/// Creates a token. It can do no more than the caller's token, and does not outlive it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateTokenRequest {
    /// The account. Empty means the caller's own.
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// A note on what the token is for.
    #[schemars(transform = TEXT.on())]
    pub description: String,
    /// What the token may call, such as `wallet:read`, `wallet:write`, `wallet:Debit`, `wallet:*`, `*:read`, `*` (every
    /// service), `account:*` (tokens) or `admin`.
    #[schemars(transform = SCOPES.on())]
    pub scopes: Vec<String>,
    /// The token's lifetime in seconds. With 0 it lives as long as the caller's token.
    #[schemars(transform = COUNT.on())]
    pub ttl: i64,
    /// The caller. The node sets this field and ignores the value that is sent.
    pub by: Option<Actor>,
}

/// A new token.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateTokenResponse {
    /// The secret, which starts with `cmn_`. It cannot be read again later.
    pub secret: String,
    /// The token's id, scopes and times.
    pub token: IssuedToken,
}

/// Revokes a token. Within a second every node refuses it and ends its streams.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RevokeTokenRequest {
    /// The account. Empty means the caller's own.
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// The token's id.
    #[schemars(transform = GIVEN.on())]
    pub id: String,
    /// The caller. The node sets this field and ignores the value that is sent.
    pub by: Option<Actor>,
}

/// Returns the call counts of an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UsageRequest {
    /// The account. Empty means the caller's own.
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// How many days to return, including today. With 0 it is 30.
    #[schemars(transform = DAYS.on())]
    pub days: i64,
    /// The most items to return.
    pub limit: i64,
    /// The cursor of the previous page. Empty starts at the first page.
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// Call counts by day and endpoint. Other nodes report their counts every ten seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UsageResponse {
    /// The counts, oldest first.
    pub usage: Vec<Usage>,
    /// The cursor for the next page, or empty if this is the last one.
    pub cursor: String,
}

/// The calls of one endpoint on one day.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Usage {
    /// The start of the day, in UTC.
    pub day: Time,
    /// The endpoint, such as `wallet.Credit`.
    pub endpoint: String,
    /// How many calls were admitted and answered.
    pub calls: i64,
    /// How many of those calls ended with an error.
    pub errors: i64,
}

wire::api_types! {
    /// Changes an account. Fields that are left out keep their values. Needs the scope `admin`.
    pub struct UpdateRequest {
        /// The account's name.
        #[schemars(transform = GIVEN.on())]
        pub account: String,
        /// A new note on what the account is for.
        #[schemars(transform = TEXT.on())]
        pub description: Option<String>,
        /// Whether to refuse the account's tokens and public links, and to stop its timers and jobs.
        pub suspended: Option<bool>,
        /// Quotas to set. Each replaces the quota of its service, and one whose limits are all 0 removes it.
        #[schemars(transform = QUOTAS.on())]
        pub quotas: Vec<Quota>,
        /// The caller. The node sets this field and ignores the value that is sent.
        pub by: Option<Actor>,
    }

    /// Creates a token that is safe in a web page, because it reaches only what is open to end users.
    /// It can do no more than the caller's token, and does not outlive it.
    pub struct CreatePublishableTokenRequest {
        /// The account. Empty means the caller's own.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// A note on what the token is for.
        #[schemars(transform = TEXT.on())]
        pub description: String,
        /// The services that the page and its signed-in users may call, such as `user`, `db` or `wallet:read`.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// The token's lifetime in seconds. With 0 it lives as long as the caller's token.
        #[schemars(transform = COUNT.on())]
        pub ttl: i64,
        /// The caller. The node sets this field and ignores the value that is sent.
        pub by: Option<Actor>,
    }

    /// Lists the tokens of an account.
    pub struct ListTokensRequest {
        /// The account. Empty means the caller's own.
        #[schemars(transform = NAME.on())]
        pub account: String,
    }

    /// A token, without its secret.
    pub struct Token {
        /// The id by which the token is revoked.
        pub id: String,
        /// A note on what the token is for.
        pub description: String,
        /// What the token may call.
        pub scopes: Vec<String>,
        /// When the token was created.
        pub created: Time,
        /// When the token expires, or null if it never does.
        pub expires: Option<Time>,
        /// When the token was last used, to about ten seconds, or null if it never was.
        pub last_used: Option<Time>,
        /// Whether the token is for web pages, and reaches only what is open to end users.
        pub publishable: bool,
    }

    /// The tokens that are neither revoked nor expired.
    pub struct ListTokensResponse {
        /// The tokens, oldest first.
        pub tokens: Vec<Token>,
    }

    /// Reads the audit log. Needs the scope `admin`.
    pub struct AuditRequest {
        /// The most items to return.
        pub limit: i64,
        /// The cursor of the previous page. Empty starts at the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// One entry of the audit log.
    pub struct AuditEntry {
        /// When the action happened.
        pub at: Time,
        /// Who did it, as `account/token id`.
        pub by: String,
        /// The endpoint that was called, such as `account.CreateToken`.
        pub action: String,
        /// What the action was applied to.
        pub detail: String,
        /// The IP address of the client, or empty if it was not recorded.
        pub address: String,
    }

    /// A page of the changes that were made to accounts, tokens and nodes.
    pub struct AuditResponse {
        /// The entries, newest first.
        pub entries: Vec<AuditEntry>,
        /// The cursor for the next page, or empty if this is the last one.
        pub cursor: String,
    }
}
