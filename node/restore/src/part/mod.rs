//! `commons restore --account`, which restores an account, or a part of one, into the running cluster.
//!
//! The backup is restored to a [scratch node](super::scratch), except for the [pieces] of files that are not needed, and
//! the requested data is copied from there. Every check that does not need that node runs first. The cluster records the
//! restore before its first write and after its last one, so an interrupted restore can be detected and finished even if
//! this process was killed.

mod account;
mod database;
mod files;
mod orphans;
mod pieces;
mod record_files;
mod replies;
mod table;

use super::origin::Origin;
use super::scratch::{Scratch, until_signal};
use super::time::point;
use crate::account_data::addresses::Address;
use crate::account_data::calls::{find_account, found, step, text};
use crate::account_data::carry_over::{self, Undone};
use crate::account_data::{self, Lock, installations, sha256};
use crate::upgrade_report;
use actors::env::{Env, SystemEnv};
use actors::system::account_data::EraseRequest;
use actors::system::migration::UpgradeFinding;
use clap::builder::NonEmptyStringValueParser;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_server::accounts::api::Account;
use node_server::accounts::restores::api::{RecordRestoreRequest, RestoresRequest};
use node_server::recovery::restore::Changes;
use node_server::recovery::survey;
use pieces::Owned;
use sdk::runtime::keys::{self, Parsed};
use sdk::runtime::{TIMERS, value};
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use wire::{Formats, Rfc3339};

#[derive(clap::Args)]
#[group(skip)]
#[command(next_help_heading = "Restoring into the running cluster")]
pub struct Part {
    /// Restore only this account, into the running cluster
    #[arg(long, value_name = "ACCOUNT", conflicts_with = "data", value_parser = NonEmptyStringValueParser::new())]
    pub account: Option<String>,
    /// Restore only this table of the account, with its indexes, rules and limits
    #[arg(long, value_name = "TABLE", requires = "account", conflicts_with = "data", group = "part", value_parser = NonEmptyStringValueParser::new())]
    table: Option<String>,
    /// Restore only this database of the account, with its schema, its tables and the files of their records
    #[arg(long, value_name = "DATABASE", requires = "account", conflicts_with = "data", group = "part", value_parser = NonEmptyStringValueParser::new())]
    database: Option<String>,
    /// Restore only the account's files in `space` whose names start with this prefix
    #[arg(long, value_name = "PREFIX", requires = "account", conflicts_with = "data", group = "part")]
    files: Option<String>,
    /// Restore the table, database or files of this installed package, instead of the account's own
    #[arg(long, value_name = "NAME", requires = "part", conflicts_with = "data", value_parser = NonEmptyStringValueParser::new())]
    installation: Option<String>,
    /// Give the result this name
    #[arg(long = "as", value_name = "NAME", requires = "account", conflicts_with = "data", value_parser = NonEmptyStringValueParser::new())]
    rename: Option<String>,
    /// Overwrite what exists under that name
    #[arg(long, requires = "account", conflicts_with = "data")]
    replace: bool,
    /// Do not suspend the users who were deleted or suspended since the point
    #[arg(long, requires = "account", conflicts_with_all = ["data", "part"])]
    revive_users: bool,
    /// Where to put the temporary restored copy; it needs room for the cluster without the files that are not restored [default: $TMPDIR or /tmp]
    #[arg(long, value_name = "DIR", requires = "account", conflicts_with = "data")]
    scratch: Option<PathBuf>,
}

impl Part {
    /// Returns the name under which the cluster locks and records `part`.
    fn recorded(&self, part: &str) -> String {
        self.installation.as_ref().map_or_else(|| part.into(), |name| format!("{part} of installation {name}"))
    }
}

/// The result of a restore.
#[derive(Default, Serialize)]
struct Report {
    /// The account that was written.
    account: String,
    /// The name that the account, table, database or prefix has now.
    name: String,
    point: String,
    /// The number of stored rows that were copied, or of files.
    copied: u64,
    /// The number of files that were copied with the records of a database.
    #[serde(skip_serializing_if = "Option::is_none")]
    record_files: Option<u64>,
    /// The number of timers that are paused.
    paused: u64,
    /// The number of files or shared items that were left out because their names are in use.
    skipped: u64,
    /// The number of rows or files that have expired since the restore point, by service.
    expired: BTreeMap<String, u64>,
    /// The account's public addresses, except for the short links that are unchanged.
    addresses: Vec<Address>,
    /// The ids of the restored users who were deleted or suspended since the point.
    revived_users: Vec<String>,
    /// The records that were erased since the point.
    undone_erasures: Vec<Undone>,
    /// For each table of users in a restored database, the ids that no user has.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    records_without_users: BTreeMap<String, Vec<String>>,
    /// The same for the ids whose users have signed up since the point.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    records_of_earlier_users: BTreeMap<String, Vec<String>>,
    /// What the migration of a backup of an earlier release has closed, stopped or changed in the account.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    findings: Vec<UpgradeFinding>,
    /// Human-readable lines that say what was done and what is left to do.
    #[serde(skip)]
    lines: Vec<String>,
}

