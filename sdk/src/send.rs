//! Messages to other entities. A command stages them with its rows, so that both are committed or neither is (P7).

use crate::{Key, Request, Result, Tx};
use serde_json::Value;
use wire::endpoint::kind;
use wire::{Endpoint, Error, error::reasons};

/// A command to run on another entity of any service, as the account of the command that sends it.
#[derive(Clone)]
pub struct Envelope {
    pub endpoint: Endpoint,
    pub entity: String,
    /// The request as JSON, because the message may be delivered by a newer release whose request type has changed.
    pub body: Vec<u8>,
}

/// A message, and the compensating command (the undo) to run if its receiver refuses it.
#[derive(Clone)]
pub struct Outgoing {
    pub letter: Envelope,
    pub undo: Option<Envelope>,
}

/// A message that [`Tx::send`] has staged.
#[must_use = "say what happens if it is refused: .if_refused(undo), or .or_parked()"]
pub struct Sent<'t> {
    outgoing: &'t mut Outgoing,
    service: &'static str,
}

impl Envelope {
    pub(crate) fn of<R: Request>(request: &R, tx: &mut Tx) -> Result<Envelope> {
        let endpoint = Endpoint::of::<R>();
        let entity = match request.key() {
            Key::Entity(key) => key,
            Key::New => tx.new_id(),
            Key::None => String::new(),
        };
        let body = serde_json::to_vec(request).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        Ok(Envelope { endpoint, entity, body: crate::trace::stamp_message(body) })
    }

    /// Converts a stored JSON request to the binary encoding that `endpoint` has in this binary.
    pub fn request(endpoint: &Endpoint, body: &[u8]) -> Result<Vec<u8>, Error> {
        let mut json: Value = serde_json::from_slice(body).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        crate::trace::unstamp(body, &mut json);
        (endpoint.request_from_json)(json)
    }
}

impl Sent<'_> {
    /// Runs `undo` once if the receiver refuses the message. `undo` is an `internal` command of this service and must
    /// not return an error. If it does, that is a bug, and the undo is parked as a dead letter.
    pub fn if_refused<U: Request<Kind = kind::Command>>(self, undo: U) -> Result<()> {
        assert!(U::INTERNAL && U::SERVICE == self.service, "an undo must be an internal command of this service");
        assert!(!U::SHARED, "an undo must not run on a shared entity");
        let key = match undo.key() {
            Key::Entity(key) => key,
            Key::New | Key::None => panic!("an undo must name its entity"),
        };
        let body = serde_json::to_vec(&undo).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
        self.outgoing.undo = Some(Envelope { endpoint: Endpoint::of::<U>(), entity: key, body });
        Ok(())
    }

    /// Parks the message as a dead letter if the receiver refuses it, so that an operator can resend or drop it. If the
    /// sending endpoint waits for its messages (it is declared with `settles`), its caller gets the refusal instead.
    pub fn or_parked(self) {}
}

impl<'a> Tx<'a> {
    /// Sends a command to another entity, as the calling account. The message is committed with this command and
    /// delivered exactly once, in order with this entity's other messages to the same receiver. The receiver refuses a
    /// request that breaks its field limits.
    pub fn send<R: Request<Kind = kind::Command>>(&mut self, request: R) -> Result<Sent<'_>> {
        let letter = Envelope::of(&request, self)?;
        let service = self.service();
        self.outgoing.push(Outgoing { letter, undo: None });
        let outgoing = self.outgoing.last_mut().expect("just pushed");
        Ok(Sent { outgoing, service })
    }

    /// Stages a message that is already built. This is for the runtime's own messages.
    #[doc(hidden)]
    pub fn post(&mut self, outgoing: Outgoing) {
        self.outgoing.push(outgoing);
    }
}
