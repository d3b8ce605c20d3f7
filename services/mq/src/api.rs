//! What the world sees of `mq`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{JsonObject, Reason, endpoints};

endpoints! { mq:
    Handler Publish(PublishRequest)   -> PublishResponse;
    reads Stream Subscribe(SubscribeRequest) -> SubscribeResponse;
}

/// Longest message, in bytes of JSON.
pub const MESSAGE_BYTES_MAX: usize = 256 << 10;

pub const TOPIC_BLANK: Reason = Reason::bad_request("topic_blank");
pub const MESSAGE_TOO_LARGE: Reason = Reason::too_large("message_too_large");

/// The doors enforce these, and the docs show them.
const TOPIC: Bound = Bound::bytes(1, 128).missing(TOPIC_BLANK, "topic is blank");
const MESSAGE: Bound =
    Bound::bytes(0, MESSAGE_BYTES_MAX).refused(MESSAGE_TOO_LARGE, "message over 262144 bytes of JSON");

/// Tell everybody who subscribes to a topic just now.
///
/// Nothing is stored: with nobody there the message is dropped, and that is no error. What must not be lost is an `event`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PublishRequest {
    /// topic to publish to
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// message, any JSON object
    #[schemars(transform = MESSAGE.on())]
    pub message: JsonObject,
}

/// Whoever subscribes was told. It is the one reply that does not mean "on disk".
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PublishResponse {}

/// Get what is published to a topic from now on, as long as you read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SubscribeRequest {
    /// topic to follow
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SubscribeResponse {
    /// the topic
    pub topic: String,
    /// message, any JSON object
    pub message: JsonObject,
}
