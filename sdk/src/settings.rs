//! Cluster settings, which an operator changes with `commons config set` while the cluster runs.
//!
//! A service declares each [`Setting`] once and registers it with [`Service::setting`](crate::Service::setting).
//! Validation, help and docs come from the declaration.
//!
//! ```
//! use sdk::settings::Setting;
//!
//! static API: Setting = Setting::url("tide.api", "The base URL of the tide server.").default("https://tides.example");
//! static KEY: Setting = Setting::text("tide.key", "The key for the tide server.").secret();
//!
//! assert_eq!(API.parse(" http://localhost:8000/\n").unwrap(), "http://localhost:8000");
//! assert!(API.parse("localhost").is_err());
//! ```

use crate::fetch::Url;
use crate::{Cx, Error, NodeContext, Reason, Result};
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};
use std::time::Duration;

/// The endpoint needs a setting that the operator has not set. The detail names it.
pub const NOT_CONFIGURED: Reason = Reason::unavailable("not_configured");
/// The node has just started and has not read the cluster's settings yet.
pub const SETTINGS_PENDING: Reason = Reason::unavailable("settings_pending");

/// The most bytes in the value of a setting.
pub const VALUE_BYTES_MAX: usize = 256 << 10;

/// The type of a setting's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SettingKind {
    Text,
    /// An `http` or `https` URL without credentials. A trailing slash is removed.
    Url,
    /// A whole number of 0 or more.
    Number,
    /// `true` or `false`.
    Flag,
    /// A whole number with one of the units `s`, `m`, `h` and `d`, such as `15m`.
    Duration,
    /// One of these words.
    Choice(&'static [&'static str]),
}

/// Checks a value, and says what is wrong with it. The message must not repeat a secret value.
pub type Validator = fn(&str) -> Result<(), String>;

/// The declaration of one setting.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Setting {
    /// The name, such as `email.smtp_url`.
    pub key: &'static str,
    /// One or two full sentences for the help and the docs.
    pub description: &'static str,
    pub kind: SettingKind,
    pub default: Option<&'static str>,
    /// Whether the value is encrypted on disk and never shown or logged.
    pub is_secret: bool,
    /// The default in a cluster that was founded by release 0.1.1 or an older one, if it differs.
    pub upgraded_default: Option<&'static str>,
    validator: Option<Validator>,
}

impl Setting {
    const fn new(key: &'static str, description: &'static str, kind: SettingKind) -> Setting {
        Setting { key, description, kind, default: None, is_secret: false, upgraded_default: None, validator: None }
    }

    /// Declares a setting of the kind [`SettingKind::Text`].
    pub const fn text(key: &'static str, description: &'static str) -> Setting {
        Setting::new(key, description, SettingKind::Text)
    }

    /// Declares a setting of the kind [`SettingKind::Url`].
    pub const fn url(key: &'static str, description: &'static str) -> Setting {
        Setting::new(key, description, SettingKind::Url)
    }

    /// Declares a setting of the kind [`SettingKind::Number`].
    pub const fn number(key: &'static str, description: &'static str) -> Setting {
        Setting::new(key, description, SettingKind::Number)
    }

    /// Declares a setting of the kind [`SettingKind::Flag`].
    pub const fn flag(key: &'static str, description: &'static str) -> Setting {
        Setting::new(key, description, SettingKind::Flag)
    }

    /// Declares a setting of the kind [`SettingKind::Duration`].
    pub const fn duration(key: &'static str, description: &'static str) -> Setting {
        Setting::new(key, description, SettingKind::Duration)
    }

