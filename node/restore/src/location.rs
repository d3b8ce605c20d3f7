//! Opens the store of backups that a command names, and the secrets that decrypt them.

use backup::api::CheckClaimsRequest;
use backup::store::{S3Options, Store};
use clap::Args;
use client::Client;
use cluster::trust::{Secret, file, source};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use node_command::failure::Failure;
use serde_json::Value;
use std::path::Path;

pub const S3_HELP: &str = "\
For s3://BUCKET/PREFIX, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. AWS_REGION, AWS_ENDPOINT_URL,
AWS_SESSION_TOKEN and AWS_CA_BUNDLE are read too.";

/// Where backups are read from.
#[derive(Args, Clone)]
#[command(after_help = S3_HELP)]
pub struct Source {
    /// A directory on this machine, or s3://BUCKET/PREFIX
    #[arg(long, alias = "to", value_name = "LOCATION")]
    pub from: String,
}

impl Source {
    pub fn open(&self) -> Result<Box<dyn Store>, Failure> {
        // Open the store before checking the directory, because its error explains a mistyped bucket URL.
        let store = open(&self.from)?;
        if store.is_local() && !std::path::Path::new(&self.from).is_dir() {
            return Err(Failure::Usage(format!("--from {}: there is no such directory", self.from)));
        }
        Ok(store)
    }
}

pub fn open(location: &str) -> Result<Box<dyn Store>, Failure> {
    // These commands may run far from the cluster or without one, so its settings do not apply.
    let http = |ca_file: &str| node_egress::for_backups(Default::default(), ca_file);
    backup::store::open(location, &S3Options::from_env(), http).map_err(|why| Failure::Usage(why.to_string()))
}

/// Reads a secret file. It may list several secrets, one on each line.
pub fn secrets(path: &Path) -> Result<Vec<Secret>, Failure> {
    let found = file::load(path).map_err(|why| match why {
        file::FileError::Missing(_) => {
            Failure::Usage(format!("--secret-file {}: there is no such file", path.display()))
        }
        why => Failure::Usage(why.to_string()),
    })?;
    Ok([vec![found.current], found.accepted].concat())
}

/// Returns the id under which a running cluster stores its backups, given its status.
pub async fn history_of(client: &Client, status: &Value) -> String {
    match client.call(CheckClaimsRequest::default()).await {
        Ok(history) => history.id,
        // A cluster whose data is older than format 7 refuses this call, and has never forked.
        Err(_) => status["cluster_id"].as_str().unwrap_or_default().into(),
    }
}

/// Returns a callback that draws a bar on a terminal. The bar is cleared when the callback is dropped.
pub fn progress_bar(activity: &'static str) -> impl Fn(u64, u64) + Sync {
    let template = "{msg:9} {wide_bar} {bytes} of {total_bytes}, {bytes_per_sec}";
    let style = ProgressStyle::with_template(template).expect("the template is valid");
    let bar = ProgressBar::new(0).with_style(style).with_message(activity).with_finish(ProgressFinish::AndClear);
    move |done, total| {
        bar.set_length(total);
        bar.set_position(done);
    }
}

/// Reads a source while the arguments are parsed, which is before `sudo` switches to the owner of the data directory.
pub fn secret_source(path: &str) -> Result<source::Source, String> {
    source::Source::read(path.as_ref()).map_err(|why| why.to_string())
}
