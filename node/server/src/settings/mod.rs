//! Cluster settings: the endpoints behind `commons config`, their storage, and each node's copy.
//!
//! The values are encrypted rows of the account registry, so they are replicated and backed up like any other rows.
//! Services read them from [`sdk::settings::Settings`], which `replica` keeps current.

pub mod api;
mod check;
pub(crate) mod replacement;
mod replica;
#[cfg(test)]
mod tests;

pub(crate) use check::REPLY_TIME as CHECK_REPLY_TIME;
pub(crate) use replica::Replica;

use crate::accounts::end_users::limits;
use crate::accounts::settings::{ReadSettingsRequest, StoredSetting, WriteSettingRequest};
use crate::accounts::{ask, ask_for};
use crate::suggest::did_you_mean;
use actors::call::{Call, Dispatch};
use api::{CheckProvidersRequest, CheckProvidersResponse, SettingInfo, SettingsRequest, SettingsResponse};
use sdk::Service;
use sdk::settings::{Setting, SettingKind};
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::{Endpoint, Error};

/// Returns the settings of the node itself, as opposed to those of its services.
fn node_settings() -> Vec<&'static Setting> {
    let groups: Vec<Vec<&'static Setting>> = vec![
        // Scheduled backups.
        crate::backups::SETTINGS.into(),
        crate::domains::SETTINGS.into(),
        vec![&replacement::REPLACE_AFTER],
        vec![&limits::CALLS_PER_SECOND, &limits::MIB_PER_DAY, &limits::SIGN_INS_PER_MINUTE],
        // The rate limits of external providers.
        vec![&sdk::provider::RATE_LIMITS],
        // Outbound connections.
        node_egress::settings(),
    ];
    groups.concat()
}

/// Returns the part of a user-entered key that is safe to show or log. An operator may have entered `KEY=VALUE`, and
/// the value may be a secret.
pub(crate) fn printable_key(typed: &str) -> String {
    let is_part = |c: &char| c.is_ascii_alphanumeric() || "._-".contains(*c);
    typed.trim().chars().take_while(is_part).take(64).collect()
}

/// A setting and the services that read it.
struct Declared {
    setting: &'static Setting,
    services: Vec<String>,
}

/// Returns every setting of the node and of `services`, by key.
fn declared(services: &[Service]) -> BTreeMap<&'static str, Declared> {
    let own = node_settings().into_iter().map(|setting| (setting, None));
    let theirs = services.iter().flat_map(|service| service.settings().iter().map(|s| (*s, Some(service.name()))));
    let mut all = BTreeMap::new();
    for (setting, service) in own.chain(theirs) {
        let known = all.entry(setting.key).or_insert_with(|| Declared { setting, services: vec![] });
        let identity = |setting: &Setting| (setting.kind, setting.default, setting.is_secret);
        assert!(identity(known.setting) == identity(setting), "{} is declared twice, differently", setting.key);
        known.services.extend(service.map(String::from));
    }
    all
}

/// Describes the settings of the node and of `services`, for the manual.
#[doc(hidden)]
pub fn describe(services: &[Service]) -> Vec<SettingInfo> {
    declared(services).values().map(|declared| declared.info(None, &BTreeMap::new())).collect()
}

impl Declared {
    fn info(&self, stored: Option<&StoredSetting>, kept_defaults: &BTreeMap<&str, &str>) -> SettingInfo {
        let Setting { key, description, kind, is_secret, default, .. } = *self.setting;
        let default = kept_defaults.get(key).copied().or(default);
        let (kind, choices) = match kind {
            SettingKind::Url => ("url", &[][..]),
            SettingKind::Number => ("number", &[][..]),
            SettingKind::Flag => ("flag", &["true", "false"][..]),
            SettingKind::Duration => ("duration", &[][..]),
            SettingKind::Choice(choices) => ("choice", choices),
            _ => ("text", &[][..]),
        };
        let value = stored.map(|stored| stored.value.as_str()).or(default).filter(|_| !is_secret);
        SettingInfo {
            key: key.into(),
            description: description.into(),
            kind: kind.into(),
            choices: choices.iter().map(|choice| choice.to_string()).collect(),
            secret: is_secret,
            is_set: stored.is_some(),
            value: value.map(String::from),
            default_value: default.map(String::from),
            updated: stored.map(|stored| stored.updated),
            services: self.services.clone(),
        }
    }
}

