//! Keeps a node's copy of the settings current. A node that cannot reach the cluster keeps the values that it has.

use crate::accounts::ask;
use crate::accounts::settings::ReadSettingsRequest;
use actors::call::Dispatch;
use cluster::meta::Meta;
use sdk::settings::Settings;
use sdk::{Resources, Service};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use wire::error::reasons;
use wire::{Error, Format};

/// The interval between reads of the settings. `FIRST_READ_EVERY` applies until the first read has succeeded.
const READ_EVERY: Duration = Duration::from_millis(500);
const FIRST_READ_EVERY: Duration = Duration::from_millis(50);
/// The timeout of one read.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a call on a starting node waits for the first read.
const FIRST_READ_WAIT: Duration = Duration::from_secs(1);

pub(crate) struct Replica {
    settings: Arc<Settings>,
    /// The revision of `settings`, or `None` until they have been read.
    revision: watch::Sender<Option<u64>>,
    /// The older defaults, by key, that this cluster keeps because an older release created it.
    pub(super) kept_defaults: BTreeMap<&'static str, &'static str>,
}

impl Replica {
    /// Creates the node's copy of the settings and registers it in `resources`. The copy is pending until the first
    /// read.
    pub fn new(resources: &Resources, services: &[Service], meta: &Meta) -> Arc<Replica> {
        let settings = Arc::new(Settings::pending());
        resources.insert(settings.clone());
        let declared = services.iter().flat_map(|service| service.settings()).filter(|_| meta.founded.is_none());
        let kept_defaults = declared.filter_map(|setting| Some((setting.key, setting.upgraded_default?))).collect();
        Arc::new(Replica { settings, revision: watch::Sender::new(None), kept_defaults })
    }

    /// Reads the settings periodically, for ever.
    pub async fn run(self: Arc<Replica>, router: impl Dispatch, meta: watch::Receiver<Arc<Meta>>) {
        loop {
            // An older cluster format cannot store settings, and nodes that run it do not support the query.
            let is_supported = meta.borrow().active >= Format::V4;
            let read = if is_supported { self.refresh(&router).await } else { Ok(()) };
            match read {
                Err(error) if !error.is(&reasons::NO_SUCH_SERVICE) => {
                    tracing::debug!(%error, "cannot read the cluster's settings");
                }
                // A program that assembles a node without the account registry, which stores the settings, has none.
                _ => self.apply(0, BTreeMap::new()),
            }
            // tidy: sleep because the settings are polled
            tokio::time::sleep(if self.is_loaded() { READ_EVERY } else { FIRST_READ_EVERY }).await;
        }
    }

    /// Reads the settings once.
    pub async fn refresh(&self, router: &dyn Dispatch) -> Result<(), Error> {
        let request = ReadSettingsRequest { revision: *self.revision.borrow() };
        let reply = ask(router, &request, Instant::now() + READ_TIMEOUT).await?;
        if let Some(settings) = reply.settings {
            self.apply(reply.revision, settings.into_iter().map(|stored| (stored.key, stored.value)).collect());
        }
        Ok(())
    }

    /// Replaces the values, unless a concurrent read has already brought the same or newer ones.
    fn apply(&self, revision: u64, mut values: BTreeMap<String, String>) {
        self.revision.send_if_modified(|current| {
            let is_newer = *current < Some(revision);
            if is_newer {
                for (key, default) in &self.kept_defaults {
                    values.entry(key.to_string()).or_insert_with(|| default.to_string());
                }
                self.settings.replace(values);
                *current = Some(revision);
            }
            is_newer
        });
    }

    pub fn is_loaded(&self) -> bool {
        self.revision.borrow().is_some()
    }

    /// Waits briefly for the first read.
    pub async fn wait_until_loaded(&self) {
        let mut revision = self.revision.subscribe();
        let _ = tokio::time::timeout(FIRST_READ_WAIT, revision.wait_for(Option::is_some)).await;
    }
}
