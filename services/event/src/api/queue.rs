//! The requests that configure a group, its webhook and its dead letters.

use super::*;

const SELECTED: Bound = Bound::items(0, DEAD_LETTER_BATCH_MAX).each(&ID);

wire::api_types! {
    /// Sets how often and how soon a group tries an event again.
    ///
    /// Fields that are left out keep their values. A group that does not exist is created, and receives the events that
    /// are published from now on, unless its first consumer gives an `offset`.
    pub struct ConfigureGroupRequest {
        /// The name of the topic. It does not have to exist.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = GROUP.on())]
        pub group: String,
        /// How many attempts an event gets before it becomes a dead letter. The default is 5, or 36 with a webhook.
        #[schemars(transform = Bound::range(1, 1000).on())]
        pub max_attempts: Option<i32>,
        /// The milliseconds between an event's first failure and its second attempt. The back-off doubles with each
        /// further failure. The default for a new group is 1,000.
        #[schemars(transform = RETRY_DELAY.on())]
        pub backoff_ms: Option<i32>,
        /// The longest back-off in milliseconds. The default for a new group is one hour.
        #[schemars(transform = RETRY_DELAY.on())]
        pub max_backoff_ms: Option<i32>,
    }

    /// The group's settings after the change.
    pub struct ConfigureGroupResponse {
        /// How many attempts an event gets.
        pub max_attempts: i32,
        /// The milliseconds between an event's first failure and its second attempt.
        pub backoff_ms: i32,
        /// The longest back-off in milliseconds.
        pub max_backoff_ms: i32,
    }

    /// Collects events for a function or a workflow that is about to get this topic.
    ///
    /// It then starts with the events since this call. `commons push` does this for you. A group that has a consumer or a
    /// reservation keeps its position. A reservation ends after 30 days.
    pub struct ReserveTriggerRequest {
        /// The name of the topic. It does not have to exist.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The trigger's group: `function:NAME` or `workflow:NAME`.
        #[schemars(transform = Bound::bytes(1, 128).missing(NO_GROUP, "group is blank").on())]
        pub group: String,
        /// Whether it starts where the group's last consumer stopped, unless another group has replaced that one.
        pub resume: bool,
        /// Whether to end the reservation instead. With `resume`, the group's consumer is being rolled back, and the
        /// next reservation within 30 days starts where it stops.
        pub cancel: bool,
        /// The group of the trigger that it replaces. That one handles the events until then, so none are collected.
        #[schemars(transform = NAME.on())]
        pub replaces: String,
        /// Whether to drop the events that the group has collected so far. Its dead letters stay.
        pub discard: bool,
    }

    /// The reservation is made or has ended.
    pub struct ReserveTriggerResponse {}

    /// Gives a consumer more time for events that it is still working on.
    ///
    /// The deadline never moves to an earlier time. The consumer also keeps its other events until the new deadline.
    pub struct ExtendRequest {
        /// The topic of the events.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The group that consumed them.
        #[schemars(transform = GROUP.on())]
        pub group: String,
        /// The ids of the events.
        #[schemars(transform = IDS.on())]
        pub ids: Vec<String>,
        /// The seconds from now until the attempt fails. The default is the event's current `ack_wait`.
        #[schemars(transform = Bound::range(0, 43_200).on())]
        pub ack_wait: i64,
        /// The number of the attempt to extend. If it is set, an event that is in a different attempt is not extended.
        #[schemars(transform = OFFSET.on())]
        pub attempt: i32,
    }

    /// The result of extending deadlines.
    pub struct ExtendResponse {
        /// How many of the events were extended. The others are finished, or their attempt is over.
        pub events: i32,
    }

    /// Deletes a group with its position, settings, webhook and dead letters.
    pub struct DeleteGroupRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group. It does not have to exist, and it must have no connected consumers.
        #[schemars(transform = GROUP.on())]
        pub group: String,
        /// Whether `group` is a trigger's. Its function or workflow must have been removed from the topic.
        pub trigger: bool,
    }

    /// Lists the events that a group has given up on. They are kept for 30 days.
    pub struct DeadLettersRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group. Leave it empty for all groups of the topic.
        #[schemars(transform = NAME.on())]
        pub group: String,
        /// The most dead letters to return. The default is 100. Fewer are returned if they are large.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
        /// The cursor of the previous page. Leave it empty for the first page.
        #[schemars(transform = Bound::bytes(0, 4096).on())]
        pub cursor: String,
        /// Whether `group` is a trigger's. This is needed only if an ordinary group has the same name.
        pub trigger: bool,
    }

    /// An event that a group has given up on.
    pub struct DeadLetter {
        /// The topic of the event.
        pub topic: String,
        /// The group in which it failed.
        pub group: String,
        /// The id of the event.
        pub id: String,
        /// The event's sequence number in the topic. Sequence numbers are consecutive, but do not start at 1.
        pub position: u64,
        /// When the event entered the topic.
        pub timestamp: Rfc3339,
        /// The ordering key, if the event has one.
        pub key: String,
        /// The message, a JSON object.
        pub message: JsonObject,
        /// The number of failed attempts.
        pub attempts: i32,
        /// How the last attempt failed.
        pub reason: FailureReason,
        /// The `reason` of the last `Nack`, the error of a trigger or a webhook, or a description of the timeout.
        pub detail: String,
        /// When the last attempt failed.
        pub failed_at: Rfc3339,
        /// Whether the group is a trigger's.
        pub trigger: bool,
        /// Whether the event expired from the topic before the group had handled it.
        pub expired: bool,
        /// Whether the trigger was removed before it had handled the event.
        pub abandoned: bool,
    }

    /// A page of dead letters.
    pub struct DeadLettersResponse {
        /// The dead letters, ordered by group and then by position.
        pub dead_letters: Vec<DeadLetter>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Delivers dead letters to their group again, starting with attempt 1.
    ///
    /// Other groups do not receive them. The group of a trigger is named `function:NAME` or `workflow:NAME`.
    pub struct ReplayDeadLettersRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = GROUP.on())]
        pub group: String,
        /// The ids of the events.
        #[schemars(transform = SELECTED.on())]
        pub ids: Vec<String>,
        /// Whether to replay the group's oldest 500 dead letters, in place of `ids`.
        pub all: bool,
        /// Whether `group` is a trigger's. This is needed only if an ordinary group has the same name.
        pub trigger: bool,
        /// The group of another trigger that gets a trigger's dead letters instead, such as `function:charge`. One call
        /// then moves about 500 KiB at most.
        #[schemars(transform = NAME.on())]
        pub to: String,
    }

    /// Deletes dead letters of a group.
    pub struct DeleteDeadLettersRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group.
        #[schemars(transform = GROUP.on())]
        pub group: String,
        /// The ids of the events.
        #[schemars(transform = SELECTED.on())]
        pub ids: Vec<String>,
        /// Whether to delete the group's oldest 500 dead letters, in place of `ids`.
        pub all: bool,
        /// Whether `group` is a trigger's. This is needed only if an ordinary group has the same name.
        pub trigger: bool,
    }

    /// The result of replaying or deleting dead letters.
    pub struct DeadLetterCounts {
        /// How many dead letters the call replayed or deleted.
        pub events: i32,
        /// How many dead letters the group still has.
        pub remaining: i64,
        /// How many dead letters were left where they are, because the group `to` has received their events itself.
        pub duplicates: i32,
        /// The replayed events whose earlier writes may be repeated, because their request ids may have expired.
        pub unprotected_ids: Vec<String>,
    }

    /// Makes a group post its events to a URL, signed as the Standard Webhooks specification describes.
    ///
    /// A status from 200 to 299 acknowledges the event. Anything else fails the attempt, with the group's back-off and
    /// dead letters. A group that does not exist is created. A topic can have 16 webhooks.
    pub struct SetWebhookRequest {
        /// The name of the topic. It does not have to exist.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group. It must have no connected consumers.
        #[schemars(transform = GROUP.on())]
        pub group: String,
        /// The public http or https URL.
        #[schemars(transform = Bound::bytes(1, 2048).missing(BAD_WEBHOOK, "url is blank").on())]
        pub url: String,
        /// The most requests in flight. The default is 4, or the webhook's present value.
        #[schemars(transform = Bound::range(0, WEBHOOK_CONCURRENCY_MAX as i64).on())]
        pub concurrency: i32,
        /// The signing secret: `whsec_` and the base64 of 24 to 64 bytes. If it is left out, a new webhook gets a
        /// random one and an existing webhook keeps its own. For 24 hours after a secret is replaced, requests are
        /// signed with both the old and the new secret.
        #[schemars(transform = Bound::bytes(0, 128).on())]
        pub secret: String,
        /// Whether to replace the secret with a random one.
        pub rotate_secret: bool,
        /// The time at which a new group starts. If it is left out, the group starts now.
        pub offset: Option<Rfc3339>,
    }

    /// The webhook is set.
    pub struct SetWebhookResponse {
        /// The secret with which the receiver verifies the requests.
        pub secret: String,
    }

    /// Removes a group's webhook. The group keeps its position and its dead letters.
    pub struct DeleteWebhookRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The name of the group. It does not have to have a webhook.
        #[schemars(transform = GROUP.on())]
        pub group: String,
    }
}

/// How an attempt failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FailureReason {
    /// A consumer called `Nack`, or a trigger's code failed.
    #[default]
    Rejected,
    /// The event was not acknowledged in time, expired, or was left by a trigger that was removed.
    TimedOut,
    /// The webhook could not be reached, or did not answer with a status from 200 to 299.
    WebhookFailed,
}
