//! Decides at which request a step is [paused](crate::pause), and stores what it needs to go on.

use crate::effects::Stop;
use crate::engine::{Host, HostCall, HostReply, Lane, Replay, StreamCall, StreamReply};
use crate::host::GuestHost;
use crate::journal::entry::Entry;
use crate::outdated::{self, MIGRATING};
use crate::pause::{Pause, Paused};
use crate::resources::gateway;
use futures::future::BoxFuture;
use sdk::{Bytes, Result, Time};
use serde_json::Value;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::Duration;
use wire::endpoint::property::Property;

/// How often a pause checks whether the code's requests have ended.
const CHECK_EVERY: Duration = Duration::from_millis(100);
const WITHIN_TABLE: [&str; 4] = ["Create", "Update", "Read", "Count"];

/// The host of an attempt that has a [`Pause`].
pub(crate) struct PausingHost<'a, 'code> {
    host: &'a GuestHost<'a, 'code>,
    pause: &'a Pause,
    /// Each request in flight holds a clone.
    in_flight: Arc<()>,
    fetches: AtomicUsize,
    /// Whether a request has needed a closed table. All later ones then queue at `gate`.
    is_pausing: AtomicBool,
    /// Holds whether the pause has proved impossible.
    gate: futures::lock::Mutex<bool>,
}

impl<'a, 'code> PausingHost<'a, 'code> {
    pub fn new(host: &'a GuestHost<'a, 'code>, pause: &'a Pause) -> Self {
        let (in_flight, fetches, is_pausing, gate) = Default::default();
        PausingHost { host, pause, in_flight, fetches, is_pausing, gate }
    }

    fn may_use_closed_table(&self, service: &str, endpoint: &str, json: &str) -> bool {
        let Ok(gateway) = gateway(self.host.cx) else { return false };
        let Some(found) = gateway.endpoint(service, endpoint) else { return wire::installation::is_name(service) };
        if !found.has(Property::HasTables) || service.contains('.') {
            return found.has(Property::RunsFunction) || found.has(Property::RunsPackage);
        }
        let request: Value = serde_json::from_str(json).unwrap_or_default();
        // A deletion, an expansion or a statement of SQL can reach any table of its database.
        let stays_in_table = WITHIN_TABLE.contains(&found.public_name()) && request["expand"].is_null();
        let named = outdated::tables(&request).into_iter().chain(request["database"].as_str().map(String::from));
        named.map(|name| outdated::normal(&name)).any(|name| {
            let is_in_database = |table: &str| table.split('/').next() == name.split('/').next();
            self.pause.tables.iter().any(|table| *table == name || !stays_in_table && is_in_database(table))
        })
    }

    /// Starts a request, unless the attempt is paused first.
    fn start<'s, T: 'static>(
        &'s self,
        must_wait: bool,
        is_fetch: bool,
        start: impl FnOnce() -> BoxFuture<'s, T> + Send + 's,
    ) -> BoxFuture<'s, T> {
        let is_pausing = self.is_pausing.fetch_or(must_wait, SeqCst) || must_wait;
        if self.pause.is_resumed() || !is_pausing {
            self.fetches.fetch_add(is_fetch.into(), SeqCst);
            return self.track(start());
        }
        Box::pin(async move {
            let mut is_impossible = self.gate.lock().await;
            if !*is_impossible && let Some(paused) = self.store().await {
                self.pause.paused.get_or_init(|| paused);
                return self.host.effects.stop(Stop::Blocked(MIGRATING.refuse("the step waits for a table"))).await;
            }
            *is_impossible = true;
            drop(is_impossible);
            start().await
        })
    }

    fn track<'s, T: 'static>(&self, request: BoxFuture<'s, T>) -> BoxFuture<'s, T> {
        let counted = self.in_flight.clone();
        Box::pin(async move {
            let _counted = counted;
            request.await
        })
    }

    /// Waits for the requests in flight, and stores all replies. Returns `None` if a replay would lack one.
    async fn store(&self) -> Option<Paused> {
        while Arc::strong_count(&self.in_flight) > 1 {
            self.host.cx.sleep(CHECK_EVERY).await;
        }
        let (effects, fetches, tables) = (self.host.effects, self.fetches.load(SeqCst), self.pause.tables.clone());
        {
            let pass = &mut effects.lock().pass;
            if fetches == 0 && pass.entries.iter().all(|entry| entry.write().is_none()) {
                return Some(Paused { tables, has_acted: false });
            }
            if pass.entries.contains(&Entry::Incomplete) || pass.fetched.len() != fetches {
                return None;
            }
            pass.due = pass.entries.len();
        }
        effects.store_before_write(false).await.ok()?.then_some(Paused { tables, has_acted: true })
    }
}

impl Host for PausingHost<'_, '_> {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>>> {
        self.host.code()
    }

    fn call(&self, call: HostCall) -> BoxFuture<'_, HostReply> {
        let must_wait = match &call {
            HostCall::Call { service, endpoint, json, .. } => self.may_use_closed_table(service, endpoint, json),
            HostCall::Fetch(_) => false,
        };
        self.start(must_wait, matches!(call, HostCall::Fetch(_)), move || self.host.call(call))
    }

    fn stream(&self, stream: u32, call: StreamCall) -> BoxFuture<'_, Result<StreamReply>> {
        let effects = self.host.effects;
        let is_behind = effects.lock().pass.is_behind_pause();
        match call {
            StreamCall::Fetch { has_more: false, .. } => {
                self.start(false, true, move || self.host.stream(stream, call))
            }
            StreamCall::Fetch { .. } if is_behind => effects.stop(Stop::Diverged),
            // The journal cannot hold these, so no pause is possible after them.
            StreamCall::Fetch { .. } | StreamCall::Open { .. } => {
                self.start(true, false, move || self.host.stream(stream, call))
            }
            _ => self.track(self.host.stream(stream, call)),
        }
    }

    fn lane(&self) -> Lane {
        self.host.lane()
    }

    fn time_waited(&self) -> Duration {
        self.host.time_waited()
    }

    fn now(&self) -> Option<Time> {
        self.host.now()
    }

    fn replay(&self) -> Option<Replay> {
        self.host.replay()
    }

    fn record(&self, piece: Bytes) {
        self.host.record(piece);
    }
}
