//! `commons import` loads an export into an account.
//!
//! A dry run comes first, so nothing is written until the cluster has confirmed that it can read every row. Timers are
//! written last, because they may fire as soon as they exist. The account is suspended meanwhile, so that an
//! interrupted import serves no partial data.
//!
//! Under edition 2027 an import works like a restore. Its timers stay paused, and if it replaces the account's own data,
//! it keeps what has [happened since](super::present) the export.

use super::folder::Manifest;
use super::notes::Notes;
use super::pass::{Imported, Pass};
use super::present::{Ended, Present};
use super::source::Source;
use super::suspension::{put_into_service, suspend};
use super::{Lock, STEPS_WAIT, addresses, pages};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::{self, Format};
use actors::system::account_data::{EraseRequest, Portable, StoredRequest};
use node_server::accounts::api as accounts;
use node_server::accounts::restores::api::{IMPORT, RecordRestoreRequest, RestoresRequest};
use std::path::PathBuf;
use wire::Edition;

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
    /// With 2027, timers stay paused, and replacing the account's own data revives no user or session [default: 2026]
    #[arg(long, value_name = "YEAR")]
    edition: Option<Edition>,
    /// Do not suspend the users who were deleted or suspended since the export
    #[arg(long, requires_all = ["edition", "replace"])]
    revive_users: bool,
    /// Whether the export is older or newer than the data that it replaces [default: older, if this cluster made it]
    #[arg(long, value_name = "AGE", requires_all = ["edition", "replace"])]
    export_is: Option<Age>,
}

#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Age {
    Older,
    Newer,
}

pub async fn import(target: &ConnectArgs, asked: &Import, format: Format) -> Result<(), Failure> {
    let (manifest, client) = (&Manifest::read(&asked.dir)?, &super::connect(target).await?);
    let active = super::active_format(client).await?;
    manifest.check_format(active)?;
    let edition = asked.edition.unwrap_or_default();
    edition.check_format(|format| active >= format).map_err(|error| Failure::Run(error.detail))?;
    let account = asked.account.as_ref().unwrap_or(&manifest.account);
    if asked.is_like_restore() {
        super::refuse_own_account(client, account, "--edition").await?;
    }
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
    lock.hold(write(&lock, asked, manifest)).await?;
    super::show(account, manifest, format)
}

async fn write(lock: &Lock, asked: &Import, manifest: &Manifest) -> Result<(), Failure> {
    let account = &lock.account;
    asked.refuse_data(lock).await?;
    asked.refuse_unknown_age(lock, manifest).await?;
    let paused = asked.is_like_restore();
    let check = Pass { lock, dir: &asked.dir, manifest, keeps: &|_, _| true, dry_run: true, paused };
    let Imported { taken, timers } = check.all().await?;
    asked.refuse_taken(&taken)?;
    if !asked.is_like_restore() {
        warn_of_exact_copy(lock, manifest, timers).await?;
    }
    let record = begin(lock, paused).await?;
    if let Err(failure) = asked.refuse_data(lock).await {
        // The account has been written to since it was checked.
        return finish(lock, record.map(|record| record.paused(false))).await.and(Err(failure));
    }
    let written = async {
        if let Some(record) = record.as_ref().filter(|record| !record.erased) {
            if asked.is_like_restore() {
                super::wait_for_jobs(&lock.client, account, "actor", STEPS_WAIT).await?;
            }
            summarise(lock, record).await?;
        }
        replace(asked, check).await
    };
    let (taken, lines) = written.await.inspect_err(|_| {
        let edition = asked.edition.map(|edition| format!(" --edition {edition}")).unwrap_or_default();
        output::remark(&format!("the import is incomplete; run it again with --account {account} --replace{edition}"));
    })?;
    let has_paused = paused && timers > 0;
    finish(lock, record.map(|record| record.paused(has_paused))).await?;
    for (service, name) in taken {
        output::remark(&match service.as_str() {
            "function" | "app" => {
                format!("{service} {name:?} is imported without its address, which another account has")
            }
            _ => format!("skipped, because it belongs to another account: {service} {name:?}"),
        });
    }
    lines.iter().for_each(|line| output::remark(line));
    if has_paused {
        output::remark(&format!(
            "its timers and queued deliveries stay paused until you run: commons resume --account {account}"
        ));
    }
    Ok(())
}

