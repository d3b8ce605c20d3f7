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
        /// Whether it has joined its group. In the rows of formats 5 and 6, it has not.
        pub is_in_group: bool,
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
    }

    /// Starts a job for the new events of the topic.
    pub struct WakeRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The error of the previous job for these events. It is empty unless that job failed.
        #[schemars(transform = TEXT.on())]
        pub why: String,
    }

    /// Ends the job that has started runs for a topic's events.
    pub struct AdvanceRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
    }

    /// Starts the run for one scheduled time.
    pub struct FireRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The scheduled time.
        pub time: Rfc3339,
    }

    /// Starts the runs for the next events of a topic.
    pub struct ConsumeRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// Stored jobs have a position in the topic here.
        #[doc(hidden)]
        #[serde(skip)]
        pub reserved_position: u64,
        /// Stored jobs have a flag here.
        #[doc(hidden)]
        #[serde(skip)]
        pub reserved_flag: bool,
    }
}
