//! The life cycle of a call: how it is sent, delivered, answered, abandoned and retried.

use super::calls::{Attempt, Done, Reply, known_outcome, show};
use super::client_state::Style;
use super::world::{Event, World};
use crate::node::calls::Kind;
use actors::shard::{Command, ReplyTo};
use sdk::runtime::Run;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;
use wire::Outcome;
use wire::error::reasons;
use wire::ids::GroupId;

impl World {
    /// Returns the group that holds an entity.
    pub fn group_of(&self, account: &str, service: &str, entity: &str) -> GroupId {
        wire::slot::owner(self.plan.groups, account, service, entity)
    }

    /// Sends a new attempt of a call.
    pub(super) fn send(&mut self, call: usize) -> Result<(), String> {
        if self.calls[call].done.is_some() {
            return Ok(());
        }
        let style = &self.clients[self.calls[call].client].style;
        let request_id = style.renewed(&self.calls[call].request_id);
        let timeout = self.delay(self.plan.patience_us);
        let attempt = self.attempt(call, request_id, self.now + timeout, None, false);
        self.at(timeout, Event::GiveUp(attempt));
        if self.faulty && self.rng.chance(self.plan.lost_calls_pm) {
            return Ok(());
        }
        let delay = self.delay(self.plan.network_us);
        self.at(delay, Event::Deliver(attempt));
        if self.faulty && self.calls[call].has_id() && self.rng.chance(self.plan.copies_pm) {
            self.send_duplicate(call);
        }
        Ok(())
    }

    /// Sends a duplicate of the call, as a network that delivers it twice would.
    fn send_duplicate(&mut self, call: usize) {
        let late = self.rng.below(self.plan.copies_late_us_max);
        let request_id = self.clients[self.calls[call].client].style.renewed(&self.calls[call].request_id);
        let deadline = self.now + late + 1_000_000;
        let copy = self.attempt(call, request_id, deadline, None, true);
        self.calls[call].unsure = true;
        self.at(late, Event::Deliver(copy));
    }

    /// Sends a different payload under the request id of a call that has run.
    fn send_forged(&mut self, call: usize) {
        let kind = Kind::Append;
        let (_, body) = kind.request("forged", u64::MAX - call as u64);
        let request_id = self.calls[call].request_id.clone();
        let forged = self.attempt(call, request_id, self.now + 1_000_000, Some(body), true);
        let delay = self.delay(self.plan.network_us);
        self.at(delay, Event::Deliver(forged));
    }

    pub(super) fn attempt(
        &mut self,
        call: usize,
        request_id: wire::rpc::RequestId,
        deadline_us: u64,
        forged: Option<bytes::Bytes>,
        ghost: bool,
    ) -> u64 {
        let (to, from) = oneshot::channel();
        self.attempts_made += 1;
        self.calls[call].open += u32::from(forged.is_none());
        let attempt = Attempt { call, request_id, forged, deadline_us, ghost, to: Some(to), from, read_at: None };
        self.attempts.insert(self.attempts_made, attempt);
        self.attempts_made
    }

    /// Delivers an attempt to the node. A query is answered from committed rows, and a command is queued for its shard.
    pub(super) fn deliver(&mut self, number: u64) -> Result<(), String> {
        let Some(attempt) = self.attempts.get_mut(&number) else { return Ok(()) };
        let Some(to) = attempt.to.take() else { return Ok(()) };
        let call = &self.calls[attempt.call];
        self.trace.line(self.now, format_args!("attempt {number} of call {} arrives", call.token));
        if self.life.is_none() {
            // The node is down, so the caller knows that the call did not run.
            let _ = to.send(Err(reasons::STOPPING.refuse("connection refused")));
            return Ok(());
        }
        let shard = (
            call.endpoint.service,
            self.group_of(call.endpoint.space(&call.account), call.endpoint.service, &call.entity),
        );
        let call = &self.calls[self.attempts[&number].call];
        if call.kind.is_query() {
            return self.query(number, shard.1, to);
        }
        let attempt = &self.attempts[&number];
        let service = super::process::service(shard.0);
        let Some((_, Run::Command(run))) = service.run(call.endpoint.name) else {
            return Err(format!("{} is not a command", call.endpoint.id()));
        };
        let command = Command {
            account: call.account.clone(),
            entity: call.entity.clone(),
            endpoint: call.endpoint.clone(),
            run: run.clone(),
            request_id: attempt.request_id.clone(),
            body: attempt.forged.clone().unwrap_or_else(|| call.body.clone()),
            deadline: self.clocks.instant(attempt.deadline_us),
            disk_full: None,
            reply: ReplyTo::new(to),
        };
        let inbox = self.process_mut().inbox(shard);
        inbox.commands.put(command);
        let wake = self.delay(self.plan.wake_us);
        self.at(wake, Event::Wake(self.lives, shard));
        Ok(())
    }

    pub(super) fn collect_replies(&mut self) -> Result<(), String> {
        let mut replies: Vec<(u64, Option<Reply>)> = Vec::new();
        for (number, attempt) in &mut self.attempts {
            match attempt.from.try_recv() {
                Ok(reply) => replies.push((*number, Some(reply))),
                Err(TryRecvError::Closed) => replies.push((*number, None)),
                Err(TryRecvError::Empty) => {}
            }
        }
        replies.into_iter().try_for_each(|(number, reply)| self.handle_node_reply(number, reply))
    }

