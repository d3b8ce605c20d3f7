//! The public API of `poll`. These doc comments become its help text, its OpenAPI description and its console forms.

use sdk::prelude::*;
use std::collections::BTreeMap;

endpoints! { poll:
    Command Create(CreateRequest) -> Poll, key id or new;
    Command Vote(VoteRequest)     -> Poll, key id;
    Query   Read(ReadRequest)     -> Poll, key id;
    reads Stream Watch(WatchRequest) -> Poll;
}

/// No poll has this id.
pub const NOT_FOUND: Reason = Reason::not_found("poll_not_found");
/// A poll with this id already exists.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// The vote is for a choice that the poll does not have, or a new poll lists a choice twice.
pub const BAD_CHOICE: Reason = Reason::bad_request("bad_choice");
/// This voter has already voted in the poll.
pub const ALREADY_VOTED: Reason = Reason::conflict("already_voted");

/// A poll and its current results.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Poll {
    /// The poll's id.
    pub id: String,
    /// The question that the poll asks.
    pub question: String,
    /// The number of votes for each choice.
    pub votes: BTreeMap<String, i64>,
}

/// Creates a poll.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// The poll's id. If it is empty, an id is generated.
    #[schemars(length(max = 64))]
    pub id: String,
    /// The question that the poll asks.
    #[schemars(length(min = 1, max = 500))]
    pub question: String,
    /// The possible answers.
    #[schemars(length(min = 2, max = 20), inner(length(min = 1, max = 100)))]
    pub choices: Vec<String>,
}

/// Casts a vote. Each voter can vote once in a poll.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VoteRequest {
    /// The poll's id.
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
    /// The voter's name.
    #[schemars(length(min = 1, max = 128))]
    pub voter: String,
    /// One of the poll's choices.
    #[schemars(length(min = 1, max = 100))]
    pub choice: String,
}

/// Returns a poll with its current results.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// The poll's id.
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
}

/// Streams a poll's results, now and whenever they change.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WatchRequest {
    /// The poll's id.
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
}
