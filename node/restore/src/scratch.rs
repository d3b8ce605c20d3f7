//! The scratch node: a restored copy of the cluster that runs while one command reads from it.
//!
//! It holds all accounts' data and the cluster secret, so its directory is private and is removed however the command
//! ends: by the command itself, by a shell that outlives it if it is killed, or by the next command after a power loss.
//! Like any restored cluster the node is paused, so it fires no timer, makes no outbound call and writes no backup. It
//! has a cluster id of its own, and knows no other node's address. It migrates data of an earlier format when it starts.

use crate::account_data::at;
use actors::system::tables::OutboxRequest;
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_command::spinner::Spinner;
use node_server::accounts::restores::api::RestoresRequest;
use node_server::bootstrap::address;
use node_server::bootstrap::secret_source::operator_token;
use node_server::deadline::DEADLINE_MAX;
use serde_json::{Value, json};
use std::fs::{self, File};
use std::os::fd::AsFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tokio::signal::unix::{SignalKind, signal};
use wire::Formats;

const PREFIX: &str = "commons-scratch-";
/// A file that the command keeps locked. The kernel releases the lock when the command ends.
const IN_USE: &str = "in-use";
const LOG: &str = "node.log";
/// A shell script that removes the directory when its stdin closes, which happens once the command and the node have
/// both ended.
const CLEANER: &str = r#"trap '' HUP INT TERM; while read -r line; do :; done; rm -rf -- "$1""#;
/// The time limit for a start. It does not apply to a migration, whose duration grows with the data.
const START_WITHIN: Duration = Duration::from_secs(300);
/// How long the node gets to deliver the messages that were in flight at the restored moment.
pub const DELIVERY_WITHIN: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);

/// A scratch directory, and the node in it once that has started. Dropping this removes both.
pub struct Scratch {
    dir: PathBuf,
    node: Option<Child>,
    /// The shell that runs [`CLEANER`]. It is `None` on a machine without a shell.
    cleaner: Option<Child>,
    _in_use: File,
}

impl Scratch {
    /// Creates a private directory in `parent`, or in the directory for temporary files.
    pub fn create(parent: Option<&Path>) -> Result<Scratch, Failure> {
        let parent = parent.map_or_else(std::env::temp_dir, PathBuf::from);
        remove_abandoned(&parent);
        let dir = parent.join(format!("{PREFIX}{:016x}", rand::random::<u64>()));
        let unusable = |why| Failure::Usage(format!("cannot create a directory in {}: {why}", parent.display()));
        fs::DirBuilder::new().mode(0o700).create(&dir).map_err(unusable)?;
        // Lock the file before giving it its final name, so that no other command mistakes the directory for an
        // abandoned one.
        let draft = dir.join("new");
        let in_use = File::create(&draft).and_then(|file| {
            file.lock()?;
            fs::rename(&draft, dir.join(IN_USE)).map(|()| file)
        });
        let in_use = in_use.inspect_err(|_| _ = fs::remove_dir_all(&dir)).map_err(at(&dir))?;
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", CLEANER, "sh"]).arg(&dir).process_group(0);
        let cleaner = shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok();
        Ok(Scratch { dir, node: None, cleaner, _in_use: in_use })
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Returns the node's data directory.
    pub fn data(&self) -> PathBuf {
        self.path("data")
    }

    /// Starts the node, and returns an operator's client once the data is migrated, every group answers, and the
    /// messages are delivered.
    pub async fn start(&mut self) -> Result<Client, Failure> {
        let _spinner = Spinner::start("starting a scratch node");
        let started = self.command().and_then(|mut command| command.spawn());
        self.node = Some(started.map_err(|why| Failure::Run(format!("cannot start a scratch node: {why}")))?);
        let (mut give_up, mut answered) = (Instant::now() + START_WITHIN, None);
        let mut client = None;
        loop {
            if client.is_none() {
                client = self.connect().await;
            }
            if let Some(client) = &client
                && let Ok(status) = client.call_json("_", "Status", &json!({})).await
            {
                if is_migrating(&status)? {
                    give_up = Instant::now() + START_WITHIN;
                } else if status["format"] == Formats::KNOWN.newest.0
                    && client.call(RestoresRequest::default()).await.is_ok()
                    && let Ok(outbox) = client.call(OutboxRequest::default()).await
                {
                    // The wait is limited, because an unrelated account may have an undeliverable message. The code
                    // that copies an account checks that account's messages itself.
                    let is_quiet = outbox.lanes.is_empty() && outbox.cursor.is_empty();
                    if is_quiet || answered.get_or_insert_with(Instant::now).elapsed() > DELIVERY_WITHIN {
                        return Ok(client.clone());
                    }
                }
            }
            let has_ended = self.node.as_mut().is_some_and(|node| !matches!(node.try_wait(), Ok(None)));
            if has_ended || Instant::now() > give_up {
                let log = fs::read_to_string(self.path(LOG)).unwrap_or_default();
                let why = log.lines().last().unwrap_or("it has logged nothing");
                return Err(Failure::Run(format!("the scratch node did not start: {why}")));
            }
            poll().await;
        }
    }

    async fn connect(&self) -> Option<Client> {
        let (address, token) = (address::read(&self.data())?, operator_token(&self.data(), None).ok()?);
        Client::builder().node(address.to_string()).token(token).deadline(DEADLINE_MAX).connect().await.ok()
    }

    fn command(&self) -> std::io::Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["start", "--with-parent", "--http", "127.0.0.1:0", "--listen", "127.0.0.1:0"]);
        command.args(["--outbound", "off", "--ballast", "0", "--scrub-interval", "0", "--shutdown-delay", "0"]);
        // Limit the memory, because a production node may be running on this machine.
        command.args(["--memory", "1GiB", "--data"]).arg(self.data());
        // The scratch node must not inherit a real node's peers, addresses, mail server or trace collector from the
        // environment.
        for (name, _) in std::env::vars_os().filter(|(name, _)| configures_node(&name.to_string_lossy())) {
            command.env_remove(name);
        }
        // The node stops when its stdin closes, which also happens if this process is killed.
        command.env("RUST_LOG", "warn").stdin(Stdio::piped()).stdout(Stdio::null());
        command.stderr(File::create(self.path(LOG))?).process_group(0);
        if let Some(pipe) = self.cleaner.as_ref().and_then(|cleaner| cleaner.stdin.as_ref()) {
            command.stdout(pipe.as_fd().try_clone_to_owned()?);
        }
        Ok(command)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // `kill` and `wait` fail only if the process has ended already.
        let end = |child: &mut Child| _ = (child.kill(), child.wait());
        self.node.iter_mut().for_each(end);
        if let Err(why) = fs::remove_dir_all(&self.dir) {
            output::remark(&format!("warning: delete {}, which holds a copy of all data: {why}", self.dir.display()));
        }
        self.cleaner.iter_mut().for_each(end);
    }
}

