//! What the world sees of `poll`. The docs in here are its help, its OpenAPI text and its forms.

use sdk::prelude::*;
use std::collections::BTreeMap;

endpoints! { poll:
    Command Create(CreateRequest) -> Poll, key id or new;
    Command Vote(VoteRequest)     -> Poll, key id;
    Query   Read(ReadRequest)     -> Poll, key id;
    reads Stream Watch(WatchRequest) -> Poll;
}

/// There is no poll of this id.
pub const NOT_FOUND: Reason = Reason::not_found("poll_not_found");
/// There is one already.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// The choice is none of the poll's, or is there twice.
pub const BAD_CHOICE: Reason = Reason::bad_request("bad_choice");
/// Each voter has one vote.
pub const ALREADY_VOTED: Reason = Reason::conflict("already_voted");

/// A poll and how it stands.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Poll {
    /// its name
    pub id: String,
    /// what is asked
    pub question: String,
    /// votes by choice
    pub votes: BTreeMap<String, i64>,
}

/// Ask a question.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CreateRequest {
    /// its name; empty = a new one
    #[schemars(length(max = 64))]
    pub id: String,
    /// what is asked
    #[schemars(length(min = 1, max = 500))]
    pub question: String,
    /// the possible answers
    #[schemars(length(min = 2, max = 20), inner(length(min = 1, max = 100)))]
    pub choices: Vec<String>,
}

/// Vote, once.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VoteRequest {
    /// which poll
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
    /// who votes
    #[schemars(length(min = 1, max = 128))]
    pub voter: String,
    /// one of the poll's choices
    #[schemars(length(min = 1, max = 100))]
    pub choice: String,
}

/// See how a poll stands.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReadRequest {
    /// which poll
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
}

/// See how a poll stands, now and whenever that changes.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WatchRequest {
    /// which poll
    #[schemars(length(min = 1, max = 64))]
    pub id: String,
}
