//! The endpoints, errors and API types of the `stream` service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, endpoints};

endpoints! { stream [BuiltIn]:
    [Grantable] Command CreateChannel(CreateChannelRequest) -> CreateChannelResponse, key name;
    [Grantable, FetchesLinks("text")] Command SendMessage(SendMessageRequest) -> SendMessageResponse, key channel;
    [Grantable] Query ListMessages(ListMessagesRequest) -> ListMessagesResponse, key channel;
    [Grantable] Gather ListChannels(ListChannelsRequest) -> ListChannelsResponse, page(channels: Channel, 1000..1000);
    [Grantable] reads Stream Subscribe(SubscribeRequest) -> SubscribeResponse;
    [Grantable] frees Command DeleteMessage(DeleteMessageRequest) -> DeleteMessageResponse, key channel;
    [Grantable] frees Command DeleteChannel(DeleteChannelRequest) -> DeleteChannelResponse, key name;

    internal Query Place(PlaceRequest) -> PlaceResponse, key channel;
    internal Query After(AfterRequest) -> AfterResponse, key channel;
    internal Handler Preview(PreviewRequest) -> PreviewResponse;
    internal Command Describe(DescribeRequest) -> PreviewResponse, key channel;
    internal shared Query Card(CardRequest) -> CardResponse, key url;
    internal shared Command KeepCard(KeepCardRequest) -> PreviewResponse, key url;
}

/// The longest text, in characters. A longer one is truncated.
pub const TEXT_MAX: usize = 512;
/// The most messages in a channel. Past that, each new message deletes the oldest.
pub const MESSAGES_MAX: u64 = 1000;
/// The most messages that a channel accepts in one second.
pub const PER_SECOND_MAX: u32 = 50;

pub const NAME_BLANK: Reason = Reason::bad_request("name_blank");
pub const CHANNEL_BLANK: Reason = Reason::bad_request("channel_blank");
pub const MESSAGE_BLANK: Reason = Reason::bad_request("message_blank");
/// The channel has already accepted [`PER_SECOND_MAX`] messages in this second.
pub const TOO_FAST: Reason = Reason::too_many("too_fast");

/// The limits of the request fields. A node enforces them, and the API description shows them.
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

/// Creates a channel or changes its description. A channel expires 24 hours after its last message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateChannelRequest {
    /// The name of the channel.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// The description of the channel.
    #[schemars(transform = DESCRIPTION.on())]
    pub description: String,
}

/// The channel exists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CreateChannelResponse {}

/// Posts a message, which is kept for 24 hours. The channel is created if it does not exist.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SendMessageRequest {
    /// The channel to post to.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// The text of the message. It is truncated to 512 characters.
    #[schemars(transform = TEXT.on())]
    pub text: String,
}

/// The message is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SendMessageResponse {}

/// Reads the most recent messages of a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListMessagesRequest {
    /// The channel to read.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// The most messages to return. The default is 25.
    #[schemars(transform = LIMIT.on())]
    pub limit: i32,
}

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Message {
    /// The id of the message.
    pub id: String,
    /// The text of the message.
    pub text: String,
    /// When the message was posted. It is later than every earlier message of the channel.
    pub timestamp: Rfc3339,
    /// The channel of the message.
    pub channel: String,
    /// The preview of the first link in the text, and `truncated` if the text was cut.
    pub metadata: BTreeMap<String, String>,
}

/// The most recent messages, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListMessagesResponse {
    /// The name of the channel.
    pub channel: String,
    /// The messages.
    pub messages: Vec<Message>,
}

/// Lists channels, most recently active first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListChannelsRequest {
    /// The most channels to return. The default is 1,000.
    pub limit: i64,
    /// The cursor of the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Channel {
    /// The name of the channel.
    pub name: String,
    /// The description of the channel.
    pub description: String,
    /// When the last message was posted, or else when the channel was created.
    pub last_active: Rfc3339,
}

/// A page of channels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListChannelsResponse {
    /// The channels.
    pub channels: Vec<Channel>,
    /// The cursor for the next page. It is empty on the last page.
    pub cursor: String,
}

/// Streams the messages of a channel, starting now or after a given message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SubscribeRequest {
    /// The channel to subscribe to.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// To resume a broken stream, pass the id of the last message received.
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// A message that was posted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SubscribeResponse {
    /// The message. Its link preview may not be ready yet.
    pub message: Message,
}

/// Deletes a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteMessageRequest {
    /// The channel of the message.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// The id of the message. It does not have to exist.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteMessageResponse {}

/// Deletes a channel and its messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteChannelRequest {
    /// The name of the channel. It does not have to exist.
    #[schemars(transform = NAME.on())]
    pub name: String,
}

/// The result of a deletion.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteChannelResponse {}

/// Finds the position at which a subscription starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PlaceRequest {
    /// The name of the channel.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// The id of the message to start after. If it is empty, the position is after the last message.
    #[schemars(transform = ID.on())]
    pub after: String,
}

/// A position in a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlaceResponse {
    /// The sequence number of the last message before the position.
    pub after: u64,
}

/// Reads the messages after a position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AfterRequest {
    /// The name of the channel.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// The sequence number of the last message before the position.
    #[schemars(transform = SEQ.on())]
    pub after: u64,
}

/// The messages after a position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AfterResponse {
    /// The messages, oldest first.
    pub messages: Vec<Message>,
    /// The sequence number of the last message.
    pub last: u64,
}

/// Adds the preview of a link to a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PreviewRequest {
    /// The channel of the message.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// The sequence number of the message.
    #[schemars(transform = SEQ.on())]
    pub seq: u64,
    /// The link in the message.
    #[schemars(transform = URL.on())]
    pub url: String,
}

/// The empty reply of an internal command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PreviewResponse {}

/// Stores a link preview in a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DescribeRequest {
    /// The channel of the message.
    #[schemars(transform = CHANNEL.on())]
    pub channel: String,
    /// The sequence number of the message.
    #[schemars(transform = SEQ.on())]
    pub seq: u64,
    /// The entries to add to the message's metadata.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
}

/// Reads the cached preview of a page. A preview is cached for an hour.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CardRequest {
    /// The URL of the page.
    #[schemars(transform = URL.on())]
    pub url: String,
}

/// The cached preview of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CardResponse {
    /// Whether the page is in the cache.
    pub known: bool,
    /// The preview. It is empty if the page has none.
    pub metadata: BTreeMap<String, String>,
}

/// Caches the preview of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeepCardRequest {
    /// The URL of the page.
    #[schemars(transform = URL.on())]
    pub url: String,
    /// The preview.
    #[schemars(transform = METADATA.on())]
    pub metadata: BTreeMap<String, String>,
}
