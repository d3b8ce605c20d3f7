//! The only code of this crate that reads an error's text, because older nodes and stored rows have nothing else.

use sdk::end_user::NOT_ALLOWED;
use service_support_guest::run::FAILED_WITH_STATUS;
use wire::Error;
use wire::failed_at::FailedAt;

/// How the stored error of a certificate begins if the authority has asked for fewer requests.
pub(crate) const RATE_LIMITED: &str = "a rate limit was reached: ";

pub(crate) fn is_rate_limit(error: &str) -> bool {
    error.starts_with(RATE_LIMITED)
}

/// Finds where a call has failed on a node of release 0.1.2 or earlier, whose errors have only a message.
pub(crate) fn failed_at(service: &str, error: &Error) -> FailedAt {
    let position = |list: &str| {
        let (at, rest) = error.detail.strip_prefix(list).filter(|_| service == "db")?.split_once("]: ")?;
        Some((at.parse::<usize>().ok()?, rest))
    };
    let (write, check) = (position("writes["), position("checks["));
    let message = write.map_or(error.detail.as_str(), |(_, rest)| rest);
    let rule = match service {
        "db" if error.reason == "protected_field" => {
            message.rsplit_once(": ").map(|(name, _)| format!("fields.{name}"))
        }
        "space" | "image" if error.is(&NOT_ALLOWED) => file_rule(message).map(String::from),
        _ => None,
    };
    let status = error.detail.strip_prefix(FAILED_WITH_STATUS).filter(|_| service == "function");
    let status = status.and_then(|rest| rest.get(..3)?.parse().ok());
    FailedAt { write: write.map(|(at, _)| at), check: check.map(|(at, _)| at), rule, status, ..FailedAt::default() }
}

fn file_rule(message: &str) -> Option<&str> {
    match message.strip_prefix("no rule lets ") {
        Some(rest) => rest.split_once(" \"")?.0.rsplit(' ').next(),
        None => message.starts_with("prefix: ").then_some("read"),
    }
}