    /// Declares a setting of the kind [`SettingKind::Choice`].
    pub const fn choice(key: &'static str, choices: &'static [&'static str], description: &'static str) -> Setting {
        Setting::new(key, description, SettingKind::Choice(choices))
    }

    /// Sets the value that applies until an operator sets another.
    pub const fn default(self, value: &'static str) -> Setting {
        Setting { default: Some(value), ..self }
    }

    /// Keeps an earlier default for the clusters that were founded by release 0.1.1 or an older one.
    pub const fn upgraded_default(self, value: &'static str) -> Setting {
        Setting { upgraded_default: Some(value), ..self }
    }

    /// Marks the setting as a secret.
    pub const fn secret(self) -> Setting {
        Setting { is_secret: true, ..self }
    }

    /// Adds a check that runs after the check of the setting's kind.
    pub const fn validated(self, validator: Validator) -> Setting {
        Setting { validator: Some(validator), ..self }
    }

    /// Checks a value as an operator typed it, and returns the form in which it is stored.
    pub fn parse(&self, typed: &str) -> Result<String, String> {
        if typed.len() > VALUE_BYTES_MAX {
            return Err(format!("the value has more than {VALUE_BYTES_MAX} bytes"));
        }
        let text = typed.trim_start_matches('\u{feff}').trim();
        if text.is_empty() {
            return Err("the value is empty; use `commons config unset` to remove a setting".into());
        }
        let lower = text.to_ascii_lowercase();
        let value = match self.kind {
            SettingKind::Text => text.replace("\r\n", "\n"),
            SettingKind::Url if text.contains(['?', '#']) => return Err("the URL must not have a query".into()),
            SettingKind::Url => {
                Url::parse(text).map_err(|why| format!("the URL is invalid: {why}"))?;
                text.trim_end_matches('/').into()
            }
            SettingKind::Number => text.parse::<u64>().map_err(|_| "expected a whole number of 0 or more")?.to_string(),
            SettingKind::Flag => match lower.as_str() {
                "true" | "yes" | "on" | "1" => "true".into(),
                "false" | "no" | "off" | "0" => "false".into(),
                _ => return Err("expected true or false".into()),
            },
            SettingKind::Duration if parse_duration(&lower).is_some() => lower,
            SettingKind::Duration => return Err("expected a duration such as 30s, 15m, 6h or 7d".into()),
            SettingKind::Choice(choices) if choices.contains(&lower.as_str()) => lower,
            SettingKind::Choice(choices) => return Err(format!("expected one of {}", choices.join(", "))),
        };
        self.validator.map_or(Ok(()), |validator| validator(&value))?;
        Ok(value)
    }

    /// Returns the error that reports this setting as missing and asks the operator to set it.
    pub fn missing(&self) -> Error {
        let key = self.key;
        NOT_CONFIGURED
            .refuse(format!("the setting {key} is missing: an operator can add it with `commons config set {key}`"))
    }
}

/// Parses the value of a [`SettingKind::Duration`]. A bare `0` needs no unit.
pub fn parse_duration(text: &str) -> Option<Duration> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let seconds = match (number, unit.trim()) {
        ("0", "") | (_, "s") => 1,
        (_, "m") => 60,
        (_, "h") => 3600,
        (_, "d") => 86_400,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(seconds).map(Duration::from_secs)
}

/// A node's copy of the cluster's settings. It is one of the node's [`Resources`](crate::Resources).
pub struct Settings {
    /// `None` until the first copy has arrived.
    values: RwLock<Option<BTreeMap<String, String>>>,
}

impl Default for Settings {
    /// Creates settings in which nothing is set.
    fn default() -> Settings {
        Settings { values: RwLock::new(Some(BTreeMap::new())) }
    }
}

impl Settings {
    /// Creates settings that cannot be read until [`Settings::replace`] is called. A starting node must not assume the
    /// defaults, because it could then send a request to a public provider in place of the operator's own.
    pub fn pending() -> Settings {
        Settings { values: RwLock::new(None) }
    }

    /// Replaces all values with ones that have passed [`Setting::parse`].
    pub fn replace(&self, values: BTreeMap<String, String>) {
        *self.values.write().unwrap_or_else(PoisonError::into_inner) = Some(values);
    }

    pub(crate) fn put(&self, key: &str, value: Option<String>) {
        let mut values = self.values.write().unwrap_or_else(PoisonError::into_inner);
        match value {
            Some(value) => values.get_or_insert_default().insert(key.into(), value),
            None => values.get_or_insert_default().remove(key),
        };
    }

    /// Returns the value that the operator has set, without the default.
    pub fn configured(&self, setting: &Setting) -> Result<Option<String>> {
        self.read(setting, |value| value.map(String::from))
    }

    fn read<T>(&self, setting: &Setting, convert: impl FnOnce(Option<&str>) -> T) -> Result<T> {
        let pending =
            || SETTINGS_PENDING.refuse("this node has not read the cluster's settings yet").retry_after_ms(500);
        let values = self.values.read().unwrap_or_else(PoisonError::into_inner);
        Ok(convert(values.as_ref().ok_or_else(pending)?.get(setting.key).map(String::as_str)))
    }

    /// Returns the value that the operator has set, or else the default.
    pub fn get(&self, setting: &Setting) -> Result<Option<String>> {
        Ok(self.configured(setting)?.or_else(|| setting.default.map(String::from)))
    }

    /// Returns the value or the default, and fails with [`NOT_CONFIGURED`] if there is neither.
    pub fn require(&self, setting: &Setting) -> Result<String> {
        self.get(setting)?.ok_or_else(|| setting.missing())
    }

    /// Returns the value of a [`SettingKind::Number`], like [`Settings::require`].
    pub fn number(&self, setting: &Setting) -> Result<u64> {
        self.read(setting, |value| value.or(setting.default)?.parse::<u64>().ok())?.ok_or_else(|| setting.missing())
    }

    /// Returns the value of a [`SettingKind::Duration`], like [`Settings::require`].
    pub fn duration(&self, setting: &Setting) -> Result<Duration> {
        parse_duration(&self.require(setting)?).ok_or_else(|| setting.missing())
    }

    /// Returns the value of a [`SettingKind::Flag`], which is false if it is not set.
    pub fn flag(&self, setting: &Setting) -> Result<bool> {
        Ok(self.get(setting)?.is_some_and(|value| value == "true"))
    }
}

impl NodeContext {
    /// Returns the cluster's settings. A change reaches every node within a second.
    pub fn settings(&self) -> std::sync::Arc<Settings> {
        self.resources().get_or_default()
    }
}

impl Cx {
    /// See [`NodeContext::settings`].
    pub fn settings(&self) -> std::sync::Arc<Settings> {
        self.node_context().settings()
    }
}
