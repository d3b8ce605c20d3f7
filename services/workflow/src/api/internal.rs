//! The requests and responses of the internal endpoints, which start runs from schedules and topics.

use super::{NAME, TEXT, TOPIC};
use service_event::trigger::TriggerSettings;
use wire::limits::Bound;
use wire::{Rfc3339, api_types};

const POSITION: Bound = Bound::range(0, i64::MAX);

api_types! {
    /// The empty reply of an internal endpoint.
    pub struct Done {}

    /// The schedule and the topic that trigger a workflow's runs.
    pub struct Triggers {
        /// The schedule, if any.
        pub schedule: String,
        /// The topic, if any.
        pub topic: String,
        /// The position in the topic after which it starts, unless its group has one.
        pub position: u64,
        /// Format 7 noted here that the workflow had joined its group.
        pub reserved: bool,
        /// The group and the retries for the topic's events.
        pub settings: TriggerSettings,
    }

    /// Reads the triggers of a workflow.
    pub struct ReadTriggersRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Changes the triggers of a workflow.
    pub struct SetTriggersRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The new schedule.
        #[schemars(transform = TEXT.on())]
        pub schedule: Option<String>,
        /// The new topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: Option<String>,
        /// The position in the new topic after which events start runs.
        #[schemars(transform = POSITION.on())]
        pub position: u64,
        /// The new group and retries.
        pub settings: Option<TriggerSettings>,
    }

    /// Handles the timer of a schedule.
    pub struct TickRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// If this is set, it only logs why a scheduled run was given up.
        #[schemars(transform = Bound::bytes(0, 32 << 10).on())]
        pub why: String,
    }

    /// Subscribes the workflow to its topic again.
    pub struct RenewRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Starts the run for one scheduled time.
    pub struct FireRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The scheduled time.
        pub time: Rfc3339,
    }
}