impl Report {
    fn with_undone(mut self, undone_erasures: Vec<Undone>) -> Report {
        self.lines.extend(carry_over::describe(&undone_erasures, &self.account));
        Report { undone_erasures, ..self }
    }
}

/// The state that all kinds of restore share.
struct Restorer<'a> {
    origin: &'a Origin,
    asked: &'a Part,
    /// The account in the backup.
    account: &'a str,
    /// The client for reading the running cluster. Writes are made through `lock`.
    live: Client,
    /// Its account is the one that is written, which may be that of an installation.
    lock: &'a Lock,
    /// The digest of what the command restores, and from where.
    command: String,
    /// The record of an interrupted restore of the same target.
    earlier: Option<RecordRestoreRequest>,
}

/// The running scratch node.
struct Backup {
    client: Client,
    point: Rfc3339,
    /// The id of the cluster that made the backup.
    cluster: String,
    account: Account,
    /// The account name under which the rows to restore are stored, which may be that of an installation.
    source: String,
    expired: BTreeMap<String, u64>,
    /// See [`Report::findings`].
    findings: Vec<UpgradeFinding>,
    scratch: Scratch,
}

/// A filter that is given a row's service and key, and returns whether to report that the row has expired.
type Expiring<'a> = &'a dyn Fn(&str, &Parsed) -> bool;

pub async fn restore(
    target: &ConnectArgs,
    origin: &Origin,
    asked: &Part,
    account: &str,
    format: Format,
) -> Result<(), Failure> {
    let live = account_data::connect(target).await?;
    check_format(&live).await?;
    let origin = &origin.relative_to(account_data::cluster_time(&live).await?)?;
    let name = |original: &str| asked.rename.clone().unwrap_or_else(|| original.into());
    let (target, part) = match (&asked.table, &asked.database, &asked.files) {
        (Some(table), _, _) => (account.to_string(), table::part(table, &name(table))?),
        (_, Some(database), _) => (account.into(), format!("database {}", table::normalized(&name(database))?)),
        (_, _, Some(_)) => (account.into(), "files".into()),
        _ => (name(account), String::new()),
    };
    let (part, id) = (asked.recorded(&part), target_installation(&live, account, asked).await?);
    let lock = &Lock::take(&live, &target, &part).await?.inside(&id);
    let report = lock.hold(until_signal(async {
        // This fails unless the token is an operator's.
        let unfinished = live.call(RestoresRequest::default()).await?.unfinished;
        let earlier = unfinished.into_iter().find(|restore| restore.account == target && restore.part == part);
        let command = command_digest(origin, asked, earlier.as_ref());
        let restorer = Restorer { origin, asked, account, live, lock, command, earlier };
        let restored = match (&asked.table, &asked.database, &asked.files) {
            (Some(name), _, _) => table::restore(&restorer, name).await,
            (_, Some(name), _) => database::restore(&restorer, name).await,
            (_, _, Some(prefix)) => files::restore(&restorer, prefix).await,
            _ => account::restore(&restorer).await,
        };
        if !id.is_empty() && !installations::list(&restorer.live, account).await?.contains_key(&id) {
            lock.call(EraseRequest { account: lock.account.clone() }).await?;
            return Err(Failure::Run(format!("{} was erased during the restore", restorer.owner())));
        }
        restored
    }));
    output::show(format, &report.await?, |report| report.lines.join("\n"))
}

/// Fails if the cluster might misread the rows of the scratch node, which are in this program's newest format.
async fn check_format(live: &Client) -> Result<(), Failure> {
    let (active, newest) = (account_data::active_format(live).await?, Formats::KNOWN.newest);
    if active >= newest {
        return Ok(());
    }
    Err(Failure::Run(format!(
        "this program restores data in format {}, but the cluster uses format {}: upgrade every node first",
        newest.0, active.0
    )))
}

/// Returns the id of the installation that receives the part, or the empty id if the account itself does.
async fn target_installation(live: &Client, account: &str, asked: &Part) -> Result<String, Failure> {
    let Some(name) = &asked.installation else { return Ok(String::new()) };
    let why = format!("account {account} has no installation {name:?}; push it first, or restore the whole account");
    installations::find(live, account, name).await?.ok_or(Failure::Run(why))
}

