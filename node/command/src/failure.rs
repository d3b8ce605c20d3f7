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

impl From<node_push::Error> for Failure {
    fn from(error: node_push::Error) -> Failure {
        match error {
            node_push::Error::Usage(_) | node_push::Error::Refused(_) => Failure::Usage(error.detail()),
            node_push::Error::Call(error) => Failure::Call(error),
            node_push::Error::Run(why) => Failure::Run(why),
        }
    }
}

impl From<Failure> for node_push::Error {
    fn from(failure: Failure) -> node_push::Error {
        match failure {
            Failure::Usage(why) => node_push::Error::Usage(why),
            Failure::Call(error) => node_push::Error::Call(error),
            Failure::Run(why) => node_push::Error::Run(why),
        }
    }
}

impl From<backup::Error> for Failure {
    fn from(error: backup::Error) -> Failure {
        Failure::Run(error.to_string())
    }
}
