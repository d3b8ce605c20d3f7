//! `commons import` loads an export into an account.
//!
//! A dry run comes first, so nothing is written until the cluster has confirmed that it can read every row. The account
//! is suspended meanwhile, so that an interrupted import serves no partial data. The rows of an earlier format are
//! [migrated](super::migration) before anything else reads them, and then the [indexes] are rebuilt.
//!
//! An import works like a restore. Its timers stay paused, and if it replaces the account's own data, it keeps what has
//! [happened since](super::present) the export.

use super::carry_over::{self, Undone};
use super::folder::Manifest;
use super::notes::Notes;
use super::pass::Pass;
use super::present::{Ended, Present};
use super::source::Source;
use super::suspension::{put_into_service, suspend};
use super::{Lock, STEPS_WAIT, addresses, indexes, migration, pages};
use actors::system::account_data::{EraseRequest, Portable, StoredRequest};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_server::accounts::api as accounts;
use node_server::accounts::restores::api::{IMPORT, RecordRestoreRequest, RestoresRequest};
use std::path::PathBuf;
use wire::Rfc3339;

#[derive(clap::Args)]
pub struct Import {
    /// The directory that `commons export` wrote
    dir: PathBuf,
    /// The account to import into, which is suspended during the import [default: the exported account]
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// Erase all of the account's data first
    #[arg(long, requires = "account")]
    replace: bool,
    /// Where another account has an address, leave out the short link, and import the function or app without it
    #[arg(long)]
    skip_taken: bool,
    /// Do not suspend the users who were deleted or suspended since the export
    #[arg(long, requires = "replace")]
    revive_users: bool,
    /// Whether the export is older or newer than the data that it replaces [default: older, if this cluster made it]
    #[arg(long, value_name = "AGE", requires = "replace")]
    export_is: Option<Age>,
}

#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Age {
    Older,
    Newer,
}

/// What an import has written.
struct Written {
    /// The names that belong to other accounts, each after its service.
    taken: Vec<(String, String)>,
    has_paused_timers: bool,
    undone: Vec<Undone>,
    /// The lines for the operator.
    lines: Vec<String>,
}

pub async fn import(target: &ConnectArgs, asked: &Import, format: Format) -> Result<(), Failure> {
    let (manifest, client) = (&Manifest::read(&asked.dir)?, &super::connect(target).await?);
    manifest.check_format(super::active_format(client).await?)?;
    let account = asked.account.as_ref().unwrap_or(&manifest.account);
    super::refuse_own_account(client, account, "--account").await?;
    // The account must exist, or the imported rows would belong to whoever creates an account with that name later.
    match client.call(accounts::ReadRequest { account: account.clone() }).await {
        Ok(found) if !found.deleted => {}
        Err(error) if !error.is(&accounts::NOT_FOUND) => return Err(error.into()),
        _ => {
            return Err(Failure::Run(format!(
                "there is no account {account:?}; create it with `commons account create`"
            )));
        }
    }
    let lock = Lock::take(client, account, "").await?;
    let undone = lock.hold(write(&lock, asked, manifest)).await?;
    super::show(account, manifest, &undone, format)
}