    /// Handles the node's reply to an attempt. `None` means that the node dropped the reply channel.
    fn handle_node_reply(&mut self, number: u64, reply: Option<Reply>) -> Result<(), String> {
        let Some(attempt) = self.attempts.remove(&number) else { return Ok(()) };
        let shown = reply.as_ref().map_or("nothing".into(), show);
        let token = self.calls[attempt.call].token;
        self.trace.line(self.now, format_args!("attempt {number} of call {token}: {shown}"));
        let reply = reply
            .unwrap_or_else(|| Err(reasons::LEADER_LOST.refuse("the connection broke").with_outcome(Outcome::Unknown)));
        if attempt.forged.is_some() {
            self.counts.forged += 1;
            return self.checkers.once.forged(&self.calls[attempt.call], &reply);
        }
        let (call, clients) = (&mut self.calls[attempt.call], &self.clients);
        call.open -= 1;
        let waits = clients[call.client].style.waits_for(&call.request_id);
        if self.checkers.once.reply(call, &reply, waits, &mut self.counts)? {
            let (service, entity) = (call.endpoint.service, call.entity.clone());
            let account = call.endpoint.space(&call.account).to_string();
            let clock_high = match self.life {
                Some(_) => self.group_time(self.group_of(&account, service, &entity), service)?.0,
                None => i64::MAX,
            };
            self.checkers.ran(attempt.call, &self.calls, &reply, attempt.read_at, clock_high)?;
        }
        let call = &mut self.calls[attempt.call];
        if call.done.is_some() {
            return self.checkers.once.after_the_end(call, &reply);
        }
        let lost = self.faulty && self.rng.chance(self.plan.lost_replies_pm);
        if attempt.ghost || lost {
            call.unsure |= known_outcome(&reply) != Some(Outcome::NotRun);
            if lost && !attempt.ghost {
                call.unsure = true;
                self.trace.line(self.now, format_args!("the reply to call {token} is lost"));
                self.handle_unknown_outcome(attempt.call);
            }
            return Ok(());
        }
        self.handle_client_reply(attempt.call, reply);
        Ok(())
    }

    /// Handles a reply that has reached the client.
    fn handle_client_reply(&mut self, number: usize, reply: Reply) {
        let call = &mut self.calls[number];
        match known_outcome(&reply) {
            Some(Outcome::Ran) => self.finish_call(number, Done::Ran(reply)),
            // This call panics whenever it runs, so it can have no other outcome.
            Some(Outcome::NotRun) if call.kind == Kind::Explode => self.finish_call(number, Done::NotRun),
            Some(Outcome::NotRun) if !call.unsure && call.open == 0 => {
                if !call.has_id() || self.faulty && self.rng.chance(300) {
                    self.finish_call(number, Done::NotRun);
                } else {
                    self.retry(number);
                }
            }
            Some(_) => self.retry(number),
            None => {
                call.unsure = true;
                self.handle_unknown_outcome(number);
            }
        }
    }

    pub(super) fn give_up(&mut self, number: u64) -> Result<(), String> {
        let Some(attempt) = self.attempts.get_mut(&number) else { return Ok(()) };
        if attempt.ghost {
            return Ok(());
        }
        let call = attempt.call;
        attempt.ghost = true;
        let is_undelivered = attempt.to.is_some();
        self.calls[call].unsure = true;
        self.trace.line(self.now, format_args!("attempt {number} is given up"));
        if is_undelivered || self.rng.chance(500) {
            // The client closes the connection, before or after delivery. The node may notice that.
            self.attempts.remove(&number);
            self.calls[call].open -= 1;
        }
        if self.calls[call].done.is_none() {
            self.handle_unknown_outcome(call);
        }
        Ok(())
    }

    /// Handles a call whose outcome is unknown. It is retried under the same request id, and a command without an id is
    /// never retried.
    fn handle_unknown_outcome(&mut self, call: usize) {
        if self.calls[call].has_id() || self.calls[call].kind.is_query() {
            self.retry(call);
        } else {
            self.finish_call(call, Done::Unknown);
        }
    }

    fn retry(&mut self, call: usize) {
        self.counts.retries += 1;
        let most = if self.calls[call].open > 3 { 400_000 } else { 60_000 };
        let pause = self.rng.between(100, most);
        self.at(pause, Event::Send(call));
    }

    fn finish_call(&mut self, number: usize, done: Done) {
        let call = &mut self.calls[number];
        let client = &mut self.clients[call.client];
        client.open -= 1;
        client.style.forget(&call.request_id);
        if call.entity.starts_with("own") {
            client.own_busy = false;
        }
        match &done {
            Done::Ran(Ok(_)) => self.counts.ran += 1,
            Done::Ran(Err(_)) => self.counts.refused += 1,
            Done::NotRun => self.counts.not_run += 1,
            Done::Unknown => self.counts.unknown += 1,
        }
        call.done_at = Some(self.now);
        let ran = matches!(done, Done::Ran(_));
        self.checkers.ended(call, &done);
        call.done = Some(done);
        let caller = matches!(client.style, Style::Caller { .. });
        if ran && caller && self.faulty && self.calls[number].has_id() && self.rng.chance(50) {
            self.send_forged(number);
        } else if ran && self.faulty && self.calls[number].has_id() && self.rng.chance(self.plan.copies_pm / 2) {
            self.send_duplicate(number);
        }
    }
}
