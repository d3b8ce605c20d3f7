//! The requests with which a function or a workflow consumes a topic. They are for those two services only.
//!
//! Such a *consumer* is named `function:NAME` or `workflow:NAME`. It sends `Subscribe`, and the topic then calls
//! [`Receive`] for each event.

use super::delivery::{Attempt, Report};
use super::{NAME, OFFSET, SEQ, TOPIC, TopicEvent};
use sdk::{Key, Request, Result};
use std::marker::PhantomData;
use std::time::Duration;
use wire::Reason;
use wire::endpoint::kind;
use wire::endpoint::property::Property;
use wire::limits::Bound;

/// A trigger's `group` is not a name, or its back-off exceeds the longest one.
pub const BAD_TRIGGER: Reason = Reason::bad_request("bad_trigger");

/// The name of the timer with which a consumer subscribes again, because an import or the loss of a Raft group can make
/// its topic forget it.
pub const RENEWAL: &str = "rewatch";
/// The interval of that timer.
pub const RENEWED_EVERY: Duration = Duration::from_secs(3600);

/// The most events that a trigger handles at a time.
pub const CONCURRENCY_MAX: usize = 32;

pub const GROUP_KEY: Bound = Bound::bytes(0, 64);
pub const ATTEMPTS: Bound = Bound::range(0, 1000);
pub const BACKOFF: Bound = super::RETRY_DELAY;
pub const CONCURRENCY: Bound = Bound::range(0, CONCURRENCY_MAX as i64);

wire::api_types! {
    /// The fields of a deployment that configure its trigger. An empty or zero field has its default.
    pub struct TriggerSettings {
        /// The name of the group, without the consumer's kind.
        #[schemars(transform = GROUP_KEY.on())]
        pub group: String,
        /// How many attempts an event gets.
        #[schemars(transform = ATTEMPTS.on())]
        pub max_attempts: i32,
        /// The milliseconds between an event's first failure and its second attempt.
        #[schemars(transform = BACKOFF.on())]
        pub backoff_ms: i32,
        /// The longest back-off in milliseconds.
        #[schemars(transform = BACKOFF.on())]
        pub max_backoff_ms: i32,
        /// How many events it handles at a time. Only functions set it.
        #[schemars(transform = CONCURRENCY.on())]
        pub concurrency: i32,
    }

    /// Adds a consumer to its group unless it is a member, and updates its settings.
    pub struct SubscribeRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The consumer.
        #[schemars(transform = NAME.on())]
        pub consumer: String,
        /// Its settings.
        pub settings: TriggerSettings,
        /// The position after which it starts, unless it continues at that of its group.
        #[schemars(transform = SEQ.on())]
        pub after: u64,
        /// Whether a migration hands over the position that the consumer has kept itself before format 7. It then gets
        /// no event until it subscribes again, which it does not while its account is paused.
        pub is_conversion: bool,
        /// In a conversion, how often the next event has failed.
        #[schemars(transform = OFFSET.on())]
        pub failures: u32,
        /// Whether its code may run for minutes.
        pub is_slow: bool,
        /// Unused. It keeps the place of a field that stored groups and messages have.
        #[serde(rename = "outlasts_outages")]
        pub reserved: bool,
        /// The version of its code.
        #[schemars(transform = OFFSET.on())]
        pub version: u32,
    }

    /// Removes a consumer from its group.
    pub struct UnsubscribeRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The consumer.
        #[schemars(transform = NAME.on())]
        pub consumer: String,
    }

    /// Counts the events that wait for a consumer.
    pub struct LagRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The position after which it starts. It applies until the consumer has joined its group.
        #[schemars(transform = SEQ.on())]
        pub after: u64,
        /// The consumer.
        #[schemars(transform = NAME.on())]
        pub consumer: String,
    }

    /// One attempt to handle an event.
    pub struct Delivery {
        /// The event.
        pub event: TopicEvent,
        /// The attempt.
        pub attempt: Attempt,
        /// The consumer.
        pub consumer: String,
        /// Whether its code may run for minutes.
        pub is_slow: bool,
        /// The group that first received the event. The request ids of all attempts derive from it.
        pub origin: String,
        /// An earlier consumer that may have handled the event without reporting it, if any.
        pub predecessor: String,
        /// The trace context in which the event was published, if it is known.
        pub cause: String,
        /// The forms in which an earlier attempt may have got the message, newest first.
        pub earlier: Vec<EarlierForm>,
        /// The lineage for the span of this attempt, by which the topic recognises the events that it causes.
        pub lineage: u32,
        /// The whole message, if `db` has published it for declared triggers. Other code must get neither this nor its
        /// `earlier` forms.
        pub change: Option<wire::JsonObject>,
    }

    /// The message of a change event before a field of its table was renamed or backfilled.
    pub struct EarlierForm {
        /// The message.
        pub message: wire::JsonObject,
        /// When the field changed.
        pub until: wire::Rfc3339,
    }
}

