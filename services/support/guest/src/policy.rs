//! The rules in which calls, triggers and steps differ.

use crate::http::HttpResponse;

/// How the kinds of invocation differ.
#[derive(Clone, Copy, Default)]
pub(crate) struct Policy {
    /// Whether a refused write gets a new request id when its attempt fails. A caller's own retry keeps its refusals,
    /// so that a late duplicate never charges somebody who was refused.
    pub renews: bool,
    /// Whether the attempt is given up, to be repeated later, when the account is blocked or the engine has no memory.
    pub can_wait: bool,
    /// Whether the code must not be started again without being asked.
    pub runs_once: bool,
    /// Whether the invocation's key cannot be guessed, so that a retry with other headers is from the same caller.
    pub has_one_caller: bool,
    pub success: Success,
}

/// What is stored when an attempt succeeds.
#[derive(Clone, Copy, Default)]
pub(crate) enum Success {
    #[default]
    Response,
    Status,
    /// Nothing, because the service stores the result. The function tells whether a response reports a failure.
    Nothing(fn(&HttpResponse) -> bool),
}
