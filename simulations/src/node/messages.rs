//! Carries message batches between shards. Like calls, they can be lost, delayed or duplicated.

use super::queues::ShardId;
use super::world::{Event, World};
use actors::messaging::{Ack, AckCallback, IncomingBatch, MessageBatch};

/// The longest time after which the sender gives up on an unacknowledged batch.
const ACK_TIMEOUT_US: u64 = 200_000;

impl World {
    pub(super) fn schedule_messages(&mut self) {
        let number = self.lives;
        while let Some((batch, tries, done)) = self.process_mut().mail.outgoing.take() {
            let in_flight = &mut self.process_mut().under_way;
            in_flight.last_id += 1;
            let id = in_flight.last_id;
            in_flight.batches.insert(id, (batch, Some(done)));
            let backoff = if tries > 0 { 1_000 * u64::from(tries.min(50)) } else { 0 };
            let mut copies = 1;
            if self.faulty && self.rng.chance(self.plan.lost_calls_pm) {
                copies = 0;
            } else if self.faulty && self.rng.chance(self.plan.copies_pm) {
                copies = 2;
            }
            for copy in 0..copies {
                let mut delay = backoff + self.delay(self.plan.network_us);
                if copy > 0 {
                    delay += self.rng.below(self.plan.copies_late_us_max);
                }
                self.at(delay, Event::MessageBatch(number, id));
            }
            self.at(backoff + ACK_TIMEOUT_US, Event::Said(number, id, None));
        }
        while let Some((id, ack)) = self.process_mut().mail.acks.take() {
            if self.faulty && self.rng.chance(self.plan.lost_replies_pm) {
                continue;
            }
            let delay = self.delay(self.plan.network_us);
            self.at(delay, Event::Said(number, id, ack));
        }
    }

    /// Delivers a message batch to its shard.
    pub(super) fn deliver_batch(&mut self, id: u64) -> Result<(), String> {
        let Some((batch, _)) = self.process_mut().under_way.batches.get(&id) else { return Ok(()) };
        let batch = batch.clone();
        let Some(shard) = shard_of(&batch) else { return Err(format!("no shard for the batch to {:?}", batch.to)) };
        self.counts.parcels += 1;
        let line =
            format!("{:?} gets {} messages of {:?} from {}", batch.to, batch.messages.len(), batch.from, batch.first);
        self.trace.line(self.now, format_args!("{line}"));
        let acks = self.process_mut().mail.acks.clone();
        let reply: AckCallback = Box::new(move |ack| acks.put((id, ack)));
        self.process_mut().inbox(shard).batches.put(IncomingBatch { batch, disk_full: None, reply });
        let delay = self.delay(self.plan.wake_us);
        self.at(delay, Event::Wake(self.lives, shard));
        Ok(())
    }

    /// Delivers the result of a message batch to its sender.
    pub(super) fn deliver_ack(&mut self, id: u64, ack: Option<Ack>) -> Result<(), String> {
        let done = self.process_mut().under_way.batches.get_mut(&id).and_then(|(_, done)| done.take());
        if let Some(done) = done {
            self.trace.line(self.now, format_args!("batch {id}: {ack:?}"));
            done(ack);
        }
        Ok(())
    }
}

fn shard_of(batch: &MessageBatch) -> Option<ShardId> {
    let service = super::queues::SERVICES.iter().find(|name| **name == batch.to.service)?;
    Some((service, batch.to.group))
}
