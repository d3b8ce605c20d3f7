//! The extension of `Whoami`.

use wire::{Rfc3339 as Time, api_types};

api_types! {
    /// Returns the account, scopes and expiry of the caller's token.
    pub struct WhoamiV2Request {}

    /// The identity of a caller, and what its cluster supports.
    pub struct WhoamiV2Response {
        /// The account that the caller acts for.
        pub account: String,
        /// The id of the caller's token, or `root` for the cluster token.
        pub token: String,
        /// What the token may call.
        pub scopes: Vec<String>,
        /// When the token expires, or null if it never does.
        pub expires: Option<Time>,
        /// The newest edition that every node supports.
        pub newest_edition: i32,
    }
}
