//! `commons import` loads an export into an account.
//!
//! A dry run comes first, so nothing is written until the cluster has confirmed that it can read every row. Timers are
//! written last, because they may fire as soon as they exist.

use super::folder::{self, Manifest, at};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::{self, Format};
use actors::system::account_data::{
    EraseRequest, ImportRequest, ImportTimersRequest, Portable, ROWS_MAX, StoredRequest,
};
use client::Client;
use node_server::accounts::api as accounts;
use sdk::runtime::TIMERS;
use std::path::{Path, PathBuf};

/// A request is sent once its rows have this many bytes. Even with the largest possible row added, it stays within the
/// body limit.
const CALL_BYTES: usize = 512 << 10;

#[derive(clap::Args)]
pub struct Import {
    /// The directory that `commons export` wrote
    dir: PathBuf,
    /// The account to import into, which must make no calls during the import [default: the exported account]
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// Erase all of the account's data first
    #[arg(long, requires = "account")]
    replace: bool,
    /// Skip items whose name another account already uses, such as short links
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
    if !asked.replace {
        let stored = client.call(StoredRequest { account: account.clone() }).await?;
        if let Some(by) = stored.services.first() {
            let advice = "choose another --account, or add --replace to erase its data";
            return Err(Failure::Run(format!("account {account:?} has rows in {} already: {advice}", by.service)));
        }
    }
    let check = Pass { client, dir: &asked.dir, manifest, account, dry_run: true, paused: false };
    asked.refuse_taken(&check.all().await?.taken)?;
    if asked.replace {
        client.call(EraseRequest { account: account.clone() }).await?;
    }
    let written = Pass { dry_run: false, ..check }.all().await.map(|imported| imported.taken);
    let taken = written.and_then(|taken| asked.refuse_taken(&taken).map(|()| taken)).inspect_err(|_| {
        output::remark(&format!("the import is incomplete; run it again with --account {account} --replace"));
    })?;
    taken.iter().for_each(|name| output::remark(&format!("skipped, because it belongs to another account: {name}")));
    super::show(account, manifest, format)
}

impl Import {
    fn refuse_taken(&self, taken: &[String]) -> Result<(), Failure> {
        let Some(first) = taken.first().filter(|_| !self.skip_taken) else { return Ok(()) };
        let count = taken.len();
        Err(Failure::Run(format!("{first} belongs to another account ({count} in all); --skip-taken skips these")))
    }
}

/// One pass over the whole export.
pub struct Pass<'a> {
    pub client: &'a Client,
    pub dir: &'a Path,
    pub manifest: &'a Manifest,
    pub account: &'a str,
    pub dry_run: bool,
    /// Whether the timers wait for `commons resume --account`.
    pub paused: bool,
}

/// The result of a pass.
pub struct Imported {
    /// The names that belong to other accounts.
    pub taken: Vec<String>,
    pub timers: u64,
}

impl Pass<'_> {
    pub async fn all(&self) -> Result<Imported, Failure> {
        for of in &self.manifest.services {
            self.client.call(ImportRequest { key: of.key.clone(), ..self.request(&of.service) }).await?;
        }
        let (taken, _) = self.rows(|table| table != TIMERS, false).await?;
        let (_, timers) = self.rows(|table| table == TIMERS, self.paused && !self.dry_run).await?;
        Ok(Imported { taken, timers })
    }

    /// Imports the rows of the `wanted` tables. Returns the names that belong to other accounts, and the number of
    /// rows.
    async fn rows(&self, wanted: fn(&str) -> bool, paused: bool) -> Result<(Vec<String>, u64), Failure> {
        let (mut taken, mut count) = (vec![], 0);
        for of in &self.manifest.services {
            let dir = folder::of_service(self.dir, &of.service)?;
            let rows = folder::read(&dir, of, wanted).map_err(at(&dir))?.map(|row| row.map_err(at(&dir)));
            let names = send(self.client, &self.request(&of.service), rows.inspect(|_| count += 1), paused).await?;
            taken.extend(names.iter().map(|name| format!("{} {name:?}", of.service)));
        }
        Ok((taken, count))
    }

    fn request(&self, service: &str) -> ImportRequest {
        let (account, service) = (self.account.into(), service.into());
        ImportRequest { account, service, dry_run: self.dry_run, ..Default::default() }
    }
}

/// Imports `rows` in as many copies of the request `template` as they need, and returns the names that belong to other
/// accounts. With `paused`, timers do not fire until they are resumed.
pub async fn send(
    client: &Client,
    template: &ImportRequest,
    rows: impl Iterator<Item = Result<Portable, Failure>>,
    paused: bool,
) -> Result<Vec<String>, Failure> {
    let (mut rows, mut taken) = (rows.peekable(), vec![]);
    while rows.peek().is_some() {
        let (mut request, mut bytes) = (template.clone(), 0);
        while let Some(row) = rows.next_if(|_| bytes < CALL_BYTES && request.rows.len() < ROWS_MAX) {
            let row = row?;
            bytes += row.table.len() + row.entity.len() + row.key.0.len() + row.content.0.len();
            request.rows.push(row);
        }
        let imported = if paused {
            let ImportRequest { account, service, rows, .. } = request;
            client.call(ImportTimersRequest::default().account(account).service(service).rows(rows)).await?
        } else {
            client.call(request).await?
        };
        taken.extend(imported.taken);
    }
    Ok(taken)
}
