//! The few commands of the Chrome DevTools Protocol that a screenshot needs. Messages are JSON, each ended by a zero byte.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};
use service_support_network::browser::Shot;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{ChildStdin, ChildStdout};
use tokio::time::{Instant, timeout_at};

/// The size limit of a message. It is enough for an incompressible screenshot of the largest size in base64.
const MESSAGE_BYTES_MAX: usize = 64 << 20;
/// A screenshot is tried this many times, because it fails if the page navigates while it is being taken.
const CAPTURE_ATTEMPTS: usize = 3;
/// The browser shows its own error page for an HTTP error without a body. That still counts as a response from the
/// server.
const ANSWERED: &[&str] = &["net::ERR_HTTP_RESPONSE_CODE_FAILURE", "net::ERR_INVALID_AUTH_CREDENTIALS"];

pub(super) enum Failure {
    /// The browser exited before it answered any command.
    Start,
    Browser(String),
    /// The page at `url`, which may be the target of a redirect, failed with one of Chromium's network errors.
    Page {
        url: String,
        error: String,
    },
}

pub(super) struct Session {
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    /// The part of the next message that has arrived.
    partial: Vec<u8>,
    last_id: u64,
    has_answered: bool,
    /// The id of the session with the page, once there is one.
    session: Option<Value>,
    frame: Frame,
}

/// What is known of the page's main frame. Documents are identified by the ids of their loaders.
#[derive(Default)]
struct Frame {
    id: Value,
    document: Value,
    loaded: Value,
    idle: Value,
    /// The id and URL of the latest document request, and the error of that request.
    request: (Value, String),
    error: Option<String>,
}

impl Session {
    pub(super) fn new(input: ChildStdin, output: ChildStdout) -> Session {
        let (output, frame) = (BufReader::new(output), Frame::default());
        Session { input, output, partial: vec![], last_id: 0, has_answered: false, session: None, frame }
    }

    pub(super) async fn screenshot(mut self, shot: &Shot) -> Result<Vec<u8>, Failure> {
        self.call("Browser.setDownloadBehavior", json!({"behavior": "deny"})).await?;
        // In the DevTools protocol, a page's main frame has the same id as the page's target (its tab).
        self.frame.id = self.call("Target.createTarget", json!({"url": "about:blank"})).await?["targetId"].take();
        let attach = json!({"targetId": self.frame.id, "flatten": true});
        self.session = Some(self.call("Target.attachToTarget", attach).await?["sessionId"].take());
        let viewport = json!({"width": shot.width, "height": shot.height, "deviceScaleFactor": 1, "mobile": false});
        self.call("Emulation.setDeviceMetricsOverride", viewport).await?;
        if let Some(url) = &shot.url {
            self.load(url, shot).await?;
        }
        let mut attempt = 1;
        let picture = loop {
            match self.call("Page.captureScreenshot", json!({"format": "png"})).await {
                Err(Failure::Browser(_)) if attempt < CAPTURE_ATTEMPTS => attempt += 1,
                picture => break picture?,
            }
        };
        let png = BASE64_STANDARD.decode(picture["data"].as_str().unwrap_or_default());
        png.ok().filter(|png| !png.is_empty()).ok_or_else(|| Failure::Browser("it returned no picture".into()))
    }

    /// Opens the URL, and waits until it has loaded and its network has been quiet for 500 ms, or until the time is up.
    async fn load(&mut self, url: &str, shot: &Shot) -> Result<(), Failure> {
        self.call("Page.enable", json!({})).await?;
        self.call("Network.enable", json!({})).await?;
        self.call("Page.setLifecycleEventsEnabled", json!({"enabled": true})).await?;
        let (deadline, blank) = (Instant::now() + shot.wait, self.frame.loaded.clone());
        let navigation = self.call("Page.navigate", json!({"url": url})).await?;
        if let Some(error) = navigation["errorText"].as_str() {
            self.frame.error = Some(error.into());
        }
        loop {
            let Frame { document, loaded, idle, request, error, .. } = &self.frame;
            if let Some(error) = error.as_ref().filter(|error| !ANSWERED.contains(&error.as_str())) {
                return Err(Failure::Page { url: request.1.clone(), error: error.clone() });
            }
            if !document.is_null() && *document != blank && document == loaded && document == idle {
                return Ok(());
            }
            // Only `receive` may be cancelled, because it keeps a partial message.
            let Ok(event) = timeout_at(deadline, self.receive()).await else { return Ok(()) };
            self.handle(event?).await?;
        }
    }

    async fn call(&mut self, method: &str, params: Value) -> Result<Value, Failure> {
        let id = self.send(method, params).await?;
        loop {
            let mut message = self.receive().await?;
            if message["id"] != id {
                self.handle(message).await?;
            } else if let Some(error) = message["error"]["message"].as_str() {
                return Err(Failure::Browser(format!("{method}: {error}")));
            } else {
                return Ok(message["result"].take());
            }
        }
    }

    async fn handle(&mut self, mut event: Value) -> Result<(), Failure> {
        let (mut params, frame) = (event["params"].take(), &mut self.frame);
        let is_main = params["frameId"] == frame.id;
        match event["method"].as_str().unwrap_or_default() {
            "Page.frameNavigated" if params["frame"]["id"] == frame.id => {
                frame.document = params["frame"]["loaderId"].take()
            }
            "Page.lifecycleEvent" if is_main && params["name"] == "load" => frame.loaded = params["loaderId"].take(),
            "Page.lifecycleEvent" if is_main && params["name"] == "networkIdle" => {
                frame.idle = params["loaderId"].take()
            }
            "Network.requestWillBeSent" if is_main && params["type"] == "Document" => {
                let url = params["request"]["url"].as_str().unwrap_or_default().to_string();
                (frame.request, frame.error) = ((params["requestId"].take(), url), None);
            }
            "Network.loadingFailed" if params["requestId"] == frame.request.0 && params["canceled"] != true => {
                frame.error = params["errorText"].as_str().map(String::from);
            }
            // An open dialog blocks the page.
            "Page.javascriptDialogOpening" => {
                _ = self.send("Page.handleJavaScriptDialog", json!({"accept": false})).await?
            }
            "Inspector.targetCrashed" => return Err(Failure::Browser("the page crashed".into())),
            _ => {}
        }
        Ok(())
    }

    async fn send(&mut self, method: &str, params: Value) -> Result<u64, Failure> {
        self.last_id += 1;
        let mut message = json!({"id": self.last_id, "method": method, "params": params});
        if let Some(session) = &self.session {
            message["sessionId"] = session.clone();
        }
        self.input.write_all(format!("{message}\0").as_bytes()).await.map_err(|_| self.ended())?;
        Ok(self.last_id)
    }

    async fn receive(&mut self) -> Result<Value, Failure> {
        let limit = (MESSAGE_BYTES_MAX - self.partial.len()) as u64;
        let read = (&mut self.output).take(limit).read_until(0, &mut self.partial).await;
        let message = std::mem::take(&mut self.partial);
        let Some(json) = read.ok().and(message.strip_suffix(&[0])) else { return Err(self.ended()) };
        self.has_answered = true;
        // An event that quotes a page's text may hold half of a surrogate pair, and is then skipped.
        Ok(serde_json::from_slice(json).ok().filter(Value::is_object).unwrap_or_else(|| json!({})))
    }

    fn ended(&self) -> Failure {
        if self.has_answered { Failure::Browser("it ended early".into()) } else { Failure::Start }
    }
}
