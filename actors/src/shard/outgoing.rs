//! Addresses and encodes the messages that commands send, and adds them to the outbox.

use super::outbox::encode;
use super::{Now, Shard};
use crate::messaging::{Invocation, Message, MessageKind, SagaLink, ShardAddress};
use bytes::Bytes;
use sdk::Error;
use sdk::runtime::{self, Op, Outgoing};
use sha2::{Digest, Sha256};
use std::collections::VecDeque;

/// Identifies a shard, and locates the shards that it sends to.
#[derive(Clone, Debug)]
pub(super) struct ShardId {
    pub service: &'static str,
    pub group: wire::ids::GroupId,
    /// The layout of the group. No message crosses into another.
    pub layout: cluster::layout::Layout,
}

/// Messages that are already encoded, so that adding them to the outbox cannot fail.
#[derive(Default)]
pub(super) struct EncodedMessages {
    pub(super) messages: Vec<(ShardAddress, Bytes)>,
    /// The ids of the messages within their saga.
    pub(super) ids: Vec<u64>,
}

/// Derives unique ids from a command's seed.
pub(super) struct IdGenerator {
    seed: [u8; 32],
    drawn: VecDeque<u64>,
    rounds: u8,
}

impl IdGenerator {
    pub(super) fn new(seed: [u8; 32]) -> IdGenerator {
        IdGenerator { seed, drawn: VecDeque::new(), rounds: 0 }
    }

    /// Makes `id` the next id.
    pub(super) fn reuse(&mut self, id: u64) {
        self.drawn.push_front(id);
    }

    pub(super) fn next(&mut self) -> u64 {
        if self.drawn.is_empty() {
            self.rounds = self.rounds.wrapping_add(1);
            self.seed = Sha256::new()
                .chain_update("numbers")
                .chain_update([self.rounds])
                .chain_update(self.seed)
                .finalize()
                .into();
            self.drawn.extend(self.seed.as_chunks::<8>().0[..3].iter().map(|bytes| u64::from_le_bytes(*bytes)));
        }
        self.drawn.pop_front().expect("the queue was just refilled")
    }
}

impl ShardId {
    pub(super) fn end(&self) -> ShardAddress {
        ShardAddress { service: self.service.into(), group: self.group }
    }

    pub(super) fn is(&self, address: &ShardAddress) -> bool {
        address.group == self.group && address.service == self.service
    }

    /// The shard of an entity.
    pub(super) fn shard_of(&self, account: &str, service: &str, entity: &str) -> ShardAddress {
        ShardAddress { service: service.into(), group: self.layout.owner(account, service, entity) }
    }
}

/// Converts a command to the form in which it is stored and sent.
pub(super) fn invocation(from: &runtime::Envelope) -> Invocation {
    let (endpoint, entity, body) = (from.endpoint.name.into(), from.entity.clone(), wire::Bytes(from.body.clone()));
    Invocation { endpoint, entity, body }
}

impl Shard {
    /// Returns the shards that will receive the messages in `outgoing`.
    pub(super) fn receivers<'a>(
        &'a self,
        account: &'a str,
        outgoing: &'a [Outgoing],
    ) -> impl Iterator<Item = ShardAddress> + 'a {
        let to = |out: &Outgoing| (out.letter.endpoint.space(account), out.letter.endpoint.service);
        outgoing.iter().map(move |out| self.shard_id.shard_of(to(out).0, to(out).1, &out.letter.entity))
    }

    /// Encodes the messages that a command sends, and links them to `saga` if there is one.
    pub(super) fn encode_messages(
        &self,
        account: &str,
        outgoing: &[Outgoing],
        saga: Option<(&ShardAddress, u64)>,
        now: Now,
        id_generator: &mut IdGenerator,
    ) -> Result<EncodedMessages, Error> {
        let mut encoded = EncodedMessages::default();
        for (to, out) in self.receivers(account, outgoing).zip(outgoing) {
            let what = MessageKind::Letter { letter: invocation(&out.letter), undo: out.undo.as_ref().map(invocation) };
            encoded.add(to, account, what, saga, now, id_generator)?;
        }
        Ok(encoded)
    }

    /// Adds the messages to the outbox. Nothing may fail after this.
    pub(super) fn enqueue(&mut self, encoded: EncodedMessages, ops: &mut Vec<Op>) {
        for (to, message) in encoded.messages {
            ops.extend(self.outbox.put(self.shard_id.service, to, message));
        }
    }
}

impl EncodedMessages {
    pub(super) fn add(
        &mut self,
        to: ShardAddress,
        account: &str,
        what: MessageKind,
        saga: Option<(&ShardAddress, u64)>,
        now: Now,
        id_generator: &mut IdGenerator,
    ) -> Result<(), Error> {
        let link = saga.map(|(end, saga)| SagaLink { end: end.clone(), saga, id: id_generator.next() });
        self.ids.extend(link.as_ref().map(|link| link.id));
        let message = Message { account: account.into(), what, link, sent_ns: now.time.0 };
        self.messages.push((to, encode(&message)?));
        Ok(())
    }
}
