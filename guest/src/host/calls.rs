//! The calls of an invocation that has a request id.

use super::guard::RecordWrite;
use super::migrated::Ages;
use super::{GuestHost, increment, whole};
use crate::effects::{Stop, no_longer_valid};
use crate::engine::StreamReply;
use crate::gateway::{FOR_VISITOR, GuestCall, Invoker};
use crate::http::HttpResponse;
use crate::journal::entry::{RequestKey, Source, Write, digest};
use crate::journal::pass::{Begun, Fact};
use crate::resources::gateway;
use crate::streams::Reply;
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::ready;
use sdk::records::Summary;
use sdk::{Error, Result, Time};
use wire::endpoint::property::Property;
use wire::error::reasons::ID_REUSED;
use wire::{Kind, Outcome};

/// What the journal has for a call.
struct Journalled {
    request: RequestKey,
    /// When the call was first made.
    sent: Time,
    reply: Option<Result<StreamReply>>,
}

impl GuestHost<'_, '_> {
    /// Answers the call with which a script's runtime reports `retry: "afresh"`, before the handler begins.
    pub(super) fn retry_afresh(&self) -> Reply<'_> {
        if self.effects.has_journal()
            && let Err(error) = self.effects.retry_afresh()
        {
            return self.effects.stop(Stop::Blocked(error));
        }
        ready(Ok(whole(HttpResponse::json(200, "{}")))).boxed()
    }

    pub(super) fn start_retriable(
        &self,
        call: GuestCall,
        endpoint: String,
        key: String,
        writes: bool,
    ) -> Result<Reply<'_>> {
        // Calls are numbered per endpoint, so that a call such as a payment keeps its request id even if a retry calls
        // other endpoints before it.
        let name = endpoint.to_lowercase();
        // A retry must never answer a call as the user with the reply that the account has got.
        let body = match self.user_of(&call) {
            Some(user) => digest(&(&name, &call.json, &user.id)),
            None => digest(&(&name, &call.json)),
        };
        let request = self.key_of(digest(&(body, &key)));
        let number = if key.is_empty() { increment(self.counts().by_endpoint.entry(name).or_default()) } else { 0 };
        let write = Write { endpoint, key, number, body, renewals: 0, reserved: None };
        let recorded = self.effects.lock().pass.recorded(request);
        let sent = recorded.as_ref().map_or_else(|| self.cx.node_context().now(), |reply| reply.sent);
        let journalled = Journalled { request, sent, reply: recorded.and_then(|mut reply| reply.pieces.pop()) };
        let summary = writes.then(|| self.summary(&call)).flatten();
        if !writes {
            // A read keeps its id, because a handler that reads may count its calls to a provider.
            Ok(self.start_read(GuestCall { request_id: self.request_id(&write), ..call }, journalled))
        } else if summary.as_ref().is_some_and(|it| it.only_checks) && self.effects.is_in_no_older_attempt(&write) {
            Ok(self.start_read(call, journalled))
        } else {
            self.start_write(call, write, summary, journalled)
        }
    }

    fn request_id(&self, write: &Write) -> String {
        let (invoker, own_id) = self.context.invoker();
        invoker.request_id(&write.request_id(&self.effects.id_or(own_id), self.id_label()))
    }

    fn short_id(&self, write: &Write) -> String {
        write.short_id(&self.effects.id_or(self.context.invoker().1), self.id_label())
    }

    fn start_read(&self, call: GuestCall, Journalled { request, sent, reply }: Journalled) -> Reply<'_> {
        let effects = self.effects;
        self.counts().replayed += u32::from(reply.is_some());
        if reply.is_some() && self.inspector(&call.service).is_some() {
            self.counts().ages.read.get_or_insert(sent);
        }
        // A first attempt is spared the inspection of its calls.
        let is_retry = effects.lock().pass.knows(Fact::EarlierWrites);
        let hidden = effects.lock().pass.written_since(request);
        Box::pin(async move {
            if let Some(reply) = effects.replay(reply).await {
                self.check_form(&call, sent, &reply).await;
                return if is_retry { self.replay_read(&call, hidden, reply).await } else { reply };
            }
            let inspected = is_retry.then(|| call.clone());
            let reply = self.send(call).await;
            effects.observe(request, Source::Read, sent, &reply);
            inspected.inspect(|call| self.note_new_reply(call, &reply));
            reply
        })
    }

    fn start_write(
        &self,
        mut call: GuestCall,
        write: Write,
        summary: Option<Summary>,
        Journalled { request, sent, reply: recorded }: Journalled,
    ) -> Result<Reply<'_>> {
        let (effects, found) = (self.effects, gateway(self.cx)?.endpoint(&call.service, &call.endpoint));
        let is_retry = effects.lock().pass.knows(Fact::EarlierWrites);
        let records = is_retry.then(|| self.note_write(&call, found.as_ref(), write.body)).flatten();
        let Some(begun) = effects.begin_write(&self.short_id(&write), write)? else {
            return Ok(effects.stop(Stop::Diverged));
        };
        effects.lock().changed.add(&call.service, summary.as_ref());
        call.request_id = self.request_id(&begun.write);
        if self.context.invoker().0 == Invoker::Caller && effects.store.as_ref().is_some_and(|store| store.is_visitor) {
            call.request_id.insert_str(0, FOR_VISITOR);
        }
        // A command's reply is stored, and `db` builds its replies from those of commands. Other handlers may add
        // something new, such as the answer of a provider. The endpoint of an installation may only read, and store nothing.
        let repeats_reply = match &found {
            Some(found) => found.kind == Kind::Command || found.has(Property::RepeatsReplies),
            None => !wire::installation::is_name(&call.service),
        };
        let may_only_read = found.as_ref().is_some_and(|found| found.has(Property::RunsPackage));
        let runs_code = may_only_read || found.as_ref().is_some_and(|found| found.has(Property::RunsFunction));
        self.counts().replayed += u32::from(begun.is_repeated);
        let is_new = !begun.is_repeated || effects.lock().pass.was_held(request);
        let ages = if is_new { self.counts().ages.clone() } else { Ages::default() };
        let returning = summary.and_then(|it| Some((self.time_of_returning(&it, &begun)?, call.service.clone(), it)));
        let (running, has_reply) = oneshot::channel();
        let previous = self.counts().latest_write.replace(has_reply);
        Ok(Box::pin(async move {
            let _running = running;
            // Only its reply shows whether a write differs from that of an attempt without a journal.
            if let Some(previous) = previous.filter(|_| effects.may_differ_from_older_attempt()) {
                let _ = previous.await;
            }
            let is_read = may_only_read && {
                let lookup = gateway(self.cx)?.is_declared_read(&call);
                lookup.await
            };
            if runs_code && !is_read {
                effects.lock().changed.has_called_code = true;
            }
            let reply = match effects.replay(recorded).await {
                Some(reply) => {
                    if let (Some(records), Ok(reply)) = (&records, &reply) {
                        self.note_written(records, &begun, reply);
                    }
                    reply
                }
                None => {
                    let frees = found.is_some_and(|found| found.frees);
                    let reply = match is_read {
                        true => self.send(call).await,
                        false => self.write(call, &begun, records, frees, ages).await,
                    };
                    if let Err(error) = &reply
                        && !is_read
                        && self.hides_earlier_effect(&begun, request, error)
                    {
                        return effects.stop(Stop::Blocked(no_longer_valid(&begun.write, error))).await;
                    }
                    if reply.is_err() || !repeats_reply || effects.lock().pass.has_reply(request) {
                        effects.observe(request, if is_read { Source::Read } else { Source::Write }, sent, &reply);
                    }
                    reply
                }
            };
            let reply =
                reply.map_err(|error| if error.is(&ID_REUSED) { effects.conflict(&begun.write) } else { error });
            if let (Some((first_sent, service, summary)), Ok(reply)) = (returning, &reply) {
                self.note_returned(&service, summary, first_sent, reply);
            }
            if is_read {
                effects.lock().pass.end_read(begun, request);
            } else if let Err(error) = &reply {
                let short_id = self.short_id(&begun.write);
                effects.lock().pass.fail_write(begun, request, short_id, error);
            }
            reply
        }))
    }

    /// Returns whether a write is refused as not valid although an earlier release may have made it, for example by
    /// ignoring an unknown field. The code must not get that error, because its `catch` could pay in another way.
    fn hides_earlier_effect(&self, begun: &Begun, request: RequestKey, error: &Error) -> bool {
        let state = self.effects.lock();
        let was_sent = begun.is_repeated || self.effects.older.writes.contains(&begun.write.name());
        let is_invalid = matches!(error.code, 400 | 404) && error.outcome == Outcome::NotRun;
        state.has_unchecked_writes && was_sent && is_invalid && !state.pass.has_failed_before(request)
    }

    /// Sends a write once the journal has everything that led to it.
    async fn write(
        &self,
        call: GuestCall,
        begun: &Begun,
        records: Option<RecordWrite>,
        frees: bool,
        ages: Ages,
    ) -> Result<StreamReply> {
        if !self.effects.store_before_write(frees).await? {
            return self.effects.stop(Stop::Overtaken).await;
        }
        if self.effects.is_misled() {
            return self.effects.stop(Stop::Diverged).await;
        }
        let may_have_moved = begun.write.key.is_empty() && self.effects.may_differ_from_older_attempt();
        if may_have_moved && gateway(self.cx)?.ran_on_another_entity(call.clone()).await? {
            return Err(self.effects.conflict(&begun.write));
        }
        self.check_ages(&call, &ages).await?;
        match records {
            Some(records) => Box::pin(self.send_guarded(call, &records, begun, frees)).await,
            None => self.send(call).await,
        }
    }
}