impl SubscribeRequest {
    /// Returns whether the consumer's events are retried for a day by default, and block only their own keys meanwhile.
    /// That holds for functions. A workflow's trigger only starts runs, which have retries of their own.
    pub fn outlasts_outages(&self) -> bool {
        Workflows::name_of(&self.consumer).is_none()
    }
}

impl TriggerSettings {
    /// Returns the full name of the group of `consumer`.
    pub fn group_of(&self, consumer: &str) -> String {
        match consumer.split_once(':') {
            Some((kind, _)) if !self.group.is_empty() => format!("{kind}:{}", self.group),
            _ => consumer.into(),
        }
    }

    /// Returns the most events that the consumer gets together.
    pub fn batch_size(&self) -> usize {
        self.concurrency.max(1) as usize
    }

    /// Refuses settings that are not valid.
    pub fn check(&self) -> Result<()> {
        let TriggerSettings { group, backoff_ms, max_backoff_ms, .. } = self;
        if !group.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
            return Err(BAD_TRIGGER.because(format!("group: {group:?} may hold only letters, digits, - and _")));
        }
        if *max_backoff_ms > 0 && backoff_ms > max_backoff_ms {
            let detail = format!("backoff_ms: {backoff_ms} exceeds max_backoff_ms ({max_backoff_ms})");
            return Err(BAD_TRIGGER.because(detail));
        }
        Ok(())
    }
}

/// A service whose code consumes topics.
pub trait Consumers: Clone + Default + Send + Sync + 'static {
    const SERVICE: &'static str;

    /// Returns the name by which a topic knows the function or workflow `name`.
    fn consumer(name: &str) -> String {
        format!("{}:{name}", Self::SERVICE)
    }

    /// The inverse of [`Consumers::consumer`].
    fn name_of(consumer: &str) -> Option<&str> {
        consumer.strip_prefix(Self::SERVICE)?.strip_prefix(':')
    }
}

#[derive(Clone, Default)]
pub struct Functions;

impl Consumers for Functions {
    const SERVICE: &'static str = "function";
}

#[derive(Clone, Default)]
pub struct Workflows;

impl Consumers for Workflows {
    const SERVICE: &'static str = "workflow";
}

/// Passes an event to a consumer. The reply is `None` if that no longer reads the topic. After an error, the attempt is
/// made again and does not count.
#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(default, bound(deserialize = "C: Default", serialize = ""))]
#[schemars(bound = "C: Default", rename = "ReceiveRequest")]
pub struct Receive<C> {
    /// The name of the function or workflow.
    pub name: String,
    pub delivery: Delivery,
    #[serde(skip)]
    pub service: PhantomData<C>,
}

impl<C: Consumers> Request for Receive<C> {
    type Response = Option<Report>;
    type Kind = kind::Handler;
    const SERVICE: &'static str = C::SERVICE;
    const ENDPOINT: &'static str = "~Receive";
    const INTERNAL: bool = true;
    const SENSITIVE: bool = true;
    const BODY_BYTES_MAX: usize = 32 << 20;
    const PROPERTIES: &'static [Property] = &[Property::PartOfJob];
}

/// Adds a warning to a consumer's log.
#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(default, bound(deserialize = "C: Default", serialize = ""))]
#[schemars(bound = "C: Default", rename = "WarnRequest")]
pub struct Warn<C> {
    /// The name of the function or workflow.
    pub name: String,
    pub text: String,
    #[serde(skip)]
    pub service: PhantomData<C>,
}

impl<C: Consumers> Request for Warn<C> {
    type Response = ();
    type Kind = kind::Command;
    const SERVICE: &'static str = C::SERVICE;
    const ENDPOINT: &'static str = "~Warn";
    const KEY: &'static str = "name";
    const INTERNAL: bool = true;

    fn key(&self) -> Key {
        Key::of(&self.name)
    }
}
