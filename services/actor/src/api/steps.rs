//! The internal requests that queue the steps of workflows and store their large results.

use super::WORD;
use wire::limits::Bound;
use wire::{Json, api_types};

/// The maximum size of the result of a step that has the option `large`.
pub const LARGE_RESULT_BYTES_MAX: usize = 1 << 20;

pub(super) const CONCURRENCY: Bound = Bound::range(0, 1000);
const ENTITY: Bound = Bound::bytes(0, 512);
const RESULT: Bound = Bound::bytes(0, LARGE_RESULT_BYTES_MAX);

api_types! {
    /// Asks whether an attempt may run within its workflow's concurrency, and otherwise queues it.
    pub struct AdmitStepRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub run: String,
        /// The attempt's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// The answer to an attempt that wants to run.
    pub struct Admission {
        /// Whether it may run now.
        pub is_admitted: bool,
    }

    /// Gives the place of an attempt that has ended to the next one.
    pub struct ReleaseStepRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The attempt's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// Checks that the admitted attempts still exist, and admits more if there is room.
    pub struct ReviewStepsRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Tells a run that one of its attempts has been admitted.
    pub struct WakeStepRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The attempt's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// Stores a result that does not fit into a message.
    pub struct StoreResultRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The attempt's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// The result.
        #[schemars(transform = RESULT.on())]
        pub result: Json,
    }
}