/// Returns whether a node's status shows a migration, and fails if that has met an error.
fn is_migrating(status: &Value) -> Result<bool, Failure> {
    let migration = &status["migration"];
    match migration.get("error").and_then(Value::as_str) {
        None => Ok(!migration.is_null()),
        Some(why) => Err(Failure::Run(format!("the data of format {} cannot be migrated: {why}", migration["from"]))),
    }
}

fn configures_node(variable: &str) -> bool {
    ["COMMONS_", "OTEL_", "AWS_"].iter().any(|start| variable.starts_with(start))
        && !variable.starts_with("COMMONS_TEST_")
}

/// Removes this user's scratch directories whose commands have been killed.
fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_own = |found: fs::Metadata| found.is_dir() && found.uid() == rustix::process::geteuid().as_raw();
        if entry.file_name().to_string_lossy().starts_with(PREFIX)
            && entry.metadata().is_ok_and(is_own)
            && File::open(entry.path().join(IN_USE)).is_ok_and(|file| file.try_lock().is_ok())
        {
            // What cannot be removed now is tried again by the next command.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Waits before the scratch node is asked again.
pub async fn poll() {
    // tidy: sleep because a node does not announce that it has started, or that its messages are delivered
    tokio::time::sleep(POLL).await;
}

/// Runs `work` until it ends or a signal arrives. `work` is dropped in either case, so that its destructors clean up.
pub async fn until_signal<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let listen = |kind| signal(kind).map_err(|why| Failure::Run(format!("cannot listen for signals: {why}")));
    let (mut interrupt, mut terminate) = (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
    tokio::select! {
        biased;
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
        done = work => return done,
    }
    Err(Failure::Run("interrupted".into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_migration_is_awaited_until_it_ends_or_fails() {
        let status = |error: Value| json!({"migration": {"from": 7, "step": "schemas", "done": 3, "error": error}});
        assert!(matches!(is_migrating(&json!({"migration": null})), Ok(false)));
        assert!(matches!(is_migrating(&status(Value::Null)), Ok(true)));
        let Err(Failure::Run(why)) = is_migrating(&status("the disk is full".into())) else { panic!("no failure") };
        assert_eq!(why, "the data of format 7 cannot be migrated: the disk is full");
    }

    #[test]
    fn a_scratch_directory_is_private_and_only_abandoned_ones_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let [abandoned, unrelated] = [format!("{PREFIX}1"), "other".into()].map(|name| parent.path().join(name));
        for dir in [&abandoned, &unrelated] {
            fs::create_dir(dir).unwrap();
            fs::write(dir.join(IN_USE), "").unwrap();
        }
        let first = Scratch::create(Some(parent.path())).unwrap();
        let second = Scratch::create(Some(parent.path())).unwrap();
        assert_eq!(first.dir.metadata().unwrap().mode() & 0o777, 0o700);
        assert!(second.dir.exists() && !abandoned.exists());
        drop((first, second));
        let left: Vec<_> = fs::read_dir(parent.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
        assert_eq!(left, [unrelated]);
    }
}
