//! `commons function deploy FILE` creates the function, or updates it if it exists, and waits until it has compiled.

use super::ask;
use clap::Args;
use client::Client;
use guest::code::CODE_BYTES_MAX;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, printable, text};
use node_command::spinner::Spinner;
use node_push::Imports;
use node_push::model::project::Script;
use sdk::blob::PIECE_BYTES;
use serde_json::{Map, Value, json};
use std::io::Read;
use std::path::PathBuf;
use std::time::Duration;

/// A longer script is uploaded in pieces, as WebAssembly always is.
const INLINE_BYTES_MAX: usize = 2 << 20;
pub const STATUS_READ_EVERY: Duration = Duration::from_millis(200);

/// When an existing function is deployed again, omitted options keep their current values.
#[derive(Args, Default)]
pub struct Deploy {
    /// The script or WebAssembly file
    file: PathBuf,
    /// The function's name [default: the file's name without its extension]
    #[arg(long)]
    name: Option<String>,
    /// js, ts or wasm [default: by the file's extension]
    #[arg(long)]
    runtime: Option<String>,
    /// The export that handles calls [default: the function's name, the default export, or the only export]
    #[arg(long, value_name = "EXPORT")]
    entrypoint: Option<String>,
    /// Set an environment variable; NAME=secret:KEY refers to a secret, and NAME= removes it; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable)]
    env: Vec<(String, String)>,
    /// What the function may call, such as db or wallet:Debit, or none; may be repeated [default: your token's scopes]
    #[arg(long, value_name = "SCOPE", value_delimiter = ',')]
    scope: Vec<String>,
    /// Run it on a schedule, such as "0 9 * * MON" or "@every 5m"; "" removes the schedule
    #[arg(long)]
    schedule: Option<String>,
    /// Run it for each event of this topic; "" removes the topic
    #[arg(long)]
    topic: Option<String>,
    #[command(flatten)]
    trigger: super::trigger::TriggerOptions,
    /// How many events it handles at a time, up to 32; those with the same key keep their order [default: 1]
    #[arg(long, value_name = "N")]
    concurrency: Option<u32>,
    /// Turn its public URL off
    #[arg(long, conflicts_with = "public")]
    private: bool,
    /// Turn its public URL on; a function with a topic or a schedule has none without this
    #[arg(long)]
    public: bool,
    /// Let end users who are signed in call it through the API
    #[arg(long, conflicts_with = "no_end_users")]
    end_users: bool,
    /// Stop letting end users call it
    #[arg(long)]
    no_end_users: bool,
    /// Respond at the public URL as soon as the response is ready, while the work passed to waitUntil continues
    #[arg(long, conflicts_with = "no_respond_early")]
    respond_early: bool,
    /// Undo --respond-early: respond only after the work passed to waitUntil has finished
    #[arg(long)]
    no_respond_early: bool,
    /// The time limit of a call, up to 900 [default: 30]
    #[arg(long, value_name = "SECONDS")]
    timeout: Option<u32>,
    /// The memory limit of a call, up to 256 [default: 128]
    #[arg(long, value_name = "MIB")]
    memory: Option<u32>,
}

/// A deployment whose file has been read.
pub struct Prepared {
    pub request: Map<String, Value>,
    /// The code, unless it is in the request.
    pub upload: Option<Vec<u8>>,
}

impl Deploy {
    pub fn of_file(file: PathBuf) -> Deploy {
        Deploy { file, ..Deploy::default() }
    }

    pub fn script(&self, imports: Imports) -> Result<Script, Failure> {
        let usage = |why: String| Failure::Usage(format!("{}: {why}", self.file.display()));
        let by_extension = match lowercase(self.file.extension()).as_str() {
            "js" | "mjs" | "cjs" | "jsx" => Some("js"),
            "ts" | "mts" | "cts" | "tsx" => Some("ts"),
            "wasm" | "wat" => Some("wasm"),
            // The node rejects these languages with a message that explains how to build them.
            "py" => Some("python"),
            "go" => Some("go"),
            "rs" => Some("rust"),
            _ => None,
        };
        let mut code = Vec::new();
        let read =
            std::fs::File::open(&self.file).and_then(|file| file.take(CODE_BYTES_MAX + 1).read_to_end(&mut code));
        match read.map_err(|why| usage(why.to_string()))? as u64 {
            0 => return Err(usage("the file is empty".into())),
            bytes if bytes > CODE_BYTES_MAX => return Err(usage(format!("the limit is {} MiB", CODE_BYTES_MAX >> 20))),
            _ => {}
        }
        if !charset::is_binary(&code) {
            code = charset::decode(&code, None).into_owned().into_bytes();
        }
        let runtime = self.runtime.as_deref().or(by_extension);
        let mut runtime =
            runtime.ok_or_else(|| usage("the extension is not .js, .ts, .wasm or .wat: pass --runtime".into()))?;
        if imports == Imports::Bundle
            && matches!(runtime, "js" | "ts")
            && let Some(bundle) = crate::bundle::bundle(&self.file, &code).map_err(Failure::Usage)?
        {
            (code, runtime) = (bundle, "js");
        }
        let (source, upload) = match runtime != "wasm" && code.len() <= INLINE_BYTES_MAX {
            true => {
                (Some(String::from_utf8(code).map_err(|_| usage("this is binary data, not a script".into()))?), None)
            }
            false => (None, Some(code)),
        };
        Ok(Script { runtime: runtime.into(), source, upload })
    }

