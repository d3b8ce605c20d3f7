//! What is recorded about a message and its attempts.

use sdk::prelude::*;

/// The state of a message. All but `Queued` are final.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum State {
    #[default]
    Queued,
    /// The provider has accepted it.
    Sent,
    /// It is in the development outbox.
    Stored,
    /// The provider has certainly not accepted it.
    Failed,
    /// The provider may have accepted it.
    Unknown,
}

impl State {
    /// Returns the name that callers see.
    pub fn name(self) -> &'static str {
        match self {
            State::Queued => "queued",
            State::Sent => "sent",
            State::Stored => "stored",
            State::Failed => "failed",
            State::Unknown => "unknown",
        }
    }
}

api_types! {
    /// The delivery record of a message. It does not include the message's content.
    pub struct Record {
        pub to: String,
        pub state: State,
        /// The reason why the last attempt failed.
        pub detail: String,
        /// The provider's id of the message.
        pub provider_id: String,
        pub created: Time,
        pub updated: Time,
    }

    /// The result of one attempt.
    pub struct Receipt {
        pub state: State,
        pub detail: String,
        pub provider_id: String,
    }
}

impl Receipt {
    /// Says that the provider has accepted the message under this id, which may be empty.
    pub fn sent(provider_id: &str) -> Receipt {
        Receipt::default().state(State::Sent).provider_id(provider_id.chars().take(256).collect())
    }
}
