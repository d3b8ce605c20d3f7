//! Prints a [`Failure`], and chooses its exit code.

use super::connect::ConnectArgs;
use super::failure::Failure;
use super::output::{self, Format};
use client::Error;
use std::process::ExitCode;
use wire::{Outcome, Reason};

impl Failure {
    /// Prints the failure and returns its exit code. The message and its hint share one line, and with `--output json`
    /// or `yaml` the error object follows. The token and the node address in `target` are used to choose the hint.
    pub fn report(&self, format: Format, target: Option<&ConnectArgs>) -> ExitCode {
        let token = target.and_then(ConnectArgs::resolved_token);
        let mut lines = self.lines(format, token.as_deref());
        if let (Failure::Call(Error::Unreachable { outcome: Outcome::NotRun, .. }), Some(target)) = (self, target) {
            lines[0] += &format!(": {}", output::one_line(&target.unreachable_advice()));
        }
        lines.iter().for_each(|line| output::remark(line));
        ExitCode::from(self.code())
    }

    pub fn lines(&self, format: Format, token: Option<&str>) -> Vec<String> {
        let hint = match self {
            Failure::Call(Error::Answered(error)) => {
                node_server::hint::register(crate::linked::services());
                node_server::hint::hint(error, token)
            }
            _ => None,
        };
        let suffix = hint.map(|hint| format!(". Hint: {hint}")).unwrap_or_default();
        let mut lines = vec![format!("commons: {}{suffix}", self.line())];
        if format != Format::Table {
            let mut object = serde_json::to_value(self.object());
            if let (Ok(object), Some(hint)) = (&mut object, hint) {
                object["hint"] = hint.into();
            }
            lines.push(output::structured(format, object).unwrap_or_default());
        }
        lines
    }

    pub fn code(&self) -> u8 {
        match self {
            Failure::Call(Error::Answered(_) | Error::Unreadable(_)) | Failure::Run(_) => 1,
            Failure::Call(_) | Failure::Usage(_) => 2,
        }
    }

    fn line(&self) -> String {
        match self {
            Failure::Usage(what) | Failure::Run(what) => output::one_line(what),
            // The id of a system endpoint, such as `_.drain`, means nothing to a user of `commons drain`.
            Failure::Call(Error::Answered(error)) if error.id.starts_with("_.") && matches!(error.code, 400 | 404) => {
                output::one_line(&error.detail)
            }
            Failure::Call(error) => {
                let advice = match (error, error.outcome()) {
                    (Error::Answered(error), _) if error.code == 401 => {
                        ": pass a token with --token, COMMONS_TOKEN or --token-file DIR/token"
                    }
                    (_, Outcome::Unknown) => "; the call may have run: retry it with the same --request-id",
                    _ => "",
                };
                output::one_line(&format!("{error}{advice}"))
            }
        }
    }

    fn object(&self) -> wire::Error {
        let (reason, detail, outcome) = match self {
            Failure::Call(Error::Answered(error)) => return error.clone(),
            Failure::Usage(what) => (Reason::bad_request("usage"), what.clone(), Outcome::NotRun),
            Failure::Run(what) => (Reason::internal("failed"), what.clone(), Outcome::Unknown),
            Failure::Call(error) => {
                let reason = match error {
                    Error::TimedOut { .. } => wire::error::reasons::DEADLINE,
                    Error::Unreadable(_) => Reason::internal("unreadable"),
                    Error::Untrusted { .. } => Reason::unavailable("untrusted"),
                    Error::Lost { .. } => Reason::unavailable("connection_lost"),
                    _ => Reason::unavailable("unreachable"),
                };
                (reason, error.to_string(), error.outcome())
            }
        };
        reason.refuse(detail).with_outcome(outcome).at("commons")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_distinguish_service_errors_from_usage_and_network_errors() {
        let answered = Failure::from(Error::Answered(Reason::bad_request("x").because("no")));
        let lost = Failure::from(Error::Lost { node: "n".into(), outcome: Outcome::Unknown });
        let nobody = Failure::from(Error::Unreachable { node: "n".into(), why: "w".into(), outcome: Outcome::NotRun });
        assert_eq!([answered.code(), lost.code(), nobody.code(), Failure::Usage(String::new()).code()], [1, 2, 2, 2]);
        assert!(lost.line().ends_with("retry it with the same --request-id"), "{}", lost.line());
        assert_eq!(nobody.object().outcome, Outcome::NotRun);
    }
}
