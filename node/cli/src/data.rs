//! `commons data` adds, lists and removes the data sets that some services use to answer requests.

use crate::data_files::{DataFiles, file_name};
use crate::operate::ask;
use client::Client;
use indicatif::{HumanBytes, ProgressBar, ProgressFinish, ProgressStyle};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::linked;
use node_command::output::{Format, show};
use node_command::table::wrapped;
use service_support_data::DataSet;
use service_support_data::store::{
    BeginDataRequest, Block, CommitDataRequest, DataInfo, PutDataRequest, ReadDataRequest, RemoveDataRequest,
};
use std::path::PathBuf;

/// A data set is uploaded in blocks. A request is sent once its blocks add up to this many bytes.
const REQUEST_BYTES: usize = 256 << 10;

#[derive(clap::Subcommand)]
pub enum Verb {
    /// Check a data set's files and load them for every node: commons data add ip-city GeoLite2-City.tar.gz
    Add {
        /// The data set, as `commons data list` shows it
        name: String,
        /// Files or directories on this machine, or .zip, .tar.gz and .gz archives of them
        #[arg(required = true)]
        paths: Vec<PathBuf>,
    },
    /// List the data sets, and the files that each one takes
    List,
    /// Delete a data set
    Remove {
        /// The data set
        name: String,
    },
}

/// `commons data …`.
pub async fn run(target: &ConnectArgs, verb: Verb, format: Format) -> Result<(), Failure> {
    match verb {
        Verb::Add { name, paths } => {
            let info = add(find(&name)?, &paths, &target.connect().await?).await?;
            show(format, &info, |info| format!("{} is loaded: {}", info.name, describe(info)))
        }
        Verb::List => {
            let (client, mut all) = (target.connect().await?, vec![]);
            for set in linked::data_sets() {
                let loaded = ask(&client, &ReadDataRequest::default().name(set.name.into())).await?.info;
                let state = loaded.as_ref().map_or_else(|| format!("not loaded. Needs: {}", set.description), describe);
                let json = serde_json::json!({ "name": set.name, "takes": set.description, "loaded": loaded });
                all.push((json, vec![set.name.to_string(), state]));
            }
            let (sets, rows): (Vec<_>, Vec<_>) = all.into_iter().unzip();
            show(format, &serde_json::json!({ "data_sets": sets }), |_| wrapped(rows))
        }
        Verb::Remove { name } => {
            let request = RemoveDataRequest::default().name(find(&name)?.name.into());
            show(format, &ask(&target.connect().await?, &request).await?, |info| format!("{} is removed", info.name))
        }
    }
}

fn find(name: &str) -> Result<&'static DataSet, Failure> {
    let sets = linked::data_sets();
    sets.iter().copied().find(|set| set.name.eq_ignore_ascii_case(name.trim())).ok_or_else(|| {
        let names: Vec<&str> = sets.iter().map(|set| set.name).collect();
        Failure::Usage(format!("there is no data set {name:?}; there are {}", names.join(", ")))
    })
}

fn describe(DataInfo { summary, file, bytes, added, .. }: &DataInfo) -> String {
    node_command::output::one_line(&format!(
        "{summary}, {}, from {file}, added {:.10}",
        HumanBytes(*bytes),
        added.to_string()
    ))
}

fn progress(activity: &'static str, bytes: u64) -> ProgressBar {
    let style =
        ProgressStyle::with_template("{msg:9} {bar:30} {bytes} of {total_bytes}").expect("the template is valid");
    ProgressBar::new(bytes).with_style(style).with_message(activity).with_finish(ProgressFinish::AndClear)
}

/// Reads all files before it changes the cluster, and then replaces the data set in one step.
async fn add(set: &DataSet, paths: &[PathBuf], client: &Client) -> Result<DataInfo, Failure> {
    let name = || set.name.to_string();
    // Check access first, so that a token without the scope is refused before the slow reading of the files.
    ask(client, &ReadDataRequest::default().name(name())).await?;
    let (import, owned_paths) = (set.import, paths.to_vec());
    // Read the files on another thread, because the current thread must keep driving the client's connection.
    let read = tokio::task::spawn_blocking(move || {
        let pack = import(&mut DataFiles::new(&owned_paths, progress("reading", 0))?)?;
        Ok::<_, String>((pack.summary.clone(), pack.into_blocks()?))
    });
    let read = read.await.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()));
    let (summary, blocks) = read.map_err(|why| Failure::Run(format!("{why}. Nothing was changed")))?;
    let size = |blocks: &[Block]| blocks.iter().map(|block| block.content.0.len()).sum::<usize>();
    let (count, bar) = (blocks.len() as u64, progress("uploading", size(&blocks) as u64));
    let version = client.call(BeginDataRequest::default().name(name())).await?.version;
    let (mut blocks, mut batch) = (blocks.into_iter().peekable(), vec![]);
    while let Some(block) = blocks.next() {
        batch.push(block);
        let bytes = size(&batch);
        if bytes >= REQUEST_BYTES || blocks.peek().is_none() {
            client
                .call(PutDataRequest::default().name(name()).version(version).blocks(std::mem::take(&mut batch)))
                .await?;
            bar.inc(bytes as u64);
        }
    }
    let commit = CommitDataRequest::default().name(name()).version(version).blocks(count);
    Ok(client.call(commit.summary(summary).file(file_name(&paths[0]))).await?)
}
