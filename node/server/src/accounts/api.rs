//! What the world sees of `account`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::{Bound, CURSOR_BYTES_MAX};
use wire::{Reason, Rfc3339 as Time, endpoints};

endpoints! { account:
    Local   Whoami(WhoamiRequest) -> Actor;
    Command Create(CreateRequest) -> Account, key account;
    frees Command Update(UpdateRequest) -> Account, key account;
    Query   Read(ReadRequest)     -> Account, key account;
    Gather  List(ListRequest)     -> ListResponse, page(accounts: Account, 100..1000);
    frees Command Delete(DeleteRequest) -> Account, key account;
    sensitive Command CreateToken(CreateTokenRequest) -> CreateTokenResponse, key account;
    extends(CreateTokenRequest) sensitive Command CreateTokenV2(CreateTokenV2Request) -> CreateTokenResponse, key account;
    Query   ListTokens(ListTokensRequest) -> ListTokensResponse, key account;
    extends(ListTokensRequest) Query ListTokensV2(ListTokensV2Request) -> ListTokensV2Response, key account;
    frees Command RevokeToken(RevokeTokenRequest) -> Done, key account;
    Query   Usage(UsageRequest)   -> UsageResponse, key account;
    Query   Audit(AuditRequest)   -> AuditResponse, key(audit_log, "the audit log");
}

/// The one entity that holds the audit log; no account can have its name.
pub(super) fn audit_log<R>(_: &R) -> String {
    "_audit".into()
}

/// The name is none that an account can have.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// A scope or a quota names no service, or no endpoint of it.
pub const BAD_SCOPE: Reason = Reason::bad_request("bad_scope");
/// The token's scopes do not reach as far.
pub const FORBIDDEN: Reason = Reason::forbidden("insufficient_scope");
/// The account is suspended or deleted.
pub const SUSPENDED: Reason = Reason::forbidden("account_suspended");
/// The account stores more than its quota: only reads and deletes go on.
pub const STORAGE_QUOTA: Reason = Reason::forbidden("storage_quota");
/// No such account, or no such token of it.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// An account has or had this name.
pub const EXISTS: Reason = Reason::conflict("exists");
/// The account has [`TOKENS_MAX`] tokens.
pub const TOO_MANY_TOKENS: Reason = Reason::conflict("too_many_tokens");
/// More calls a second, or at once, than the account may make.
pub const RATE_LIMITED: Reason = Reason::too_many("rate_limited");

/// Live tokens of one account.
pub const TOKENS_MAX: usize = 500;
/// Days that usage and the audit log are kept.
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

/// A tenant.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    /// its name
    pub account: String,
    /// for people
    pub description: String,
    /// its tokens and links to its files are refused; its data stays
    pub suspended: bool,
    /// it is closed for good; the name is never given again
    pub deleted: bool,
    /// and its data is gone; until then it is listed, and `Delete` goes on
    pub erased: bool,
    /// its limits
    pub quotas: Vec<Quota>,
    /// as last measured; only while it has a quota of bytes
    pub stored: Vec<Stored>,
    /// none for the account that a cluster begins with
    pub created: Option<Time>,
}

/// Limits of an account; 0 = none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Quota {
    /// which service they are for; empty = all together
    #[schemars(transform = NAME.on())]
    pub service: String,
    /// over the whole cluster; a second's worth may come at once
    #[schemars(transform = COUNT.on())]
    pub calls_per_second: i64,
    /// calls and streams under way on each node
    #[schemars(transform = COUNT.on())]
    pub in_flight: i64,
    /// bytes stored, of one replica; measured every few seconds, so it can be overrun by what is written meanwhile
    #[schemars(transform = BYTES.on())]
    pub bytes: i64,
}

/// What a service holds of an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Stored {
    /// its name; `~replies`: what is kept under request ids
    pub service: String,
    /// of keys and values
    pub bytes: i64,
}

/// A token, without its secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Token {
    /// to revoke it by
    pub id: String,
    /// for people
    pub description: String,
    /// what it may do
    pub scopes: Vec<String>,
    /// when it was made
    pub created: Time,
    /// none = never
    pub expires: Option<Time>,
    /// to some ten seconds; none = never
    pub last_used: Option<Time>,
}

/// Who calls.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Actor {
    /// whom it acts for
    pub account: String,
    /// its token's id; `root` for the cluster's own
    pub token: String,
    /// what it may do
    pub scopes: Vec<String>,
    /// none = never
    pub expires: Option<Time>,
}

/// It is done.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Done {}

/// Tell what the caller's token is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WhoamiRequest {}

/// Make an account. Needs `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// its name: up to 32 small letters, digits and hyphens
    #[schemars(transform = GIVEN.on())]
    pub account: String,
    /// for people
    #[schemars(transform = TEXT.on())]
    pub description: String,
    /// its limits
    #[schemars(transform = QUOTAS.on())]
    pub quotas: Vec<Quota>,
    /// written by the door, whatever the caller says
    pub by: Option<Actor>,
}

