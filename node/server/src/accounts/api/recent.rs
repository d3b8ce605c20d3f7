//! The request and response types of `account.RecentCalls` and `account.ReadTrace`.

use super::{Actor, COUNT, NAME, TEXT, Time};
use actors::system::LIMIT;
use wire::limits::Bound;

const STATUS: Bound = Bound::range(0, 599);

wire::api_types! {
    /// Lists the latest calls of an account, without their requests and replies.
    ///
    /// The nodes keep calls in memory for up to a day, and prefer those that failed or were slow.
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
        /// Whether to list only the calls that ended with an error or, with `requests`, caused a failure.
        pub failed: bool,
        /// The most items to return. With 0 it is 100.
        #[schemars(transform = LIMIT.on())]
        pub limit: i64,
        /// Whether to leave out the calls that deployed code has made.
        pub requests: bool,
        /// Selects the calls of this code, such as `app:shop` or `function:hello`.
        #[schemars(transform = TEXT.on())]
        pub target: String,
        /// Selects the visits whose path starts with this text.
        #[schemars(transform = TEXT.on())]
        pub path: String,
        /// Selects the calls with this status. 0 selects all.
        #[schemars(transform = STATUS.on())]
        pub code: i32,
        /// Selects the calls that took at least this many milliseconds.
        #[schemars(transform = COUNT.on())]
        pub min_duration_ms: i64,
        /// Selects the calls that ended at or after this time.
        pub since: Option<Time>,
        /// Whether to also return the counts of the last hour.
        pub minutes: bool,
        /// Whether to leave out what the CLI and the console call for their own work, unless it has caused a failure.
        pub hide_tools: bool,
    }

    /// The calls that the nodes still have in memory.
    pub struct RecentCallsResponse {
        /// The calls, newest first.
        pub calls: Vec<RecentCall>,
        /// The nodes that did not answer, whose calls are missing.
        pub unreachable: Vec<u64>,
        /// The minutes of the last hour that had requests, oldest first. No filter applies to them.
        pub minutes: Vec<CallMinute>,
    }

    /// A finished call, or a stream that has started.
    pub struct RecentCall {
        /// When the call began, by its node's clock.
        pub at: Time,
        /// The endpoint, such as `db.Update` or `app.Visit`. It is empty for work that a timer has started.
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
        /// The table or database of a call of `db`, or the search index whose rule refused the call.
        pub table: String,
        /// The trace id, which the response has in `Commons-Trace-Id`. Pass it to `ReadTrace`.
        pub id: String,
        /// The call's id within its trace.
        pub span: String,
        /// The code that was addressed, such as `app:shop`, `function:hello`, `actor:Cart` or `workflow:checkout`.
        pub target: String,
        /// The HTTP method of a visit to an app or a function.
        pub method: String,
        /// The path of a visit, without its query. A part that looks like a secret is replaced with `*`.
        pub path: String,
        /// The number of rows that a query of `db` has examined.
        pub rows: u64,
        /// Whether deployed code has made the call.
        pub nested: bool,
        /// Whether the request itself has not failed, but code in its trace has, such as a later workflow.
        pub caused_failure: bool,
    }

    /// An account's requests that ended in one minute, apart from the CLI's and the console's own work.
    pub struct CallMinute {
        /// The start of the minute.
        pub at: Time,
        /// The number of requests.
        pub calls: u64,
        /// How many had a status from 400 to 499.
        pub refused: u64,
        /// How many had a status of 500 or more.
        pub failed: u64,
        /// The approximate median of their durations, in microseconds.
        pub p50_us: u64,
        /// The 95th percentile.
        pub p95_us: u64,
        /// The 99th percentile.
        pub p99_us: u64,
    }

    /// Reads a request and the work that it has caused so far, from all nodes.
    pub struct ReadTraceRequest {
        /// The account. Empty means the caller's own.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// The trace id, as 32 hex digits.
        #[schemars(transform = NAME.on())]
        pub id: String,
        /// The caller. The node sets this field and ignores the value that is sent.
        pub by: Option<Actor>,
    }

    /// The spans of a trace, which form a tree.
    pub struct ReadTraceResponse {
        /// The spans that have ended, the earliest first.
        pub spans: Vec<TraceSpan>,
        /// The nodes that did not answer, whose spans are missing.
        pub unreachable: Vec<u64>,
        /// Whether spans were left out because the trace has too many.
        pub truncated: bool,
        /// The scopes that the caller needs to see the log lines and keys that were left out.
        pub missing_scopes: Vec<String>,
    }

    /// A request, or a part of the work that it caused.
    pub struct TraceSpan {
        /// The span's id.
        pub span: String,
        /// The id of the span that caused it, or empty. That span is missing if it has not ended or is lost.
        pub parent: String,
        /// The node that recorded it.
        pub node: u64,
        /// `request`, `call`, `code`, `fetch`, `message`, `event`, `workflow` or `step`.
        pub kind: String,
        /// The endpoint, function, app, host, method, topic, workflow or step.
        pub name: String,
        /// When it began, by its node's clock.
        pub at: Time,
        /// The duration in microseconds.
        pub duration_us: u64,
        /// The HTTP status. 499 means that the work was abandoned.
        pub code: i32,
        /// The reason of the error, or empty.
        pub reason: String,
        /// The code that was addressed, such as `app:shop`, `function:hello`, `actor:Cart` or `workflow:checkout`.
        pub target: String,
        /// The actor's key or the run's id. It needs the same scope as `logs`.
        pub key: String,
        /// The HTTP method of a visit or a fetch.
        pub method: String,
        /// The path of a visit, without its query. A part that looks like a secret is replaced with `*`.
        pub path: String,
        /// The id of the caller's token, `root`, `public`, or the name of a function or app.
        pub token: String,
        /// The id of the end user who was signed in, or empty.
        pub user: String,
        /// The table or database of a call of `db`.
        pub table: String,
        /// The rule that refused an end user's call.
        pub rule: String,
        /// The number of rows that a query of `db` has examined.
        pub rows: u64,
        /// What the code logged and threw, if the caller may call `Logs` of the target's service.
        pub logs: Vec<TraceLine>,
    }

    /// A log line of a span.
    pub struct TraceLine {
        /// `debug`, `info`, `warn` or `error`.
        pub level: String,
        /// The text. That of an exception includes its stack.
        pub text: String,
    }
}