/// Answers the calls of [`api`].
pub(crate) struct SettingsAdmin {
    declared: BTreeMap<&'static str, Declared>,
    /// Each service's name, with its provider check if it has one.
    checks: BTreeMap<&'static str, Option<Endpoint>>,
    router: Arc<dyn Dispatch>,
    replica: Arc<Replica>,
}

impl SettingsAdmin {
    pub fn new(services: &[Service], router: Arc<dyn Dispatch>, replica: Arc<Replica>) -> SettingsAdmin {
        let checks = services.iter().map(|service| (service.name(), service.check_endpoint().cloned())).collect();
        SettingsAdmin { declared: declared(services), checks, router, replica }
    }

    pub fn replica(&self) -> &Arc<Replica> {
        &self.replica
    }

    pub async fn check(&self, request: CheckProvidersRequest, call: &Call) -> Result<CheckProvidersResponse, Error> {
        check::run(&self.checks, &*self.router, request, call).await
    }

    fn find(&self, typed: &str) -> Result<&Declared, Error> {
        actors::unbuilt::check(typed.trim().split('.').next().unwrap_or_default())?;
        self.declared.get(typed.trim().to_ascii_lowercase().as_str()).ok_or_else(|| {
            let key = printable_key(typed);
            let nearest = did_you_mean(&key, self.declared.keys().copied());
            api::NO_SUCH_SETTING.refuse(format!("there is no setting {key:?}{nearest}"))
        })
    }

    pub async fn list(&self, request: SettingsRequest, call: &Call) -> Result<SettingsResponse, Error> {
        let filter = request.filter.trim().to_ascii_lowercase();
        let is_wanted = |declared: &&Declared| {
            filter.is_empty()
                || declared.services.contains(&filter)
                || declared.setting.key.split('.').next() == Some(&filter)
        };
        let mut wanted: Vec<&Declared> = self.declared.values().filter(is_wanted).collect();
        if wanted.is_empty() && !self.checks.contains_key(filter.as_str()) {
            wanted.push(self.find(&filter)?);
        }
        let stored = ask(&*self.router, &ReadSettingsRequest::default(), call.deadline).await?.settings;
        let (stored, kept) = (stored.unwrap_or_default(), self.replica.kept_defaults());
        let info =
            |declared: &Declared| declared.info(stored.iter().find(|one| one.key == declared.setting.key), &kept);
        Ok(SettingsResponse { settings: wanted.into_iter().map(info).collect() })
    }

    /// Sets a value, or with `None` removes it.
    pub async fn write(&self, key: &str, typed: Option<&str>, call: &Call) -> Result<SettingInfo, Error> {
        let declared = self.find(key)?;
        let key = declared.setting.key;
        let value = typed.map(|typed| declared.setting.parse(typed)).transpose();
        let value = value.map_err(|why| api::BAD_SETTING.refuse(format!("{key}: {why}")))?;
        let request = WriteSettingRequest { key: key.into(), value: value.clone() };
        let updated = ask_for(&*self.router, &request, call).await?.updated;
        // Refresh now, so that the next call to this node sees the change. If this read fails, the periodic read picks
        // the change up.
        let _ = self.replica.refresh(&*self.router).await;
        let stored = value.map(|value| StoredSetting { key: key.into(), value, updated });
        Ok(declared.info(stored.as_ref(), &self.replica.kept_defaults()))
    }
}
