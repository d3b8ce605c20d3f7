//! What the world sees of `stream`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { stream:
    Command CreateChannel(CreateChannelRequest) -> CreateChannelResponse, key name;
    Command SendMessage(SendMessageRequest)     -> SendMessageResponse,   key channel;
    Query   ListMessages(ListMessagesRequest)   -> ListMessagesResponse,  key channel;
    Gather  ListChannels(ListChannelsRequest)   -> ListChannelsResponse,  page(channels: Channel, 1000..1000);
    reads Stream  Subscribe(SubscribeRequest)         -> SubscribeResponse;
    frees Command DeleteMessage(DeleteMessageRequest) -> DeleteMessageResponse, key channel;
    frees Command DeleteChannel(DeleteChannelRequest) -> DeleteChannelResponse, key name;

    internal Query   Place(PlaceRequest)   -> PlaceResponse,   key channel;
    internal Query   After(AfterRequest)   -> AfterResponse,   key channel;
    internal Handler Preview(PreviewRequest) -> PreviewResponse;
    internal Command Describe(DescribeRequest) -> PreviewResponse, key channel;
    internal shared Query   Card(CardRequest)     -> CardResponse, key url;
    internal shared Command KeepCard(KeepCardRequest) -> PreviewResponse, key url;
}

/// Longest text, in characters; what is longer is cut.
pub const TEXT_MAX: usize = 512;
/// Most messages of a channel: behind that the oldest goes with each new one.
pub const MESSAGES_MAX: u64 = 1000;
/// Most messages a channel takes in a second.
pub const PER_SECOND_MAX: u32 = 50;

pub const NAME_BLANK: Reason = Reason::bad_request("name_blank");
pub const CHANNEL_BLANK: Reason = Reason::bad_request("channel_blank");
pub const MESSAGE_BLANK: Reason = Reason::bad_request("message_blank");
/// The channel took [`PER_SECOND_MAX`] messages in this second.
pub const TOO_FAST: Reason = Reason::too_many("too_fast");

/// The doors enforce these, and the docs show them.
const NAME: Bound = Bound::bytes(1, 128).missing(NAME_BLANK, "name is blank");
const CHANNEL: Bound = Bound::bytes(1, 128).missing(CHANNEL_BLANK, "channel is blank");
const TEXT: Bound = Bound::bytes(1, 64 << 10).missing(MESSAGE_BLANK, "message is blank");
const DESCRIPTION: Bound = Bound::bytes(0, 4096);
const LIMIT: Bound = Bound::up_to(1000);
const ID: Bound = Bound::bytes(0, 64);
const URL: Bound = Bound::bytes(0, 2048);
const SEQ: Bound = Bound::range(0, i64::MAX);
const VALUE: Bound = Bound::bytes(0, 1024);
const TAG: Bound = Bound::chars(1, 64);
const METADATA: Bound = Bound::entries(0, 16).names(&TAG).each(&VALUE);

/// Open a channel, or describe it anew. It ends 24 hours after the last message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateChannelRequest {
    /// the stream's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// the stream's description
    #[schemars(transform = DESCRIPTION.on())]
    pub description: String,
}

/// It is open.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateChannelResponse {}

/// Post a message; the channel is opened if there is none. It is kept for 24 hours.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendMessageRequest {
    /// channel to post to
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// message text; behind 512 characters it is cut
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// It is kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SendMessageResponse {}

/// Read the newest messages of a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListMessagesRequest {
    /// channel to read
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// how many to return; 25 by default
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
}

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Message {
    /// message id
    pub id: String,
    /// the message's text
    pub text: String,
    /// when it was posted, later than all before it in the channel
    pub timestamp: Rfc3339,
    /// the message's channel
    pub channel: String,
    /// metadata, key to value: what the first link in the text leads to, and whether the text was cut
    pub metadata: BTreeMap<String, String>,
}

/// The newest messages, the oldest of them first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListMessagesResponse {
    /// the channel
    pub channel: String,
    /// the messages
    pub messages: Vec<Message>,
}

/// List the channels, the last active one first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListChannelsRequest {
    /// how many; 1,000 by default
    pub limit: i64,
    /// where the last page ended
    pub cursor: String,
}

/// A channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Channel {
    /// the channel's name
    pub name: String,
    /// the channel's description
    pub description: String,
    /// when the last message was posted, or the channel opened
    pub last_active: Rfc3339,
}

/// Some channels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListChannelsResponse {
    /// the channels
    pub channels: Vec<Channel>,
    /// for the next page; empty at the end
    pub cursor: String,
}

/// Follow a channel: what is posted from now on, or behind a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SubscribeRequest {
    /// channel to follow
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// the last message that was seen: how to go on after a broken connection
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// A message that was posted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SubscribeResponse {
    /// it, with the metadata it has so far
    pub message: Message,
}

/// Delete a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteMessageRequest {
    /// the message's channel
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// message id; it need not exist
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteMessageResponse {}

/// Delete a channel and its messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteChannelRequest {
    /// the channel; it need not exist
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// It is gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteChannelResponse {}

/// Where a message stands.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PlaceRequest {
    /// the channel
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// the message's id; empty = behind the last one
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// Its number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlaceResponse {
    /// of the message in front of the place
    pub after: u64,
}

/// Messages behind a place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AfterRequest {
    /// the channel
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// number of the message in front of them
    #[schemars(transform = SEQ.on())]
    pub after: u64,
}

/// Some messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AfterResponse {
    /// in order
    pub messages: Vec<Message>,
    /// number of the last one
    pub last: u64,
}

/// Look where a link leads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PreviewRequest {
    /// the message's channel
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// its number
    #[schemars(transform = SEQ.on())]
    pub seq: u64,
    /// the link in it
    #[schemars(transform = URL.on())]
    pub url: String,
}

/// Done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PreviewResponse {}

/// What a message's link leads to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DescribeRequest {
    /// the message's channel
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// its number
    #[schemars(transform = SEQ.on())]
    pub seq: u64,
    /// for its metadata
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
}

/// What a page said of itself within the last hour.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CardRequest {
    /// the page
    #[schemars(transform = URL.on())]
    pub url: String,
}

/// That, if anybody looked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CardResponse {
    /// somebody looked
    pub known: bool,
    /// what it said; empty = nothing of use
    pub metadata: BTreeMap<String, String>,
}

/// Keep what a page said of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeepCardRequest {
    /// the page
    #[schemars(transform = URL.on())]
    pub url: String,
    /// what it said
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
}
