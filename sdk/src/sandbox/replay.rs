//! Settings, resources and recorded providers for a sandbox.

use super::Sandbox;
use crate::fetch::{Fetch, Fetched};
use crate::provider::{CheckRequest, CheckResponse};
use crate::settings::Settings;
use crate::{Request, Result};
use base64::Engine;
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Recorded exchanges with a provider. [`Sandbox::replay`] describes the JSON form.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recording {
    /// A description of where the exchanges were recorded.
    pub source: String,
    /// The settings under which they were recorded.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    exchanges: Vec<Exchange>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Exchange {
    request: String,
    #[serde(default)]
    request_contains: String,
    status: Option<u16>,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    json: Option<Value>,
    text: Option<String>,
    base64: Option<String>,
}

impl Sandbox {
    /// Sets a cluster setting, as `commons config set` does.
    ///
    /// # Panics
    /// If the value is invalid, or neither this service nor one added with [`Sandbox::beside`] declares the setting.
    pub fn configure(&self, key: &str, value: &str) {
        let declared = self.lock().service.settings().iter().copied().find(|setting| setting.key == key);
        let Some(setting) = declared.or(Some(&crate::provider::RATE_LIMITS).filter(|setting| setting.key == key))
        else {
            let declares = |other: &Sandbox| other.lock().service.settings().iter().any(|setting| setting.key == key);
            let neighbour = self.neighbours().into_iter().find(declares);
            return neighbour.unwrap_or_else(|| panic!("no service declares the setting {key}")).configure(key, value);
        };
        let value = setting.parse(value).unwrap_or_else(|why| panic!("{key}: {why}"));
        self.node_context().resources().get_or_default::<Settings>().put(key, Some(value));
    }

    /// Removes a cluster setting, as `commons config unset` does.
    pub fn unconfigure(&self, key: &str) {
        self.node_context().settings().put(key, None);
    }

    /// Inserts one of the node's [`Resources`](crate::Resources).
    pub fn provide<T: Send + Sync + 'static>(&self, resource: Arc<T>) {
        self.node_context().resources().insert(resource);
    }

    /// Runs the service's provider check, as `commons config check` does.
    pub fn check_provider(&self) -> Result<String> {
        let reply = self.call_raw(CheckRequest::ENDPOINT, wire::endpoint::encode(&CheckRequest {})?.into())?;
        Ok(wire::endpoint::decode::<CheckResponse>(&reply)?.detail)
    }

    /// Applies the settings of a recording, and answers every outbound request from its exchanges.
    ///
    /// ```json
    /// {
    ///   "source": "Recorded from Tide Server 2.1 on loopback.",
    ///   "settings": {"tide.key": "test-key"},
    ///   "exchanges": [{"request": "GET /v1/ports/dover?units=metric", "json": {"metres": 4.2}}]
    /// }
    /// ```
    ///
    /// The first exchange that matches is used. It matches if the method and path are equal, the request has all of its
    /// query parameters, and the body contains its `request_contains`. The reply has the optional `status` and `headers`,
    /// and its body is one of `json`, `text` and `base64`. Use `text` where the digits of numbers matter.
    ///
    /// # Panics
    /// If the recording is invalid, or later if a request matches no exchange.
    pub fn replay(&self, recording: &str) {
        let recording: Recording = serde_json::from_str(recording).expect("the recording is valid");
        assert!(!recording.source.is_empty(), "a recording says where it comes from");
        for (key, value) in &recording.settings {
            self.configure(key, value);
        }
        self.answer_fetches(move |fetch| match recording.answer(fetch) {
            Some(response) => Ok(response),
            None => {
                let body = String::from_utf8_lossy(&fetch.body);
                panic!("the recording has no exchange for {} {} {body}", fetch.method.name(), fetch.url)
            }
        });
    }
}

impl Recording {
    /// Returns the response of the first exchange that matches.
    pub fn answer(&self, fetch: &Fetch) -> Option<Fetched> {
        self.exchanges.iter().find(|exchange| exchange.matches(fetch)).map(|exchange| exchange.response(fetch))
    }
}

impl Exchange {
    fn matches(&self, fetch: &Fetch) -> bool {
        let (method, target) = self.request.split_once(' ').expect("a recorded request is a method and a path");
        let (path, query) = split(target);
        let (sent_path, sent_query) = split(&fetch.check().expect("the request was checked").path);
        method == fetch.method.name()
            && path == sent_path
            && query.iter().all(|parameter| sent_query.contains(parameter))
            && String::from_utf8_lossy(&fetch.body).contains(&self.request_contains)
    }

    fn response(&self, fetch: &Fetch) -> Fetched {
        let binary = |text: &String| base64::prelude::BASE64_STANDARD.decode(text).expect("the body is base64");
        let text = self.json.as_ref().map(Value::to_string).or(self.text.clone());
        Fetched {
            status: self.status.unwrap_or(200),
            headers: self.headers.iter().map(|(name, value)| (name.to_ascii_lowercase(), value.clone())).collect(),
            body: text.map(String::into_bytes).or(self.base64.as_ref().map(binary)).unwrap_or_default(),
            url: fetch.url.clone(),
        }
    }
}

/// Splits a request target into its decoded path and query parameters.
fn split(target: &str) -> (String, Vec<String>) {
    let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    (decode(path), query.split('&').filter(|parameter| !parameter.is_empty()).map(decode).collect())
}