/// Change an account; what is left out stays. Needs `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UpdateRequest {
    /// which one
    #[schemars(transform = GIVEN.on())]
    pub account: String,
    /// for people
    #[schemars(transform = TEXT.on())]
    pub description: Option<String>,
    /// refuse its tokens and links to its files, or no longer
    pub suspended: Option<bool>,
    /// each replaces that of its service; all 0 takes it away
    #[schemars(transform = QUOTAS.on())]
    pub quotas: Vec<Quota>,
    /// written by the door, whatever the caller says
    pub by: Option<Actor>,
}

/// Read an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// whose; empty = the caller's own
    #[schemars(transform = NAME.on())]
    pub account: String,
}

/// List the accounts. Needs `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// how many at most
    pub limit: i64,
    /// of the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// Accounts by name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// those that are not erased
    pub accounts: Vec<Account>,
    /// for the next page; empty = there is none
    pub cursor: String,
}

/// Erase an account and all its data, for good. Asked again it goes on where it broke off. Needs `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// which one
    #[schemars(transform = GIVEN.on())]
    pub account: String,
    /// written by the door, whatever the caller says
    pub by: Option<Actor>,
}

/// Make a token, which can do no more and lives no longer than the caller's own.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateTokenRequest {
    /// whose; empty = the caller's own
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// for people
    #[schemars(transform = TEXT.on())]
    pub description: String,
    /// `wallet:read`, `wallet:write`, `wallet:Debit`, `wallet:*`, `*:read`, `*` (every service), `account:*` (tokens), `admin`
    #[schemars(transform = SCOPES.on())]
    pub scopes: Vec<String>,
    /// seconds that it lives; 0 = as long as the caller's
    #[schemars(transform = COUNT.on())]
    pub ttl: i64,
    /// written by the door, whatever the caller says
    pub by: Option<Actor>,
}

/// A new token.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreateTokenResponse {
    /// `cmn_…`: told this once
    pub secret: String,
    /// what is kept of it
    pub token: Token,
}

/// List an account's tokens.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListTokensRequest {
    /// whose; empty = the caller's own
    #[schemars(transform = NAME.on())]
    pub account: String,
}

/// Live tokens.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListTokensResponse {
    /// oldest first
    pub tokens: Vec<Token>,
}

/// End a token: within a second no node takes it, and its streams end.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RevokeTokenRequest {
    /// whose; empty = the caller's own
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// the token's id
    #[schemars(transform = GIVEN.on())]
    pub id: String,
    /// written by the door, whatever the caller says
    pub by: Option<Actor>,
}

/// Count an account's calls.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UsageRequest {
    /// whose; empty = the caller's own
    #[schemars(transform = NAME.on())]
    pub account: String,
    /// how many days, today included; 0 = 30
    #[schemars(transform = DAYS.on())]
    pub days: i64,
    /// how many at most
    pub limit: i64,
    /// of the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// Calls by day and endpoint. Other nodes report theirs every ten seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UsageResponse {
    /// oldest first
    pub usage: Vec<Usage>,
    /// for the next page; empty = there is none
    pub cursor: String,
}

/// Calls of one endpoint on one day.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Usage {
    /// its first moment, in UTC
    pub day: Time,
    /// `wallet.Credit`
    pub endpoint: String,
    /// that were let in and answered
    pub calls: i64,
    /// of those, how many with an error
    pub errors: i64,
}

/// Read the audit log. Needs `admin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AuditRequest {
    /// how many at most
    pub limit: i64,
    /// of the page before; empty = from the start
    #[schemars(transform = CURSOR.on())]
    pub cursor: String,
}

/// What was done to accounts, tokens and nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AuditResponse {
    /// newest first
    pub entries: Vec<AuditEntry>,
    /// for the next page; empty = there is none
    pub cursor: String,
}

/// One act.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AuditEntry {
    /// when
    pub at: Time,
    /// `account/token id`
    pub by: String,
    /// `account.CreateToken`
    pub action: String,
    /// what it was done to
    pub detail: String,
}

wire::api_types! {
    /// Creates a token. It can do no more than the caller's token, and does not outlive it.
    pub struct CreateTokenV2Request {
        /// The account. Empty means the caller's own.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// A note on what the token is for.
        #[schemars(transform = TEXT.on())]
        pub description: String,
        /// What the token may call, such as `wallet:read`, `wallet:write`, `wallet:Debit`, `wallet:*`, `*:read`, `*`
        /// (every service), `account:*` (tokens) or `admin`.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// The token's lifetime in seconds. With 0 it lives as long as the caller's token.
        #[schemars(transform = COUNT.on())]
        pub ttl: i64,
        /// The caller. The node sets this field and ignores the value that is sent.
        pub by: Option<Actor>,
        /// Whether calls with this token are refused if they have any unknown field.
        pub strict: bool,
    }

    /// Lists the tokens of an account.
    pub struct ListTokensV2Request {
        /// The account. Empty means the caller's own.
        #[schemars(transform = NAME.on())]
        pub account: String,
    }

    /// The tokens that are neither revoked nor expired.
    pub struct ListTokensV2Response {
        /// The tokens, oldest first.
        pub tokens: Vec<TokenV2>,
    }

    /// A token, without its secret.
    pub struct TokenV2 {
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
        /// Whether calls with this token are refused if they have any unknown field.
        pub strict: bool,
    }
}
