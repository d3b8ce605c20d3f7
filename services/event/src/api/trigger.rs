//! The requests with which a function or a workflow consumes a topic. They are for those two services only.
//!
//! Such a *consumer* is named `function:NAME` or `workflow:NAME`. It sends `Subscribe`, and gets a `Wake` when its
//! group has an event for it. A job of its own service then alternates [`peek`] and [`Delivery::settle`], and the
//! consumer subscribes again when that job ends. The job therefore waits whenever the account's code is paused.

use super::{DETAIL, DETAIL_BYTES_MAX, ID, NAME, OFFSET, SEQ, TOPIC, TopicEvent};
use sdk::{Cx, Result};
use wire::Reason;
use wire::limits::Bound;

/// A trigger's `group` is not a name, or its back-off exceeds the longest one.
pub const BAD_TRIGGER: Reason = Reason::bad_request("bad_trigger");

pub const GROUP_KEY: Bound = Bound::bytes(0, 64);
pub const ATTEMPTS: Bound = Bound::range(0, 1000);
pub const BACKOFF: Bound = super::RETRY_DELAY;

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
    }

    /// Adds a consumer to its group unless it is a member.
    ///
    /// It also asks for one `Wake` when there is an event for it.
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
        /// Whether it has kept its own position so far, as all triggers did before format 7.
        pub is_conversion: bool,
        /// In a conversion, how often the next event has failed.
        #[schemars(transform = OFFSET.on())]
        pub failures: u32,
        /// Whether it may be handling an event.
        pub is_busy: bool,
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

    /// Reads the event that a consumer should handle now.
    pub struct PeekRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The consumer.
        #[schemars(transform = NAME.on())]
        pub consumer: String,
    }

    /// The event that a consumer should handle now.
    pub struct PeekResponse {
        /// It is missing if there is no event, or if the consumer must wait.
        pub delivery: Option<Delivery>,
    }

    /// One attempt to handle an event.
    pub struct Delivery {
        /// The event.
        pub event: TopicEvent,
        /// The consumer's group.
        pub group: String,
        /// The sequence number of the event.
        pub seq: u64,
        /// The number of the attempt.
        pub attempt: u32,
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

    /// Records the result of an attempt.
    pub struct SettleRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The consumer's group.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// The sequence number of the event.
        #[schemars(transform = SEQ.on())]
        pub seq: u64,
        /// The id of the event.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The number of the attempt.
        #[schemars(transform = OFFSET.on())]
        pub attempt: u32,
        /// What went wrong, if the attempt failed.
        #[schemars(transform = DETAIL.on())]
        pub error: Option<String>,
        /// Whether the attempt has no result yet, and may have to wait for a long time.
        pub is_interrupted: bool,
        /// Whether the error is a refusal, which by default is retried only briefly.
        pub is_refusal: bool,
        /// Whether another attempt would be pointless or harmful.
        pub is_final: bool,
    }

    /// The result of an attempt is stored.
    pub struct SettleResponse {
        /// Whether the event has become a dead letter.
        pub is_dead: bool,
        /// Whether the consumer's log should say that it keeps waking itself.
        pub is_looping: bool,
    }
}

impl SubscribeRequest {
    /// Returns whether the consumer's events are retried for a day by default, and block only their own keys meanwhile.
    /// That holds for functions. A workflow's trigger only starts runs, which have retries of their own.
    pub fn outlasts_outages(&self) -> bool {
        !self.consumer.starts_with(super::WORKFLOW_WATCHER)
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

pub async fn peek(cx: &Cx, topic: &str, consumer: &str) -> Result<Option<Delivery>> {
    Ok(cx.call(PeekRequest { topic: topic.into(), consumer: consumer.into() }).await?.delivery)
}

impl Delivery {
    /// Records that the attempt has succeeded, or has failed as `result` says. Returns lines for the consumer's log.
    pub async fn settle(&self, cx: &Cx, mut result: SettleRequest) -> Result<Vec<String>> {
        let Delivery { event: TopicEvent { topic, id, gap, timestamp, .. }, group, attempt, .. } = self;
        if let Some(error) = &mut result.error {
            error.truncate(error.floor_char_boundary(DETAIL_BYTES_MAX));
        }
        let settled = self.report(cx, result).await?;
        let mut lines = vec![];
        if *gap {
            lines.push(format!(
                "events of the topic {topic} from before {timestamp} expired before they were delivered: see \
                 event.DeadLetters"
            ));
        }
        if settled.is_dead {
            lines.push(format!(
                "the event {id} failed {attempt} times, and was moved to the topic {topic}.dead and to the dead \
                 letters of the group {group}"
            ));
        }
        if settled.is_looping {
            lines.push(format!(
                "this trigger keeps waking itself: the event {id} of the topic {topic} ends a long chain of events \
                 that it has caused. Make it ignore its own writes and events; for a table, use `on` with `changed`"
            ));
        }
        Ok(lines)
    }

    /// Asks the group to keep the request ids of an attempt that must wait. If that fails, the attempt waits all the same.
    pub async fn interrupt(&self, cx: &Cx) {
        let _ = self.report(cx, SettleRequest::default().is_interrupted(true)).await;
    }

    async fn report(&self, cx: &Cx, result: SettleRequest) -> Result<SettleResponse> {
        let request = result.topic(self.event.topic.clone()).group(self.group.clone()).id(self.event.id.clone());
        // A repeated job may have another event or result, so it must not get the stored reply.
        let cx = cx.under(&format!(" settle {}", sdk::hex(&cx.node_context().random::<16>())));
        cx.call(request.seq(self.seq).attempt(self.attempt)).await
    }
}
