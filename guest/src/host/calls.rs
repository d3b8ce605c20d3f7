//! The calls of an invocation that has a request id.

use super::guard::RecordWrite;
use super::{GuestHost, increment, whole};
use crate::built_in::CACHE;
use crate::effects::{Stop, no_longer_valid};
use crate::engine::StreamReply;
use crate::gateway::{FOR_VISITOR, GuestCall, Invoker};
use crate::http::HttpResponse;
use crate::journal::entry::{Digest, RequestKey, Source, Write, digest};
use crate::journal::pass::Begun;
use crate::outdated;
use crate::resources::gateway;
use crate::returned::Returned;
use crate::streams::Reply;
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::ready;
use sdk::{Error, Result, Time};
use serde::Deserialize;
use wire::endpoint::property::Property;
use wire::error::reasons::ID_REUSED;
use wire::{Kind, Outcome};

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
        let (effects, name) = (self.effects, endpoint.to_lowercase());
        // A retry must never answer a call as the user with the reply that the account has got.
        let body = match self.user_of(&call) {
            Some(user) => digest(&(&name, &call.json, &user.id)),
            None => digest(&(&name, &call.json)),
        };
        let request = self.key_of(digest(&(body, &key)));
        let number = if key.is_empty() { increment(self.counts().by_endpoint.entry(name).or_default()) } else { 0 };
        let (invoker, own_id) = self.context.invoker();
        let (id, cache_key) = (effects.id_or(own_id), self.note_cache_key(&call));
        let write = Write { endpoint, key, number, body, renewals: 0, cache_key };
        let recorded = effects.lock().pass.recorded(request);
        let sent = recorded.as_ref().map_or_else(|| self.cx.node_context().now(), |reply| reply.sent);
        let recorded = recorded.and_then(|mut reply| reply.pieces.pop());
        let observe = move |source, reply: &Result<StreamReply>| effects.observe(request, source, sent, reply);
        if !writes || call.only_checks() && effects.is_in_no_older_attempt(&write) {
            self.counts().replayed += u32::from(recorded.is_some());
            if recorded.is_some() && call.is_to_db() {
                self.counts().replayed_read.get_or_insert(sent);
            }
            // A read keeps its id, because a handler that reads may count its calls to a provider.
            let request_id = if writes {
                invoker.request_id("")
            } else {
                invoker.request_id(&write.request_id(&id, self.id_label()))
            };
            let read = self.note_read(&call, request);
            return Ok(Box::pin(async move {
                if let Some(reply) = effects.replay(recorded).await {
                    self.check_form(&call, sent, &reply).await;
                    return self.replay_read(&call, read, reply).await;
                }
                let reply = self.send(GuestCall { request_id, ..call }).await;
                observe(Source::Read, &reply);
                self.note_new_reply(read, &reply);
                reply
            }));
        }
        let records = self.note_write(&call, body);
        let Some(begun) = effects.begin_write(&write.short_id(&id, self.id_label()), write)? else {
            return Ok(effects.stop(Stop::Diverged));
        };
        effects.lock().changed.add(&call.service, &call.json);
        let mut call =
            GuestCall { request_id: invoker.request_id(&begun.write.request_id(&id, self.id_label())), ..call };
        let is_for_visitor = invoker == Invoker::Caller && effects.store.as_ref().is_some_and(|store| store.is_visitor);
        if is_for_visitor {
            call.request_id.insert_str(0, FOR_VISITOR);
        }
        let found = gateway(self.cx)?.endpoint(&call.service, &call.endpoint);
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
        let replayed_read = self.counts().replayed_read.filter(|_| is_new);
        let received = if is_new { self.counts().returned.clone() } else { Returned::default() };
        let expected = Returned::by(self.cx, effects, &call, &begun);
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
                        false => self.write(call, &begun, records, frees, replayed_read, received).await,
                    };
                    if let Err(error) = &reply
                        && !is_read
                        && self.hides_earlier_effect(&begun, request, error)
                    {
                        return effects.stop(Stop::Blocked(no_longer_valid(&begun.write, error))).await;
                    }
                    if reply.is_err() || !repeats_reply || effects.lock().pass.has_reply(request) {
                        observe(if is_read { Source::Read } else { Source::Write }, &reply);
                    }
                    reply
                }
            };
            let reply =
                reply.map_err(|error| if error.is(&ID_REUSED) { effects.conflict(&begun.write) } else { error });
            self.counts().returned.add(expected, &reply);
            if is_read {
                effects.lock().pass.end_read(begun, request);
            } else if let Err(error) = &reply {
                let short_id = begun.write.short_id(&id, self.id_label());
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

    /// Returns the key of a `cache.Set`. Any other call of `cache` is noted as a read.
    fn note_cache_key(&self, call: &GuestCall) -> Option<Digest> {
        #[derive(Deserialize)]
        struct Keyed {
            key: String,
        }
        if !call.service.eq_ignore_ascii_case(CACHE) {
            return None;
        }
        let key = serde_json::from_str::<Keyed>(&call.json).ok().map(|keyed| digest(&keyed.key));
        if call.endpoint.eq_ignore_ascii_case("Set") {
            return key;
        }
        self.effects.lock().pass.cache_reads.push(key);
        None
    }

    /// Sends a write once the journal has everything that led to it.
    async fn write(
        &self,
        call: GuestCall,
        begun: &Begun,
        records: Option<RecordWrite>,
        frees: bool,
        replayed_read: Option<Time>,
        received: Returned,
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
        received.check(self.cx, &call).await?;
        outdated::check_replay(self.cx, &call, replayed_read).await?;
        match records {
            Some(records) => Box::pin(self.send_guarded(call, &records, begun, frees)).await,
            None => self.send(call).await,
        }
    }
}
