//! A loopback server that stands in for providers, by replaying `services/NAME/fixtures/examples.json`.

use crate::http::Http;
use anyhow::{Context, Result};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use sdk::fetch::{Fetch, Fetched, Method, Url};
use sdk::settings::SettingKind;
use sdk::{Recording, Service};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// A server that replays the recorded responses of one service's provider. It stops when it is dropped.
pub struct RecordedProvider {
    settings: BTreeMap<String, String>,
    server: JoinHandle<()>,
}

impl RecordedProvider {
    /// Starts the provider of a service, if the service has a recording.
    pub async fn start(service: &Service) -> Result<Option<RecordedProvider>> {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../services").join(service.name());
        let Ok(text) = std::fs::read_to_string(folder.join("fixtures/examples.json")) else { return Ok(None) };
        let recording: Arc<Recording> = Arc::new(serde_json::from_str(&text)?);
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut settings = recording.settings.clone();
        for setting in service.settings().iter().filter(|setting| setting.kind == SettingKind::Url) {
            let recorded = settings.get(setting.key).map(String::as_str).or(setting.default);
            if let Some(url) = recorded.and_then(|url| Url::parse(url).ok()) {
                settings.insert(setting.key.into(), format!("http://{}{}", listener.local_addr()?, url.path));
            }
        }
        let server = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let recording = recording.clone();
                let service = hyper::service::service_fn(move |request| answer(recording.clone(), request));
                let http = hyper::server::conn::http1::Builder::new();
                tokio::spawn(http.serve_connection(hyper_util::rt::TokioIo::new(stream), service));
            }
        });
        Ok(Some(RecordedProvider { settings, server }))
    }

    /// Points a cluster at this provider. `operator` needs the scope `admin`.
    pub async fn configure(&self, operator: &Http) -> Result<()> {
        for (key, value) in &self.settings {
            operator.call("/v1/_/SetSetting", &json!({"key": key, "value": value})).await?.done()?;
        }
        Ok(())
    }

    /// Removes the settings again, because other services may share them.
    pub async fn unconfigure(&self, operator: &Http) -> Result<()> {
        for key in self.settings.keys() {
            operator.call("/v1/_/UnsetSetting", &json!({"key": key})).await?.done()?;
        }
        Ok(())
    }
}

impl Drop for RecordedProvider {
    fn drop(&mut self) {
        self.server.abort();
    }
}

async fn answer(recording: Arc<Recording>, request: Request<Incoming>) -> Result<Response<Full<bytes::Bytes>>> {
    let methods = [Method::Get, Method::Head, Method::Post, Method::Put, Method::Patch, Method::Delete];
    let method = methods.into_iter().find(|method| method.name() == request.method()).context("unknown method")?;
    let url = format!("http://localhost{}", request.uri());
    let body = request.into_body().collect().await?.to_bytes().to_vec();
    let fetch = Fetch { method, url, body, ..Fetch::default() };
    let recorded = recording.answer(&fetch).unwrap_or_else(|| {
        eprintln!("nothing is recorded for {} {} {}", method.name(), fetch.url, String::from_utf8_lossy(&fetch.body));
        Fetched { status: 418, ..Fetched::default() }
    });
    let mut response = Response::builder().status(recorded.status);
    for (name, value) in &recorded.headers {
        response = response.header(name, value);
    }
    Ok(response.body(Full::new(recorded.body.into()))?)
}
