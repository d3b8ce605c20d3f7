//! The internal requests that extend the request ids of failed work.

use super::WORD;
use wire::limits::Bound;
use wire::{Rfc3339, api_types};

const ENTITY: Bound = Bound::bytes(0, 512);

api_types! {
    /// Starts the next extension.
    pub struct ProtectRequest {
        /// The entity of an actor or a run.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The id of the dead letter of a call, or 0 for a run.
        #[schemars(transform = Bound::range(0, i64::MAX).on())]
        pub work: u64,
    }

    /// Extends the request id of an actor's failed call.
    pub struct ExtendCallRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The id of the dead letter.
        #[schemars(transform = Bound::range(0, i64::MAX).on())]
        pub work: u64,
        /// The call's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// Records that the request id of an actor's failed call has been extended.
    pub struct CallExtendedRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The id of the dead letter.
        #[schemars(transform = Bound::range(0, i64::MAX).on())]
        pub work: u64,
        /// When the extension began.
        pub time: Rfc3339,
    }

    /// Extends the request ids of a failed run's unfinished steps.
    pub struct ExtendStepsRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }
}
