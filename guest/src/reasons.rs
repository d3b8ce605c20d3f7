//! The errors of deploying and running a guest.

use crate::engine::Failure;
use crate::released_text;
use wire::{Error, Outcome, Reason};

/// The name is empty.
pub const MISSING_NAME: Reason = Reason::bad_request("missing_name");
/// The source is missing, is given twice, is not in the form that the runtime takes, or is an unknown upload.
pub const BAD_SOURCE: Reason = Reason::bad_request("bad_source");
/// The region is not one of `Regions`.
pub const BAD_REGION: Reason = Reason::bad_request("bad_region");
/// The type of log is neither `build` nor `runtime`.
pub const BAD_LOGS_TYPE: Reason = Reason::bad_request("bad_logs_type");
/// The guest or version does not exist.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The account already has a guest with this name.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// Another change of the guest is in progress, or was committed while this one was being prepared.
pub const BUSY: Reason = Reason::conflict("busy");
/// The code does not compile, or lacks the handler.
pub const BAD_CODE: Reason = Reason::bad_request("bad_code");
/// An environment variable has a bad name, or refers to a secret that cannot be read.
pub const BAD_ENV: Reason = Reason::bad_request("bad_env");
/// A visitor has sent a credential together with an `Idempotency-Key` that contains no UUID.
pub const GUESSABLE_KEY: Reason = Reason::bad_request("guessable_key");
/// The guest threw an exception, trapped or returned no response.
pub const FAILED: Reason = Reason::internal("function_failed");
/// The guest went over its limit of memory, stack, log or response size, or calls.
pub const LIMIT_EXCEEDED: Reason = Reason::internal("limit_exceeded");
/// The guest went over its limit of CPU or wall time.
pub const TIME_LIMIT: Reason = Reason::timeout("time_limit");
/// Guests have called each other too many levels deep.
pub const TOO_DEEP: Reason = Reason::unprocessable("too_deep");
/// The account has too many guests running on this node.
pub const TOO_BUSY: Reason = Reason::too_many("too_many_calls");
/// This node is still compiling the code.
pub const COMPILING: Reason = Reason::unavailable("compiling");
/// The process that runs guests crashed, or this binary has no guest engine.
pub const ENGINE_DOWN: Reason = Reason::unavailable("engine_down");
/// The replay of a workflow ended before the step that it was to run. No caller sees this reason.
#[doc(hidden)]
pub const STEP_NOT_REACHED: Reason = Reason::unavailable("step_not_reached");

/// Another attempt could overwrite a later edit, repeat a payment or deliver after a refund.
#[doc(hidden)]
pub const UNSAFE_RETRY: Reason = Reason::conflict("unsafe_retry");

/// The outcome is unknown, so that calling code does not take it for a refusal and repeat it under a new request id.
pub(crate) fn unsafe_retry(detail: String) -> Error {
    UNSAFE_RETRY.refuse(detail).with_outcome(Outcome::Unknown)
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        match failure {
            Failure::Invalid(why) => BAD_CODE.because(why),
            Failure::Threw(why) => FAILED.because(format!("function failed: {why}")),
            Failure::Limit(why) => LIMIT_EXCEEDED.because(why),
            Failure::Time(why) => TIME_LIMIT.because(why),
            Failure::Busy(why) => TOO_BUSY.refuse(why).retry_after_ms(100),
            Failure::Compiling => COMPILING.refuse("this node is still compiling the code").retry_after_ms(1000),
            Failure::Unavailable(why) if released_text::is_step_missed(&why) => STEP_NOT_REACHED.refuse(why),
            Failure::Unavailable(why) => ENGINE_DOWN.refuse(why).retry_after_ms(200),
            Failure::Crashed(why) => ENGINE_DOWN.refuse(why).with_outcome(Outcome::Unknown),
        }
    }
}
