//! Leases of worker numbers. A worker number is a node's unique part of the ids that it generates. The meta leader
//! grants the leases, as in `actors::node_services` and `actors::router`.

use super::events::{Arrival, Step};
use super::process::Leasing;
use super::world::{MS, World};
use cluster::group::Group;
use cluster::meta::{LEASE, lease};
use std::task::{Context, Poll, Waker};
use wire::ids::GroupId;

const RETRY_MS: u64 = 2_000;
/// Leases are renewed sooner than in production, because a run lasts only seconds.
const RENEW_MS: u64 = 6_000;

impl World {
    pub(super) fn lease_tick(&mut self, machine: usize) {
        let (life, now) = (self.machines[machine].lives, self.now);
        let has_one = self.holders.values().any(|(holder, until)| *holder == (machine, life) && *until > now);
        self.later(machine, if has_one { RENEW_MS } else { RETRY_MS } * MS, Step::Lease);
        // Ask the meta leader if it is known, and otherwise any node with a meta replica.
        if let Some(to) = self.presumed_meta_leader(machine) {
            self.send(machine, to, Arrival::Lease { from: machine, life, asked: now });
        }
    }

    fn presumed_meta_leader(&mut self, machine: usize) -> Option<usize> {
        let meta = self.machines[machine].meta.clone()?;
        let leader = self.process_mut(machine).handles[&GroupId::META].leader();
        let node = leader.and_then(|replica| meta.topology.node_of(GroupId::META, replica));
        let holders: Vec<_> = meta.topology.of(GroupId::META).map(|placed| placed.node).collect();
        let any = self.rng.pick(&holders).copied();
        self.book.get(&node.or(any)?).copied()
    }

    pub(super) fn serve_lease(&mut self, machine: usize, to: (usize, u64), asked: u64) -> Result<(), String> {
        if self.machines[machine].life.is_none() || !self.leads_meta(machine) {
            return Ok(());
        }
        let Some(store) = self.meta_replica(machine) else { return Ok(()) };
        let (epoch, now_ns) = (self.epoch(), self.slewed_ns(machine)?);
        let Some(node) = self.machines[to.0].node else { return Ok(()) };
        let life = self.process_mut(machine);
        let handle = life.handles[&GroupId::META].clone();
        let incarnation = wire::ids::Incarnation(to.1);
        let future = Box::pin(async move { lease(&handle, &store, node, incarnation, epoch, now_ns).await });
        life.leases.push(Leasing { future, to, asked });
        Ok(())
    }

    pub(super) fn poll_leases(&mut self, machine: usize) {
        let Some(life) = &mut self.machines[machine].life else { return };
        let mut done = Vec::new();
        for mut leasing in std::mem::take(&mut life.leases) {
            match leasing.future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Pending => life.leases.push(leasing),
                Poll::Ready(Ok(number)) => done.push((leasing.to, leasing.asked, number)),
                // The node will request a lease again.
                Poll::Ready(Err(_)) => {}
            }
        }
        for ((to, life), asked, number) in done {
            self.send(machine, to, Arrival::Leased { life, asked, number });
        }
    }

    /// Checks that no two incarnations hold the same worker number.
    pub(super) fn handle_lease_grant(
        &mut self,
        machine: usize,
        life: u64,
        asked: u64,
        number: u16,
    ) -> Result<(), String> {
        let is_running = |(machine, life): (usize, u64)| {
            let host = &self.machines[machine];
            host.life.is_some() && host.lives == life
        };
        let until = asked + LEASE.as_micros() as u64;
        if !is_running((machine, life)) || until <= self.now {
            return Ok(());
        }
        if let Some((holder, held_until)) = self.holders.get(&number).copied()
            && holder != (machine, life)
            && held_until > self.now
            && is_running(holder)
        {
            return Err(format!(
                "worker number {number} is given to machine {machine}, but incarnation {} of machine {} holds it",
                holder.1, holder.0
            ));
        }
        self.counts.leases += 1;
        // The process uses only the new number from now on, so forget its old one.
        self.holders.retain(|_, (holder, _)| *holder != (machine, life));
        self.holders.insert(number, ((machine, life), until));
        Ok(())
    }
}