/// Replaces the account's data. Returns the names that belong to other accounts, and the lines for the operator.
async fn replace(asked: &Import, check: Pass<'_>) -> Result<(Vec<(String, String)>, Vec<String>), Failure> {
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
    let taken = Pass { dry_run: false, keeps: &keeps, ..check }.all().await?.taken;
    asked.refuse_taken(&taken)?;
    if let Some(present) = &present {
        present.mark_effects(lock, export).await?;
    }
    let addresses = addresses::bind(lock, |service| manifest.has_rows(service), false, &[]).await?;
    let mut lines: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    if manifest.has_rows("app") {
        lines.extend(pages::redirect(lock, &manifest.account, manifest.page_tokens.as_ref()).await?);
    }
    if asked.revive_users {
        ended.warn_of_users("import");
    } else {
        lines.extend(ended.suspend_users(lock).await?);
    }
    Ok((taken, lines))
}

async fn warn_of_exact_copy(lock: &Lock, manifest: &Manifest, timers: u64) -> Result<(), Failure> {
    if !manifest.suspended && (timers > 0 || manifest.has_rows("actor")) {
        output::remark(
            "warning: if the original account has run since the export, this copy repeats its schedules, queued mail \
             and unfinished work. To move an account, export it with --suspend. To keep a copy paused, import it with \
             --edition 2027",
        );
    }
    let stored = lock.call(StoredRequest { account: lock.account.clone() }).await?.services;
    let is_replaced = |name: &str| manifest.has_rows(name) && stored.iter().any(|usage| usage.service == name);
    if lock.account == manifest.account && ["user", "actor"].into_iter().any(is_replaced) {
        output::remark(
            "warning: users and sessions that have ended since the export will work again, and `once` steps can \
             repeat. To go back in time, `commons restore --account` is safer, and so is --edition 2027",
        );
    }
    Ok(())
}

/// Records that the import is unfinished, and suspends the account. There is no record if it cannot be suspended.
async fn begin(lock: &Lock, paused: bool) -> Result<Option<RecordRestoreRequest>, Failure> {
    let (client, account) = (&lock.client, &lock.account);
    if !lock.is_upgraded || super::export::is_own_account(client, account).await? {
        let why = if lock.is_upgraded { "this token belongs to it" } else { "not every node is upgraded" };
        output::remark(&format!(
            "warning: the import does not suspend account {account}, because {why}; \
             its calls can see partial data until the import has finished"
        ));
        return Ok(None);
    }
    let unfinished = client.call(RestoresRequest::default()).await?.unfinished;
    let earlier = unfinished.iter().find(|earlier| earlier.account == *account && earlier.part.is_empty());
    let was_suspended = client.call(accounts::ReadRequest { account: account.clone() }).await?.suspended;
    let earlier = earlier.filter(|_| was_suspended);
    let now = super::cluster_time(client).await?;
    let record = RecordRestoreRequest::default()
        .account(account.clone())
        .command(IMPORT.into())
        .paused(paused)
        .point(earlier.map_or(now, |earlier| earlier.point))
        .suspends(!was_suspended || earlier.is_some_and(|earlier| earlier.suspends))
        .erased(earlier.is_some_and(|earlier| earlier.erased));
    lock.call(record.clone()).await?;
    // The operator's own suspension does not stop all timers.
    suspend(lock).await?;
    super::wait_for_suspension().await;
    Ok(Some(record))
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
async fn finish(lock: &Lock, record: Option<RecordRestoreRequest>) -> Result<(), Failure> {
    let Some(record) = record else { return Ok(()) };
    Notes::conclude(lock, &record).await?;
    lock.call(record.clone().finished(true)).await?;
    let resumed = put_into_service(lock, record.suspends).await;
    if !record.suspends || resumed.is_err() {
        output::remark(&format!("the account stays suspended until you run: commons account resume {}", lock.account));
    }
    resumed
}

impl Import {
    fn is_like_restore(&self) -> bool {
        self.edition >= Some(Edition::E2027)
    }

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
        self.is_like_restore() && lock.account == manifest.account && self.export_is != Some(Age::Newer)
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
