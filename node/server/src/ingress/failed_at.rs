//! Separates the result of a call from the [`FailedAt`] that a service has attached to its error.

use sdk::end_user::NOT_ALLOWED;
use service_support_guest::run::FAILED_WITH_STATUS;
use wire::failed_at::FailedAt;
use wire::{Error, Format};

pub(super) fn detach<T>(answer: Result<T, Error>, service: &str, active: Format) -> (Result<T, Error>, FailedAt) {
    match answer.map_err(FailedAt::detach) {
        Ok(reply) => (Ok(reply), FailedAt::default()),
        Err((error, attached)) => {
            let failed_at = if active >= Format::V6 { attached } else { from_released_text(service, &error) };
            (Err(error), failed_at)
        }
    }
}

/// Attaches `failed_at` again for a call of deployed code. The engine shows it to the code as a field of the error.
pub(super) fn for_guest(error: Error, failed_at: FailedAt, active: Format) -> Error {
    let is_shown = active >= Format::V6 && error.code < 500 && failed_at != FailedAt::default();
    FailedAt::attach(error, is_shown, |attached| *attached = failed_at)
}

/// The fallback for a cluster that may have nodes of release 0.1.2 or earlier, whose errors have only a message.
fn from_released_text(service: &str, error: &Error) -> FailedAt {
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
        "space" | "image" if error.is(&NOT_ALLOWED) => released_file_rule(message).map(String::from),
        _ => None,
    };
    let status = error.detail.strip_prefix(FAILED_WITH_STATUS).filter(|_| service == "function");
    let status = status.and_then(|rest| rest.get(..3)?.parse().ok());
    FailedAt { write: write.map(|(at, _)| at), check: check.map(|(at, _)| at), rule, status, fields: vec![] }
}

fn released_file_rule(message: &str) -> Option<&str> {
    match message.strip_prefix("no rule lets ") {
        Some(rest) => rest.split_once(" \"")?.0.rsplit(' ').next(),
        None => message.starts_with("prefix: ").then_some("read"),
    }
}
