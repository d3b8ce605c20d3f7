//! Adds the position of the refused write or check to an error, as text for people and as `failed_at` for programs.

use sdk::Error;

/// Names the positions in one request.
#[derive(Clone, Copy)]
pub struct Positions {
    /// The number of writes in the request.
    writes: usize,
}

impl Positions {
    pub fn among(writes: usize) -> Positions {
        Positions { writes }
    }

    /// A single write has no position, because it may come from a request without a list, such as `Create`.
    pub fn write(self, error: Error, at: usize) -> Error {
        if self.writes <= 1 {
            return error;
        }
        let error = Error { detail: format!("writes[{at}]: {}", error.detail), ..error };
        error.with_failed_at(|failed_at| failed_at.write = Some(at))
    }
}

pub fn of_check(error: Error, at: usize) -> Error {
    let error = Error { detail: format!("checks[{at}]: {}", error.detail), ..error };
    error.with_failed_at(|failed_at| failed_at.check = Some(at))
}
