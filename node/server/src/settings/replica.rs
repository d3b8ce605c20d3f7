//! Keeps a node's copy of the settings current. A node that cannot reach the cluster keeps the values that it has.

use crate::accounts::ask;
use crate::accounts::settings::ReadSettingsRequest;
use actors::call::Dispatch;
use cluster::meta::Meta;
use sdk::settings::Settings;
use sdk::{Resources, Service};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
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

/// The values that give the behaviour of release 0.1.1. See [`Meta::keeps_format_4_defaults`].
const FORMAT_4_DEFAULTS: [(&str, &str); 4] = [
    ("backup.archive_every", "0"),
    ("backup.create_parents", "true"),
    ("backup.use_proxy", "false"),
    ("stock.cache_time", "15s"),
];

pub(crate) struct Replica {
    settings: Arc<Settings>,
    /// The values that the operator has set.
    stored: Mutex<BTreeMap<String, String>>,
    /// The revision of `settings`, or `None` until they have been read.
    revision: watch::Sender<Option<u64>>,
    /// The older defaults, by key, that this cluster keeps because an older release created it.
    upgraded_defaults: BTreeMap<&'static str, &'static str>,
    keeps_format_4_defaults: AtomicBool,
}

impl Replica {
    /// Creates the node's copy of the settings and registers it in `resources`. The copy is pending until the first
    /// read.
    pub fn new(resources: &Resources, services: &[Service], meta: &Meta) -> Arc<Replica> {
        let settings = Arc::new(Settings::pending());
        resources.insert(settings.clone());
        // tidy: format because the format in which a cluster was created decides its defaults
        let is_upgraded = meta.founded < Some(Format::V5);
        let declared = services.iter().flat_map(|service| service.settings()).filter(|_| is_upgraded);
        let upgraded_defaults = declared.filter_map(|setting| Some((setting.key, setting.upgraded_default?))).collect();
        let keeps_format_4_defaults = meta.keeps_format_4_defaults().into();
        let (stored, revision) = (Mutex::default(), watch::Sender::new(None));
        Arc::new(Replica { settings, stored, revision, upgraded_defaults, keeps_format_4_defaults })
    }

    /// Returns the defaults of earlier releases that apply in this cluster, by key.
    pub(super) fn kept_defaults(&self) -> BTreeMap<&'static str, &'static str> {
        let mut kept = self.upgraded_defaults.clone();
        if self.keeps_format_4_defaults.load(Ordering::Relaxed) {
            kept.extend(FORMAT_4_DEFAULTS);
        }
        kept
    }

    /// Reads the settings periodically, for ever.
    pub async fn run(self: Arc<Replica>, router: impl Dispatch, meta: watch::Receiver<Arc<Meta>>) {
        loop {
            let keeps = meta.borrow().keeps_format_4_defaults();
            if self.keeps_format_4_defaults.swap(keeps, Ordering::Relaxed) != keeps && self.is_loaded() {
                self.publish();
            }
            match self.refresh(&router).await {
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
    fn apply(&self, revision: u64, values: BTreeMap<String, String>) {
        self.revision.send_if_modified(|current| {
            let is_newer = *current < Some(revision);
            if is_newer {
                *self.stored.lock().unwrap_or_else(PoisonError::into_inner) = values;
                self.publish();
                *current = Some(revision);
            }
            is_newer
        });
    }

    /// Gives services the stored values, and the kept defaults of the other settings.
    fn publish(&self) {
        let stored = self.stored.lock().unwrap_or_else(PoisonError::into_inner);
        let mut values = stored.clone();
        for (key, default) in self.kept_defaults() {
            values.entry(key.into()).or_insert_with(|| default.into());
        }
        self.settings.replace(values);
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
