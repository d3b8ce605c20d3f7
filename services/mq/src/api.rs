//! The endpoints, errors and API types of the `mq` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{JsonObject, Reason, endpoints};

endpoints! { mq [BuiltIn]:
    [Grantable] Handler Publish(PublishRequest)   -> PublishResponse;
    [Grantable] reads Stream Subscribe(SubscribeRequest) -> SubscribeResponse;
}

/// The largest message, in bytes of JSON.
pub const MESSAGE_BYTES_MAX: usize = 256 << 10;

pub const TOPIC_BLANK: Reason = Reason::bad_request("topic_blank");
pub const MESSAGE_TOO_LARGE: Reason = Reason::too_large("message_too_large");

/// The limits of the request fields. A node enforces them, and the API description shows them.
const TOPIC: Bound = Bound::bytes(1, 128).missing(TOPIC_BLANK, "topic is blank");
const MESSAGE: Bound =
    Bound::bytes(0, MESSAGE_BYTES_MAX).refused(MESSAGE_TOO_LARGE, "message over 262144 bytes of JSON");

/// Publishes a message to the current subscribers of a topic.
///
/// Nothing is stored. If there is no subscriber, the message is dropped and the call succeeds. Use `event` for messages
/// that must not be lost.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PublishRequest {
    /// The topic to publish to.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
    /// The message, which can be any JSON object.
    #[schemars(transform = MESSAGE.on())]
    pub message: JsonObject,
}

/// The message was passed to the subscribers. Unlike other replies, this one does not mean that anything is on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PublishResponse {}

/// Streams the messages that are published to a topic while the stream is open.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SubscribeRequest {
    /// The topic to subscribe to.
    #[schemars(transform = TOPIC.on())]
    pub topic: String,
}

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SubscribeResponse {
    /// The topic.
    pub topic: String,
    /// The message, which can be any JSON object.
    pub message: JsonObject,
}
