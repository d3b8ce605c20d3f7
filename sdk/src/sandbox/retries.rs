//! Calls under a request id. As on a node, only commands store their replies: a repeated query reads again, and a
//! repeated handler runs again, with the same ids for its own calls.

use super::{Sandbox, later};
use crate::public::Links;
use crate::retain::{RetainRequest, Retained, unmarked};
use crate::runtime::{Caller, Subscription};
use crate::{Key, Kind, Result, Tx};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use wire::error::reasons;
use wire::{Endpoint, Outcome};

/// The account, request id, service, endpoint and entity, which together identify a call.
pub(super) type Identity = [String; 5];

/// A command that has run.
#[derive(Clone)]
pub(super) struct Record {
    /// The body, which a retry must repeat.
    request: Bytes,
    reply: Result<Bytes>,
}

impl Sandbox {
    /// Answers a [`RetainRequest`]. A sandbox's records never expire, so this only runs the hooks on the entities that
    /// the request names.
    pub(super) fn retain(&self, request: RetainRequest) -> Result<Vec<String>> {
        let RetainRequest { mut prefixes, entities, until, has_new_input } = request;
        for (service, entity) in entities {
            let target = self.neighbour(&service).unwrap_or_else(|| self.clone());
            let mut inner = target.lock();
            let (service, seed) = (inner.service.clone(), inner.seed());
            let scope = inner.scope(&self.account, &self.account, &entity);
            let run = move |tx: &mut Tx, _: &[u8]| {
                service.retain(tx, &Retained { until, has_new_input, ..Retained::default() }).map(|_| vec![])
            };
            inner.command(scope, &run, &[], seed, |_| {})?;
        }
        let kept = &self.lock().kept;
        prefixes.retain(|prefix| {
            kept.keys().any(|[account, id, ..]| **account == *self.account && id.starts_with(unmarked(prefix)))
        });
        Ok(prefixes)
    }
}

/// A caller whose calls are deduplicated under a request id.
pub(super) struct Under {
    sandbox: Sandbox,
    id: String,
    calls: AtomicU32,
}

impl Under {
    pub(super) fn new(sandbox: Sandbox, id: &str) -> Under {
        Under { sandbox, id: id.into(), calls: AtomicU32::new(0) }
    }

    fn run(&self, endpoint: &Endpoint, body: Bytes) -> Result<Bytes> {
        let id = format!("{} {}", self.id, self.calls.fetch_add(1, Ordering::Relaxed));
        let target = self.sandbox.neighbour(endpoint.service).unwrap_or_else(|| self.sandbox.clone());
        let send = || match self.sandbox.may_call() {
            true => target.call_in(target.cx().under(&id), endpoint.name, body.clone()),
            false => Err(later::dead()),
        };
        let declared = match target.find(endpoint.name) {
            Ok((declared, _)) if declared.kind == Kind::Command => declared,
            _ => return send(),
        };
        let entity = match (declared.key_of)(&body)? {
            Key::Entity(entity) => entity,
            Key::New | Key::None => String::new(),
        };
        let (account, name) = (target.account.to_string(), declared.name.to_string());
        let identity = [account, id.clone(), declared.service.to_string(), name, entity];
        let compared = target.lock().service.without_ignored_fields(declared.name, &body);
        let request = compared.map_or_else(|| body.clone(), Bytes::from);
        let earlier = self.sandbox.lock().kept.get(&identity).cloned();
        match earlier {
            Some(record) if record.request == request => record.reply,
            Some(_) => {
                let detail = "a different call already ran under this request id; repeat that call to get its reply";
                Err(reasons::ID_REUSED.refuse(detail).with_outcome(Outcome::Ran).at(&declared.id()))
            }
            None => {
                let reply = send();
                if reply.as_ref().map_or_else(crate::Error::is_refusal, |_| true) {
                    self.sandbox.lock().kept.insert(identity, Record { request, reply: reply.clone() });
                }
                reply
            }
        }
    }
}

impl Caller for Under {
    fn links(&self) -> Links {
        self.sandbox.links()
    }

    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        let reply = self.run(&endpoint, body);
        Box::pin(async { reply })
    }

    fn wait_for_messages(&self) -> BoxFuture<'_, ()> {
        self.sandbox.wait_for_messages()
    }

    fn reuse_last_id(&self) -> bool {
        self.calls.fetch_sub(1, Ordering::Relaxed);
        true
    }

    fn under(&self, id: &str) -> Arc<dyn Caller> {
        self.sandbox.under(id)
    }

    fn follow(
        &self,
        endpoint: Endpoint,
        body: Bytes,
        seen: Bytes,
        time: Duration,
    ) -> BoxFuture<'static, Result<Bytes>> {
        self.sandbox.follow(endpoint, body, seen, time)
    }

    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<()>> {
        self.sandbox.publish(bus, topic, message)
    }

    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        self.sandbox.listen(bus, topic)
    }
}
