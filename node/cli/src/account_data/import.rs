//! `commons import` loads an export into an account.
//!
//! A dry run comes first, so nothing is written until the cluster has confirmed that it can read every row. Timers are
//! written last, because they may fire as soon as they exist. The account is suspended meanwhile, so that an
//! interrupted import serves no partial data.

use super::folder::{self, Exported, Manifest, at};
use super::notes::Notes;
use super::present::Present;
use super::suspension::{put_into_service, suspend};
use super::{Lock, addresses, installations, pages};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::{self, Format};
use actors::system::account_data::{
    EraseRequest, ImportRequest, ImportTimersRequest, Portable, ROWS_MAX, StoredRequest,
};
use node_server::accounts::api as accounts;
use node_server::accounts::restores::api::{IMPORT, RecordRestoreRequest, RestoresRequest};
use sdk::runtime::TIMERS;
use std::path::{Path, PathBuf};

/// A request is sent once its rows have this many bytes. Even with the largest possible row added, it stays within the
/// body limit.
const CALL_BYTES: usize = 512 << 10;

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
}

pub async fn import(target: &ConnectArgs, asked: &Import, format: Format) -> Result<(), Failure> {
    let (manifest, client) = (&Manifest::read(&asked.dir)?, &super::connect(target).await?);
    manifest.check_format(super::active_format(client).await?)?;
    let account = asked.account.as_ref().unwrap_or(&manifest.account);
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
    let check = Pass { lock, dir: &asked.dir, manifest, keeps: &|_, _| true, dry_run: true, paused: false };
    let Imported { taken, timers } = check.all().await?;
    asked.refuse_taken(&taken)?;
    if !manifest.suspended && (timers > 0 || manifest.has_rows("actor")) {
        output::remark(
            "warning: if the original account has run since the export, this copy repeats its schedules, queued mail \
             and unfinished work. To move an account, export it with --suspend",
        );
    }
    asked.warn_of_older_state(lock, manifest).await?;
    let record = begin(lock).await?;
    if let Err(failure) = asked.refuse_data(lock).await {
        // The account has been written to since it was checked.
        return finish(lock, record).await.and(Err(failure));
    }
    let written = async {
        if let Some(record) = record.as_ref().filter(|record| !record.erased) {
            summarise(lock, record).await?;
        }
        if asked.replace {
            super::wait_for_erasures(lock).await?;
            lock.call(EraseRequest { account: account.clone() }).await?;
        }
        let taken = Pass { dry_run: false, ..check }.all().await?.taken;
        asked.refuse_taken(&taken)?;
        let addresses = addresses::bind(lock, |service| manifest.has_rows(service), false, &[]).await?;
        let mut lines: Vec<String> = addresses.iter().map(ToString::to_string).collect();
        if manifest.has_rows("app") {
            lines.extend(pages::redirect(lock, &manifest.account, manifest.page_tokens.as_ref()).await?);
        }
        Ok::<_, Failure>((taken, lines))
    };
    let (taken, lines) = written.await.inspect_err(|_| {
        output::remark(&format!("the import is incomplete; run it again with --account {account} --replace"));
    })?;
    finish(lock, record).await?;
    for (service, name) in taken {
        output::remark(&match service.as_str() {
            "function" | "app" => {
                format!("{service} {name:?} is imported without its address, which another account has")
            }
            _ => format!("skipped, because it belongs to another account: {service} {name:?}"),
        });
    }
    lines.iter().for_each(|line| output::remark(line));
    Ok(())
}

