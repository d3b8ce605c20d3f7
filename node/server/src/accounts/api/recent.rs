//! The request and response types of `account.RecentCalls`.

use super::{NAME, TEXT, Time};
use actors::system::LIMIT;

wire::api_types! {
    /// Lists the latest calls of an account, without their requests and replies.
    ///
    /// Each node keeps an account's last 100 successful and last 100 failed calls, in memory.
    pub struct RecentCallsRequest {
        /// The account. Empty means the caller's own.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// Selects the calls of this service.
        #[schemars(transform = NAME.on())]
        pub service: String,
        /// Selects the calls of the end user with this id.
        #[schemars(transform = TEXT.on())]
        pub user: String,
        /// Whether to list only the calls that ended with an error.
        pub failed: bool,
        /// The most items to return. With 0 it is 100.
        #[schemars(transform = LIMIT.on())]
        pub limit: i64,
    }

    /// The calls that the nodes still have in memory.
    pub struct RecentCallsResponse {
        /// The calls, newest first.
        pub calls: Vec<RecentCall>,
        /// The nodes that did not answer, whose calls are missing.
        pub unreachable: Vec<u64>,
    }

    /// A finished call, or a stream that has started.
    pub struct RecentCall {
        /// When the call began, by its node's clock.
        pub at: Time,
        /// The endpoint, such as `db.Update`.
        pub endpoint: String,
        /// The HTTP status. 499 means that the caller disconnected.
        pub code: i32,
        /// The reason of the error, or empty if the call succeeded.
        pub reason: String,
        /// The duration in microseconds.
        pub duration_us: u64,
        /// The id of the caller's token, `root`, `public`, or the name of a function or app.
        pub token: String,
        /// The id of the end user who was signed in, or empty.
        pub user: String,
        /// The node that received the call.
        pub node: u64,
        /// The rule that refused an end user's call, such as `update` or `fields.role`, or empty if none did. A call
        /// for a table or record that does not exist is also reported as refused by a rule.
        pub rule: String,
        /// The table or search index that has this rule. It is empty for files and pictures.
        pub table: String,
    }
}
