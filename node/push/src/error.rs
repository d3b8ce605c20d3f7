//! Why a push fails, and what can be wrong with a project.

use std::fmt;

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Clone, Debug, PartialEq)]
pub enum Error {
    /// The project or the command is wrong. The text says what to change.
    Usage(String),
    /// The planner refuses an entry or a migration.
    Refused(Problem),
    /// A call failed.
    Call(client::Error),
    /// The work started and then failed.
    Run(String),
}

impl Error {
    /// Returns the part of the error that says what is wrong.
    pub fn detail(&self) -> String {
        match self {
            Error::Usage(why) | Error::Run(why) => why.clone(),
            Error::Refused(problem) => problem.to_string(),
            Error::Call(client::Error::Answered(error)) => error.detail.clone(),
            Error::Call(error) => error.to_string(),
        }
    }

    /// Returns the error that a node has sent, if this is one.
    pub(crate) fn answer(&self) -> Option<&wire::Error> {
        if let Error::Call(error) = self { error.answer() } else { None }
    }

    pub(crate) fn has_code(&self, code: u16) -> bool {
        self.answer().is_some_and(|error| error.code == code)
    }

    pub(crate) fn has_reason(&self, reason: &str) -> bool {
        self.answer().is_some_and(|error| error.reason == reason)
    }

    /// Returns whether the error is about the project, and not about the cluster or the connection.
    pub(crate) fn is_mistake(&self) -> bool {
        let is_refusal = |error: &wire::Error| error.code < 500 && ![401, 429].contains(&error.code);
        !matches!(self, Error::Call(_)) || self.answer().is_some_and(is_refusal)
    }

    /// Returns the problem of a mistake, and passes any other error on.
    pub(crate) fn into_problem(self) -> Result<Problem> {
        match self {
            Error::Refused(problem) => Ok(problem),
            error if error.is_mistake() => Ok(Problem::Invalid(error.detail())),
            error => Err(error),
        }
    }
}

impl From<client::Error> for Error {
    fn from(error: client::Error) -> Error {
        match error {
            client::Error::Unsendable(why) => Error::Usage(why),
            error => Error::Call(error),
        }
    }
}

pub fn invalid<T>(why: impl Into<String>) -> Result<T> {
    Err(Error::Usage(why.into()))
}

pub fn refused<T>(problem: Problem) -> Result<T> {
    Err(Error::Refused(problem))
}

/// What keeps an entry or a migration from being pushed or restored. A `place` is a key of the entry.
#[derive(Clone, Debug, PartialEq)]
pub enum Problem {
    /// A value has the wrong form, a file cannot be read, or a service refuses the entry.
    Invalid(String),
    /// The token lacks a scope.
    Forbidden(String),
    SecretInFile {
        place: String,
    },
    MissingSecret {
        place: String,
        key: String,
    },
    MissingSecretInInstallation {
        place: String,
        key: String,
        name: String,
        exists: bool,
    },
    ErasesProviderSecret,
    ReplacesForeignJob,
    UsesOldName {
        table: String,
        field: String,
        current: String,
    },
    Ungranted(Vec<String>),
    BreaksCallers {
        name: String,
        changes: Vec<String>,
    },
    /// The migration conflicts with those that the account has run or begun.
    MigrationConflict(String),
    /// The migration runs only with `--rerun`.
    NeedsRerun(String),
    FieldDropped {
        table: String,
        field: String,
    },
    CodeGone,
    InstallationErased,
    InstallationReplaced,
}

impl fmt::Display for Problem {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        let instead = "Push the earlier commit instead";
        match self {
            Problem::Invalid(why)
            | Problem::Forbidden(why)
            | Problem::MigrationConflict(why)
            | Problem::NeedsRerun(why) => out.write_str(why),
            Problem::SecretInFile { place } => write!(
                out,
                "{place}: a secret does not belong in this file. Store it with secret.Set, and write \"secret:KEY\""
            ),
            Problem::MissingSecret { place, key } => write!(
                out,
                "{place}: the account has no secret {key}. Store it with `commons call secret Set --key {key} \
                 --value-file FILE`"
            ),
            Problem::MissingSecretInInstallation { place, key, name, exists } => {
                let first =
                    if *exists { String::new() } else { format!("`commons call package Prepare --name {name}` and ") };
                write!(
                    out,
                    "{place}: the installation has no secret {key}. Set the variable in the env of [services.{name}], \
                     or store the secret with {first}`commons call {name}.secret Set --key {key} --value-file FILE`"
                )
            }
            Problem::ErasesProviderSecret => out.write_str(
                "this would erase the provider's secret. Set client_secret to \"secret:KEY\", or to \"\" for none",
            ),
            Problem::ReplacesForeignJob => out.write_str(
                "the job was not created by a push, and may have a method, headers or a body that cannot be read. Put \
                 them in the file, and pass --prune to replace the job",
            ),
            Problem::UsesOldName { table, field, current } => write!(
                out,
                "tables.{table}: {field} is the old name of {current}. To go back, run `commons rollback` or declare \
                 renamed.{current} = {field:?}. To use the name for another field, first push without it"
            ),
            Problem::Ungranted(needs) => write!(out, "grants: the package also needs {}", needs.join(", ")),
            Problem::BreaksCallers { name, changes } => write!(
                out,
                "the new interface can break its callers: {}. To accept that, pass --breaking={name}",
                changes.join("; ")
            ),
            Problem::FieldDropped { table, field } => {
                write!(out, "{table}: the field {field} has been dropped, and its data is gone")
            }
            Problem::CodeGone => write!(out, "the cluster no longer has its earlier code. {instead}"),
            Problem::InstallationErased => write!(out, "it has been erased since. {instead}"),
            Problem::InstallationReplaced => write!(out, "it has had another version since. {instead}"),
        }
    }
}
