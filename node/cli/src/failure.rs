//! The error of a command.

use client::Error;

/// The reason why a command failed.
#[derive(Debug)]
pub enum Failure {
    /// The command was used wrongly. The text says what to type instead.
    Usage(String),
    /// A call failed.
    Call(Error),
    /// The command started and then failed.
    Run(String),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error {
            Error::Unsendable(why) => Failure::Usage(why),
            error => Failure::Call(error),
        }
    }
}