/// Returns the erasures that the import has undone.
async fn write(lock: &Lock, asked: &Import, manifest: &Manifest) -> Result<Vec<Undone>, Failure> {
    let account = &lock.account;
    asked.refuse_data(lock).await?;
    asked.refuse_unknown_age(lock, manifest).await?;
    let check = Pass { lock, dir: &asked.dir, manifest, keeps: &|_, _| true, dry_run: true };
    asked.refuse_taken(&check.all().await?.taken)?;
    let record = begin(lock, manifest).await?;
    if let Err(failure) = asked.refuse_data(lock).await {
        // The account has been written to since it was checked.
        return finish(lock, record).await.and(Err(failure));
    }
    let written = async {
        if !record.erased {
            super::wait_for_jobs(&lock.client, account, "actor", STEPS_WAIT).await?;
            summarise(lock, &record).await?;
        }
        replace(asked, check).await
    };
    let Written { taken, has_paused_timers, undone, lines } = written.await.inspect_err(|_| {
        output::remark(&format!("the import is incomplete; run it again with {}", record.flags_to_repeat()));
    })?;
    // The summary is deleted next, so a repeated command must make a new one from the data that is now complete.
    let record = record.erased(false);
    lock.call(record.clone()).await?;
    carry_over::describe(&undone, account).iter().for_each(|line| output::remark(line));
    finish(lock, record.paused(has_paused_timers)).await?;
    for (service, name) in taken {
        output::remark(&match service.as_str() {
            "function" | "app" => {
                format!("{service} {name:?} is imported without its address, which another account has")
            }
            _ => format!("skipped, because it belongs to another account: {service} {name:?}"),
        });
    }
    lines.iter().for_each(|line| output::remark(line));
    if has_paused_timers {
        output::remark(&format!(
            "its timers and queued deliveries stay paused until you run: commons resume --account {account}"
        ));
    }
    Ok(undone)
}

/// Replaces the data of the suspended account.
async fn replace(asked: &Import, check: Pass<'_>) -> Result<Written, Failure> {
    let Pass { lock, dir, manifest, .. } = check;
    let export = Source::Export { dir, manifest };
    let present = asked.later_state(lock, manifest).await?;
    let ended = match &present {
        Some(present) => present.ended(export).await?,
        None => Ended::default(),
    };
    if asked.replace {
        super::wait_for_erasures(lock).await?;
        lock.call(EraseRequest { account: lock.account.clone() }).await?;
    }
    let keeps = |service: &str, row: &Portable| !ended.has_credential(service, row);
    let imported = Pass { dry_run: false, keeps: &keeps, ..check }.all().await?;
    asked.refuse_taken(&imported.taken)?;
    let migrated = migration::run(lock, manifest).await?;
    indexes::rebuild(lock, dir, manifest).await?;
    let mut undone = vec![];
    if let Some(present) = &present {
        present.mark_effects(lock, export).await?;
        let point = manifest.time.unwrap_or(Rfc3339(0));
        undone = carry_over::settle_account(lock, Some(&present.databases), point).await?;
    }
    let addresses = addresses::bind(lock, |service| manifest.has_rows(service), false, &[]).await?;
    let mut lines: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    if manifest.has_rows("app") {
        lines.extend(pages::redirect(lock, &manifest.account, manifest.page_tokens.as_ref()).await?);
    }
    lines.extend(ended.settle_users(lock, asked.revive_users).await?);
    lines.extend(migrated.findings);
    Ok(Written { taken: imported.taken, has_paused_timers: imported.timers + migrated.timers > 0, undone, lines })
}

/// Records that the import is unfinished, and suspends the account.
async fn begin(lock: &Lock, manifest: &Manifest) -> Result<RecordRestoreRequest, Failure> {
    let (client, account) = (&lock.client, &lock.account);
    let unfinished = client.call(RestoresRequest::default()).await?.unfinished;
    let earlier = unfinished.iter().find(|earlier| earlier.account == *account && earlier.part.is_empty());
    let was_suspended = client.call(accounts::ReadRequest { account: account.clone() }).await?.suspended;
    let earlier = earlier.filter(|_| was_suspended);
    let now = super::cluster_time(client).await?;
    let needs_work = migration::is_needed(manifest) || manifest.services.iter().any(|of| of.lacks_indexes);
    let record = RecordRestoreRequest::default()
        .account(account.clone())
        .command(IMPORT.into())
        .point(earlier.map_or(now, |earlier| earlier.point))
        .suspends(!was_suspended || earlier.is_some_and(|earlier| earlier.suspends))
        .erased(earlier.is_some_and(|earlier| earlier.erased))
        .unmigrated(needs_work || earlier.is_some_and(|earlier| earlier.unmigrated));
    lock.call(record.clone()).await?;
    suspend(lock).await?;
    super::wait_for_suspension().await;
    Ok(record)
}