/// Returns the digest by which a command recognises its own interrupted restore. A command that names the exact point
/// of that restore, as `commons doctor` advises, counts as the same one.
fn command_digest(origin: &Origin, asked: &Part, earlier: Option<&RecordRestoreRequest>) -> String {
    let source = sha256(json!([asked.account, asked.table, asked.database]).to_string().as_bytes());
    match earlier {
        Some(earlier) if earlier.command.starts_with(&source) && origin.is_at(earlier.point) => {
            digest_of(earlier).into()
        }
        _ => format!("{source} {}", sha256(origin.as_typed().as_bytes())),
    }
}

/// Returns the digest of a recorded command. The restore of a table appends `#` and the id of its complete copy to it.
fn digest_of(record: &RecordRestoreRequest) -> &str {
    record.command.split('#').next().unwrap_or_default()
}

impl Restorer<'_> {
    /// Returns the name that the result gets.
    fn name<'a>(&'a self, original: &'a str) -> &'a str {
        self.asked.rename.as_deref().unwrap_or(original)
    }

    /// Returns the words for the account or the installation whose part is restored.
    fn owner(&self) -> String {
        let installation = self.asked.installation.as_ref().map(|name| format!("installation {name} of "));
        format!("{}account {}", installation.unwrap_or_default(), self.account)
    }

    /// Fails unless the account exists in the running cluster, as it must to receive a table, a database or files.
    async fn need_account(&self) -> Result<(), Failure> {
        let account = self.account;
        let why = format!("the cluster has no account {account:?}; restore the whole account (--as renames it)");
        find_account(&self.live, account).await?.map(drop).ok_or(Failure::Run(why))
    }

    /// Returns the record of the interrupted restore that this command repeats.
    fn repeated(&self) -> Option<&RecordRestoreRequest> {
        self.earlier.as_ref().filter(|earlier| digest_of(earlier) == self.command)
    }

    /// Finishes an interrupted restore whose data is complete and in service.
    async fn finish_earlier(&self, earlier: &RecordRestoreRequest, name: &str) -> Result<Report, Failure> {
        self.lock.call(earlier.clone().finished(true)).await?;
        let point = point(earlier.point.0);
        let lines = vec![format!("finished the interrupted restore of {name} to its state at {point}")];
        Ok(Report { account: earlier.account.clone(), name: name.into(), point, lines, ..Report::default() })
    }

    fn owned_pieces(&self) -> Result<Owned, Failure> {
        let (account, Part { table, database, files, installation, .. }) = (self.account.into(), self.asked);
        let folders = database.as_deref().map(table::normalized).transpose()?.map(|name| format!("/{name}/"));
        Ok(match files.clone().or(folders) {
            Some(prefix) => Owned::Files { account, in_installation: installation.is_some(), prefix },
            None if table.is_some() => Owned::Nothing,
            None => Owned::Account(account),
        })
    }

    /// Restores the backup to a scratch node. With `continues`, it takes the point of that interrupted restore, because
    /// a later point would hold what the restore has left.
    async fn open(
        &self,
        continues: Option<&RecordRestoreRequest>,
        expiring: Option<Expiring<'_>>,
    ) -> Result<Backup, Failure> {
        let mut scratch = Scratch::create(self.asked.scratch.as_deref())?;
        let fixed = continues.map(|earlier| self.origin.fixed_to(earlier.point));
        let changes = Changes { keeps: Some(self.owned_pieces()?.filter()), ..Changes::default() };
        let restored = fixed.as_ref().unwrap_or(self.origin).restore_with(&scratch.data(), changes).await?;
        let (point_ns, cluster) = (restored.point_ns, restored.manifest.cluster);
        let (mut counts, lapsed) = (BTreeMap::<(String, String), u64>::new(), point_ns + 1..=SystemEnv.wall_ns());
        if let Some(is_wanted) = expiring {
            // Count the expired rows before the scratch node starts, because it deletes them as soon as it runs.
            let data = scratch.data();
            let count = |key: &[u8], stored| {
                if value::Value::decode("", stored).is_ok_and(|value| lapsed.contains(&value.due_ns))
                    && let (Some(service), Some(row)) = (keys::service_of(key), keys::parse(key))
                    && wire::installation::host(&row.account) == self.account
                    && row.table != TIMERS
                    && is_wanted(&service, &row)
                {
                    *counts.entry((row.account, service)).or_default() += 1;
                }
                Ok(())
            };
            survey::rows(&data, count).await.map_err(Failure::Run)?;
        }
        let client = scratch.start().await?;
        let missing = || Failure::Run(format!("there was no account {:?} at {}", self.account, point(point_ns)));
        let account = find_account(&client, self.account).await?.ok_or_else(missing)?;
        // The id differs from today's if the package has been erased and installed again.
        let missing = || Failure::Run(format!("there was no {} at {}", self.owner(), point(point_ns)));
        let id = match &self.asked.installation {
            Some(name) => installations::find(&client, self.account, name).await?.ok_or_else(missing)?,
            None => String::new(),
        };
        let (source, mut expired) = (installations::account(self.account, &id), BTreeMap::<String, u64>::new());
        for ((owner, service), rows) in counts {
            if owner == source || self.asked.files.is_none() {
                *expired.entry(service).or_default() += rows;
            }
        }
        let is_migrated = restored.format < Formats::KNOWN.newest;
        let mut findings = if is_migrated { upgrade_report::read(&client).await? } else { vec![] };
        findings.retain(|finding| wire::installation::host(&finding.account) == self.account);
        let backup = Backup { client, point: Rfc3339(point_ns), cluster, account, source, expired, findings, scratch };
        backup.check_complete().await?;
        Ok(backup)
    }

    /// Records in the cluster that the restore has begun to write. If it does not finish, `state` is printed with
    /// the advice to run the command again.
    async fn begin(&self, record: RecordRestoreRequest, state: String) -> Result<Writing<'_>, Failure> {
        let record = record.clone().part(self.asked.recorded(&record.part)).command(self.command.clone());
        self.lock.call(record.clone()).await?;
        let mut writing = Writing { lock: self.lock, record, warning: None };
        writing.set_state(&state);
        Ok(writing)
    }
}

