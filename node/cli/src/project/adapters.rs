//! Gives `node-push` this binary's tools, its connection to a cluster and its terminal.

use crate::function::deploy::Deploy;
use crate::{app, bundle};
use client::Client;
use futures::future::BoxFuture;
use guest::engine::SharedEngine;
use node_command::connect::ConnectArgs;
use node_command::env::env;
use node_command::failure::Failure;
use node_command::output::{Format, printable};
use node_command::spinner::Spinner;
use node_command::{linked, output, stops};
use node_push::commands::account::Account;
use node_push::model::project::Script;
use node_push::{Call, Change, Connection, Error, Imports, Reporter, Toolchain, Tools};
use node_server::deadline::DEADLINE_MAX;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub static TOOLS: Tools = Tools::new(&ThisBinary);

struct ThisBinary;

impl Toolchain for ThisBinary {
    fn services(&self) -> &[sdk::Service] {
        linked::services()
    }

    fn engine(&self) -> Option<SharedEngine> {
        engine().ok()
    }

    fn script(&self, file: &Path, imports: Imports) -> Result<Script, Error> {
        Ok(Deploy::of_file(file.into()).script(imports)?)
    }

    fn has_imports(&self, file: &Path, code: &[u8]) -> bool {
        bundle::has_imports(file, code)
    }

    fn archive(&self, folder: &Path) -> Result<Vec<u8>, String> {
        app::pack::archive(folder)
    }

    fn upgrade_saved_release(&self, saved: &mut Value) -> Result<(), Error> {
        let missing = || Error::Run("this build cannot read a release from before format 8".into());
        linked::saved_release_upgrade().ok_or_else(missing)?(saved);
        Ok(())
    }
}

/// Returns the engine that runs scripts on this machine.
pub fn engine() -> Result<SharedEngine, Failure> {
    let missing = || Failure::Usage("the engine that runs scripts needs a cache: set HOME or XDG_CACHE_HOME".into());
    cache_folder().and_then(|folder| linked::engine(&folder)).ok_or_else(missing)
}

/// Returns the folder for the script engine's cache. The engine keeps native code there, so it must not be a folder
/// that other users can write to.
fn cache_folder() -> Option<PathBuf> {
    let cache = env("XDG_CACHE_HOME").or_else(|| Some(format!("{}/.cache", env("HOME")?)));
    cache.map(|cache| PathBuf::from(cache).join("commons")).or_else(|| env("COMMONS_WASM_CACHE").map(PathBuf::from))
}

pub fn connect(target: &ConnectArgs) -> Result<Account, Failure> {
    let runtime = node_push::runtime()?;
    let client = runtime.block_on(target.connect())?;
    Ok(Account::new(&TOOLS, &runtime, Arc::new(Cluster(client))))
}

struct Cluster(Client);

impl Connection for Cluster {
    fn call<'a>(&'a self, call: Call<'a>) -> BoxFuture<'a, Result<Value, client::Error>> {
        let mut client = self.0.with_deadline(call.deadline.unwrap_or(DEADLINE_MAX));
        if let Some(id) = call.request_id {
            client = client.with_request_id(id);
        }
        Box::pin(async move { client.call_json(call.service, call.endpoint, &call.request).await })
    }

    fn after_call<'a>(&'a self, service: &'a str, endpoint: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(stops::after_call(service, endpoint, async {}))
    }
}

/// Prints changes on standard output, and everything else on standard error.
pub struct Terminal(pub Format);

impl Reporter for Terminal {
    fn change(&self, change: &Change) -> Result<(), Error> {
        let text = |Change { action, path, details, url }: &Change| {
            let lines: String = details.iter().map(|line| format!("\n        {line}")).collect();
            printable(&format!("{}{lines}", format!("{action:6}  {path}  {url}").trim_end()))
        };
        Ok(output::show_item(self.0, change, text)?)
    }

    fn remark(&self, text: &str) {
        output::remark(&printable(text));
    }

    fn activity(&self, name: &'static str) -> Box<dyn std::any::Any> {
        Box::new(Spinner::start(name))
    }
}