/// Stores a summary of the account for a restore that undoes the import, and records that the data is now incomplete.
async fn summarise(lock: &Lock, record: &RecordRestoreRequest) -> Result<(), Failure> {
    let is_empty = lock.call(StoredRequest { account: lock.account.clone() }).await?.services.is_empty();
    let mut notes = Notes::load(lock).await?;
    notes.present = if is_empty { None } else { Some(Present::read(&lock.client, &lock.account).await?) };
    notes.save(lock).await?;
    lock.call(record.clone().erased(true)).await?;
    Ok(())
}

/// Deletes the record before the account serves, so that nobody is advised to replace data that has new writes.
async fn finish(lock: &Lock, record: RecordRestoreRequest) -> Result<(), Failure> {
    Notes::conclude(lock, &record).await?;
    lock.call(record.clone().finished(true)).await?;
    let resumed = put_into_service(lock, record.suspends).await;
    if !record.suspends || resumed.is_err() {
        output::remark(&format!("the account stays suspended until you run: commons account resume {}", lock.account));
    }
    resumed
}

impl Import {
    async fn refuse_data(&self, lock: &Lock) -> Result<(), Failure> {
        if self.replace {
            return Ok(());
        }
        let stored = lock.call(StoredRequest { account: lock.account.clone() }).await?;
        let Some(first) = stored.services.first() else { return Ok(()) };
        let advice = "choose another --account, or add --replace to erase its data";
        Err(Failure::Run(format!("account {:?} has rows in {} already: {advice}", lock.account, first.service)))
    }

    fn goes_back(&self, lock: &Lock, manifest: &Manifest) -> bool {
        lock.account == manifest.account && self.export_is != Some(Age::Newer)
    }

    /// An account that moves back has users whom the replaced data lacks. They look like users who were deleted since
    /// the export, so only the operator can tell the two cases apart.
    async fn refuse_unknown_age(&self, lock: &Lock, manifest: &Manifest) -> Result<(), Failure> {
        let (client, account) = (&lock.client, &lock.account);
        if self.export_is.is_some()
            || !self.goes_back(lock, manifest)
            || manifest.cluster == Some(super::cluster_id(client).await?)
        {
            return Ok(());
        }
        let unfinished = client.call(RestoresRequest::default()).await?.unfinished;
        let replaces_data = match unfinished.iter().any(|it| it.account == *account && it.erased) {
            true => Notes::load(lock).await?.present.is_some(),
            false => !lock.call(StoredRequest { account: account.clone() }).await?.services.is_empty(),
        };
        if !replaces_data {
            return Ok(());
        }
        Err(Failure::Run(format!(
            "the export may come from another cluster, and be newer than the data of account {account}: add \
             `--export-is newer` to move the account back, or `--export-is older` to go back in time"
        )))
    }

    /// Returns the summary of the replaced data, if that counts as a later state of the exported account.
    async fn later_state(&self, lock: &Lock, manifest: &Manifest) -> Result<Option<Present>, Failure> {
        if !self.goes_back(lock, manifest) {
            return Ok(None);
        }
        let notes = Notes::load(lock).await?;
        Ok(match manifest.time {
            Some(time) => notes.into_present(time),
            None => notes.present,
        })
    }

    fn refuse_taken(&self, taken: &[(String, String)]) -> Result<(), Failure> {
        let Some((service, name)) = taken.first().filter(|_| !self.skip_taken) else { return Ok(()) };
        let count = taken.len();
        Err(Failure::Run(format!(
            "{service} {name:?} belongs to another account ({count} in all); --skip-taken leaves out such short \
             links, and imports functions and apps without their addresses"
        )))
    }
}