impl Backup {
    /// Fails if the account was itself being restored at the restore point, because its data may have been erased then.
    /// If the operator had already put the account back into service, the data is real, and this only warns.
    async fn check_complete(&self) -> Result<(), Failure> {
        let (name, unfinished) =
            (&self.account.account, self.client.call(RestoresRequest::default()).await?.unfinished);
        let Some(restore) = unfinished.iter().find(|restore| restore.account == *name && restore.part.is_empty())
        else {
            return Ok(());
        };
        let (at, earlier) = (point(self.point.0), point(restore.point.0));
        let why = format!(
            "account {name} may be incomplete at {at}, because a restore or an import of it had not finished; \
             to get the point of that restore, or the data before that import, use --at {earlier}"
        );
        if self.account.suspended {
            return Err(Failure::Run(why));
        }
        output::remark(&format!("warning: {why}"));
        Ok(())
    }

    fn record(&self, account: &str, part: String) -> RecordRestoreRequest {
        RecordRestoreRequest::default().account(account.into()).part(part).point(self.point)
    }

    /// Creates the initial report. `what` is a human-readable name for what was restored.
    fn report(&self, account: &str, name: &str, what: &str) -> Report {
        let (point, expired, findings) = (point(self.point.0), self.expired.clone(), self.findings.clone());
        let mut lines = vec![format!("restored {what} to its state at {point}")];
        if !findings.is_empty() {
            let heading = "The backup is of an earlier release, so its data was migrated. These lines cover the whole \
                           account as it was then, and apply to what you have restored of it:";
            lines.extend([heading.into(), upgrade_report::describe(&findings)]);
        }
        Report { account: account.into(), name: name.into(), point, expired, findings, lines, ..Report::default() }
    }
}

/// A restore that has begun to write. Dropping it before it has finished tells the operator what state the data is in.
struct Writing<'a> {
    lock: &'a Lock,
    record: RecordRestoreRequest,
    warning: Option<String>,
}

impl Writing<'_> {
    /// Sets what the operator is told if the command ends before the restore has finished.
    fn set_state(&mut self, state: &str) {
        self.warning = Some(format!("{state}; run this command again with {}", self.record.flags_to_repeat()));
    }

    /// Records how far the restore has come.
    async fn advance(
        &mut self,
        change: impl FnOnce(RecordRestoreRequest) -> RecordRestoreRequest,
    ) -> Result<(), Failure> {
        self.record = change(self.record.clone());
        self.lock.call(self.record.clone()).await?;
        Ok(())
    }

    async fn finish(mut self, paused: bool) -> Result<(), Failure> {
        self.warning = Some("all data is restored, but `commons doctor` may report the restore as unfinished".into());
        self.lock.call(self.record.clone().finished(true).paused(paused)).await?;
        self.warning = None;
        Ok(())
    }
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        self.warning.iter().for_each(|warning| output::remark(&format!("warning: {warning}")));
    }
}