    pub fn prepare(self) -> Result<Prepared, Failure> {
        let Script { runtime, source, upload } = self.script(Imports::Bundle)?;
        let fields = [
            (
                "name",
                json!(self.name.unwrap_or_else(|| lowercase(self.file.file_stem()).replace(['_', '.', ' '], "-"))),
            ),
            ("runtime", json!(runtime)),
            ("source", json!(source)),
            ("entrypoint", json!(self.entrypoint)),
            ("env_vars", self.env.into_iter().collect()),
            ("scopes", json!(self.scope)),
            ("schedule", json!(self.schedule)),
            ("topic", json!(self.topic)),
            ("concurrency", json!(self.concurrency)),
            ("private", json!((self.private || self.public).then_some(self.private))),
            ("end_users", json!((self.end_users || self.no_end_users).then_some(self.end_users))),
            ("respond_early", json!((self.respond_early || self.no_respond_early).then_some(self.respond_early))),
            ("timeout", json!(self.timeout)),
            ("memory", json!(self.memory)),
        ];
        let given = fields.into_iter().filter(|(_, value)| !value.is_null()).chain(self.trigger.fields());
        Ok(Prepared { request: given.map(|(field, value)| (field.into(), value)).collect(), upload })
    }
}

fn lowercase(part: Option<&std::ffi::OsStr>) -> String {
    part.unwrap_or_default().to_string_lossy().to_lowercase()
}

impl Prepared {
    pub async fn send(self, client: &Client, format: Format) -> Result<(), Failure> {
        let spinner = Spinner::start("deploying");
        let function = self.deploy(client).await?;
        drop(spinner);
        output::show(format, &function, summary)
    }

    /// Returns the function once it has compiled.
    async fn deploy(mut self, client: &Client) -> Result<Value, Failure> {
        let name = self.request["name"].clone();
        if let Some(code) = &self.upload {
            let upload = sdk::hex(&rand::random::<[u8; 16]>());
            for (piece, at) in code.chunks(PIECE_BYTES).zip((0..).step_by(PIECE_BYTES)) {
                let (content, at): (_, u64) = (wire::Bytes(piece.into()), at);
                ask(client, "Upload", json!({ "name": name, "upload": upload, "at": at, "content": content })).await?;
            }
            self.request.insert("upload".into(), upload.into());
        }
        let request = Value::Object(self.request);
        let mut creation = request.clone();
        // `Deploy` cannot tell `private: false` from a field that is left out.
        if request["private"] == false {
            creation["public"] = true.into();
        }
        let mut expects_url = false;
        match ask(client, "Deploy", creation).await {
            Err(error) if error.is(&wire::Reason::conflict("already_exists")) => {
                let old = ask(client, "Describe", json!({ "name": name })).await;
                expects_url = request["private"] != true && old.is_ok_and(|old| old["function"]["private"] != true);
                ask(client, "Update", request).await?
            }
            deployed => deployed?,
        };
        let mut reads = tokio::time::interval(STATUS_READ_EVERY);
        loop {
            reads.tick().await;
            let function = ask(client, "Describe", json!({ "name": name })).await?["function"].take();
            match text(&function, "status").as_str() {
                "Deployed" => {
                    if expects_url && function["private"] == true {
                        node_command::output::remark(
                            "warning: it has a trigger, so it has lost its public URL. To keep that, pass --public",
                        );
                    }
                    return Ok(function);
                }
                "DeploymentError" => return Err(Failure::Run(printable(&text(&function, "error")))),
                _ => {}
            }
        }
    }
}

fn summary(function: &Value) -> String {
    let scopes: Vec<_> = function["scopes"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let details = ["url", "schedule", "topic"].map(|field| (field, text(function, field))).into_iter();
    let details = details.chain([("scopes", if scopes.is_empty() { "none".into() } else { scopes.join(", ") })]);
    let callers = if function["end_users"] == true { "end users who are signed in" } else { "" };
    let details = details.chain([("open to", callers.into())]);
    let lines = details.filter(|(_, value)| !value.is_empty()).map(|(field, value)| format!("\n  {field:8}  {value}"));
    let head = format!("deployed {}, version {}", text(function, "name"), text(function, "version"));
    printable(&(head + &lines.collect::<String>()))
}

pub fn variable(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.into(), value.into())).ok_or("expected NAME=VALUE")
}