/// Records that the import is unfinished, and suspends the account. There is no record if it cannot be suspended.
async fn begin(lock: &Lock) -> Result<Option<RecordRestoreRequest>, Failure> {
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
    async fn refuse_data(&self, lock: &Lock) -> Result<(), Failure> {
        if self.replace {
            return Ok(());
        }
        let stored = lock.call(StoredRequest { account: lock.account.clone() }).await?;
        let Some(first) = stored.services.first() else { return Ok(()) };
        let advice = "choose another --account, or add --replace to erase its data";
        Err(Failure::Run(format!("account {:?} has rows in {} already: {advice}", lock.account, first.service)))
    }

    /// An import makes an exact copy, because its export may be newer than the data that it replaces.
    async fn warn_of_older_state(&self, lock: &Lock, manifest: &Manifest) -> Result<(), Failure> {
        let stored = lock.call(StoredRequest { account: lock.account.clone() }).await?.services;
        let is_replaced = |name: &str| manifest.has_rows(name) && stored.iter().any(|usage| usage.service == name);
        if lock.account == manifest.account && ["user", "actor"].into_iter().any(is_replaced) {
            output::remark(
                "warning: users and sessions that have ended since the export will work again, and `once` steps can \
                 repeat. To go back in time, `commons restore --account` is safer",
            );
        }
        Ok(())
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

/// One pass over the whole export.
pub struct Pass<'a> {
    pub lock: &'a Lock,
    pub dir: &'a Path,
    pub manifest: &'a Manifest,
    /// Returns whether to import a row of a service.
    pub keeps: &'a dyn Fn(&str, &Portable) -> bool,
    pub dry_run: bool,
    /// Whether the timers wait for `commons resume --account`.
    pub paused: bool,
}

/// The result of a pass.
pub struct Imported {
    /// The names that belong to other accounts, each after its service.
    pub taken: Vec<(String, String)>,
    pub timers: u64,
}

impl Pass<'_> {
    pub async fn all(&self) -> Result<Imported, Failure> {
        for of in &self.manifest.services {
            self.lock.call(ImportRequest { key: of.key.clone(), ..self.request(of) }).await?;
        }
        let (taken, _) = self.rows(|table| table != TIMERS, false).await?;
        let (_, timers) = self.rows(|table| table == TIMERS, self.paused && !self.dry_run).await?;
        Ok(Imported { taken, timers })
    }

    /// Imports the rows of the `wanted` tables. Returns the names that belong to other accounts, and the number of
    /// rows.
    async fn rows(&self, wanted: fn(&str) -> bool, paused: bool) -> Result<(Vec<(String, String)>, u64), Failure> {
        let (mut taken, mut count) = (vec![], 0);
        for of in &self.manifest.services {
            let dir = folder::of_service(self.dir, &of.installation, &of.service)?;
            let rows = folder::read(&dir, of, wanted).map_err(at(&dir))?.map(|row| row.map_err(at(&dir)));
            let rows = rows.filter(|row| !matches!(row, Ok(row) if !(self.keeps)(&of.service, row)));
            let names = send(self.lock, &self.request(of), rows.inspect(|_| count += 1), paused).await?;
            taken.extend(names.into_iter().map(|name| (of.service.clone(), name)));
        }
        Ok((taken, count))
    }

    fn request(&self, of: &Exported) -> ImportRequest {
        let (account, service) = (installations::account(&self.lock.account, &of.installation), of.service.clone());
        ImportRequest { account, service, dry_run: self.dry_run, ..Default::default() }
    }
}

/// Imports `rows` in as many copies of the request `template` as they need, and returns the names that belong to other
/// accounts. With `paused`, timers do not fire until they are resumed.
pub async fn send(
    lock: &Lock,
    template: &ImportRequest,
    rows: impl Iterator<Item = Result<Portable, Failure>>,
    paused: bool,
) -> Result<Vec<String>, Failure> {
    let mut taken = vec![];
    for rows in batches(rows) {
        let request = ImportRequest { rows: rows?, ..template.clone() };
        let imported = if paused {
            let ImportRequest { account, service, rows, .. } = request;
            lock.call(ImportTimersRequest::default().account(account).service(service).rows(rows)).await?
        } else {
            lock.call(request).await?
        };
        taken.extend(imported.taken);
    }
    Ok(taken)
}

/// Divides rows into batches that each fit into one request.
pub fn batches(
    mut rows: impl Iterator<Item = Result<Portable, Failure>>,
) -> impl Iterator<Item = Result<Vec<Portable>, Failure>> {
    let mut next = move || -> Result<Option<Vec<Portable>>, Failure> {
        let (mut batch, mut bytes) = (vec![], 0);
        while bytes < CALL_BYTES
            && batch.len() < ROWS_MAX
            && let Some(row) = rows.next().transpose()?
        {
            bytes += row.table.len() + row.entity.len() + row.key.0.len() + row.content.0.len();
            batch.push(row);
        }
        Ok((!batch.is_empty()).then_some(batch))
    };
    std::iter::from_fn(move || next().transpose())
}
