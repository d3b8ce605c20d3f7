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
        /// The result for each recipient, once an attempt has ended. It is empty if there is only one.
        pub recipients: Vec<Recipient>,
    }

    /// What has happened to a message for one of its recipients.
    pub struct Recipient {
        pub address: String,
        pub state: State,
        pub detail: String,
    }

    /// The result of one attempt.
    pub struct Receipt {
        pub state: State,
        pub detail: String,
        pub provider_id: String,
        /// The results of single recipients. `state` and `detail` apply to those that are not listed.
        pub recipients: Vec<Recipient>,
    }
}

impl Receipt {
    /// Says that the provider has accepted the message under this id, which may be empty.
    pub fn sent(provider_id: &str) -> Receipt {
        Receipt::default().state(State::Sent).provider_id(provider_id.chars().take(256).collect())
    }

    /// Gives each of `addresses` a result, and sums them up. The final results among `earlier` stay.
    pub(crate) fn completed(self, addresses: &[String], earlier: &[Recipient]) -> Receipt {
        let result = |address: &String| {
            let known = finished(earlier).chain(&self.recipients).find(|known| known.address == *address);
            known.cloned().unwrap_or(Recipient {
                address: address.clone(),
                state: self.state,
                detail: self.detail.clone(),
            })
        };
        let recipients: Vec<Recipient> = addresses.iter().map(result).collect();
        let with = |state: State| recipients.iter().find(|recipient| recipient.state == state);
        let states = [State::Queued, State::Sent, State::Stored, State::Unknown, State::Failed];
        let Some(Recipient { state, .. }) = states.into_iter().find_map(with) else { return self };
        let failure = [State::Queued, State::Unknown, State::Failed].into_iter().find_map(with);
        let (state, detail) = (*state, failure.map(|failure| failure.detail.clone()).unwrap_or_default());
        Receipt { state, detail, recipients: if recipients.len() > 1 { recipients } else { vec![] }, ..self }
    }
}

/// Returns the recipients whose result is final.
pub(crate) fn finished(recipients: &[Recipient]) -> impl Iterator<Item = &Recipient> {
    recipients.iter().filter(|recipient| recipient.state != State::Queued)
}
