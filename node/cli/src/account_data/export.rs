//! `commons export`. Groups share no moment, and nothing is locked: a service is read until two readings in a row are the same,
//! with no message under way between them. Then that is how all its rows were at one moment.

use super::folder::{self, Exported, Manifest, Writer, at};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::{self, Format};
use actors::leaving::{ExportRequest, Portable, STAYS};
use actors::parked::ParkedRequest;
use client::Client;
use node_server::accounts::TRUSTED;
use node_server::accounts::api::{UpdateRequest, WhoamiRequest};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const LOOK_AGAIN: Duration = Duration::from_millis(200);
const SECOND_NS: i64 = 1_000_000_000;

#[derive(clap::Args)]
pub struct Export {
    /// A folder that is not there yet. It will hold the account's secrets and their keys: only you may read it
    dir: PathBuf,
    /// Whose data
    #[arg(long, value_name = "ACCOUNT")]
    account: String,
    /// Suspend the account first, so that it holds still; it stays so until `commons account resume`
    #[arg(long)]
    suspend: bool,
    /// How long to wait for a service's rows to hold still
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    wait: u32,
    /// Take this service though its rows do not hold still: they may then not fit together; may be given several times
    #[arg(long, value_name = "SERVICE")]
    allow_changes: Vec<String>,
}

pub async fn export(target: &ConnectArgs, asked: &Export, format: Format) -> Result<(), Failure> {
    let client = super::connect(target).await?;
    let services = crate::describe::of_node(target).await?.into_iter().map(|service| service.name);
    std::fs::DirBuilder::new().mode(0o700).create(&asked.dir).map_err(at(&asked.dir))?;
    let written = all(&client, asked, services.filter(|name| name != STAYS).collect()).await;
    if written.is_err() {
        // Made just above. Should some of it stay, it has no manifest.
        let _ = std::fs::remove_dir_all(&asked.dir);
    }
    super::show(&asked.account, &written?, format)
}

async fn all(client: &Client, asked: &Export, services: Vec<String>) -> Result<Manifest, Failure> {
    let account = &asked.account;
    if asked.suspend {
        suspend(client, account).await?;
    }
    let mut manifest = Manifest { version: folder::VERSION, account: account.clone(), services: vec![] };
    for name in services {
        manifest.services.extend(service(client, asked, name).await?);
    }
    // One of them may be money on its way back, which no row shows.
    let parked = client.call(ParkedRequest { account: account.clone(), limit: 1, ..Default::default() }).await?;
    if !parked.messages.is_empty() {
        let advice = format!("retry or drop what `commons parked --account {account}` lists");
        return Err(Failure::Run(format!("parked messages cannot be taken along: {advice}")));
    }
    if manifest.services.is_empty() {
        return Err(Failure::Run(format!("account {account:?} holds nothing here: is that its name?")));
    }
    manifest.write(&asked.dir).map_err(at(&asked.dir))?;
    Ok(manifest)
}

/// Not taken back afterwards: what an account wrote behind its export would be missing where it goes.
async fn suspend(client: &Client, account: &str) -> Result<(), Failure> {
    let me = client.call(WhoamiRequest {}).await?;
    if me.account == account && me.token != "root" {
        return Err(Failure::Usage(format!("--suspend: this token is one of {account}, and would lock itself out")));
    }
    client.call(UpdateRequest { account: account.into(), suspended: Some(true), ..Default::default() }).await?;
    output::remark(&format!("{account} is suspended, until `commons account resume {account}`"));
    // tidy: sleep because only time says that no door trusts a copy from before; as long again for what they had let in
    tokio::time::sleep(2 * TRUSTED).await;
    Ok(())
}

/// `None`: it holds nothing of the account.
async fn service(client: &Client, asked: &Export, service: String) -> Result<Option<Exported>, Failure> {
    let dir = folder::of_service(&asked.dir, &service)?;
    let request = ExportRequest { account: asked.account.clone(), service: service.clone(), cursor: String::new() };
    let give_up = Instant::now() + Duration::from_secs(asked.wait.into());
    let mut before = read(client, request.clone(), None).await?;
    if before.rows == 0 && !before.under_way {
        return Ok(None);
    }
    loop {
        let mut writer = Writer::create(&dir).map_err(at(&dir))?;
        let reading = read(client, request.clone(), Some((&mut writer, &dir))).await?;
        let (consistent, is_late) = (reading.confirms(&before), Instant::now() >= give_up);
        if consistent || (is_late && asked.allow_changes.contains(&service)) {
            let Reading { rows, key, .. } = reading;
            let (sha256, key_sha256) = (writer.finish().map_err(at(&dir))?, folder::sha256(&key.0));
            return Ok(Some(Exported { service, rows, sha256, consistent, key, key_sha256 }));
        }
        if is_late {
            let first = if asked.suspend { "pause its schedules" } else { "say --suspend" };
            let advice = format!("{first}, --wait longer, or say --allow-changes {service}");
            return Err(Failure::Run(format!("the account's rows in {service} keep changing: {advice}")));
        }
        std::fs::remove_dir_all(&dir).map_err(at(&dir))?;
        before = reading;
        // tidy: sleep because nobody tells when an account has come to rest
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

async fn read(
    client: &Client,
    mut request: ExportRequest,
    mut to: Option<(&mut Writer, &Path)>,
) -> Result<Reading, Failure> {
    let mut reading = Reading::default();
    loop {
        let page = client.call(request.clone()).await?;
        reading.under_way |= page.under_way;
        (reading.key, reading.ended_ns) = (page.key, reading.ended_ns.max(page.now.0));
        for row in page.rows {
            reading.add(&row);
            if let Some((writer, dir)) = &mut to {
                writer.push(row).map_err(at(dir))?;
            }
        }
        if page.cursor.is_empty() {
            return Ok(reading);
        }
        request.cursor = page.cursor;
    }
}

/// What is kept of one pass over a service's rows.
#[derive(Default)]
struct Reading {
    rows: u64,
    /// Of the rows' hashes, by the second in which they expire: to expire is no change.
    sums: BTreeMap<i64, u64>,
    ended_ns: i64,
    /// Messages were, when it began.
    under_way: bool,
    key: wire::Bytes,
}

impl Reading {
    fn add(&mut self, row: &Portable) {
        let mut hash = DefaultHasher::new();
        // A shared row stands alone, and strangers change it: a link counts its visits.
        (&row.table, &row.entity, &row.key, row.due_ns, (!row.shared).then_some(&row.content)).hash(&mut hash);
        let expires = row.due_ns != 0 && row.table != sdk::runtime::TIMERS;
        let sum = self.sums.entry(if expires { row.due_ns / SECOND_NS } else { i64::MAX }).or_default();
        *sum = sum.wrapping_add(hash.finish());
        self.rows += 1;
    }

    fn confirms(&self, before: &Reading) -> bool {
        let live = self.ended_ns / SECOND_NS + 1..;
        !self.under_way && self.sums.range(live.clone()).eq(before.sums.range(live))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ended at second 10, of rows by table, due second and content.
    fn reading(rows: &[(&str, i64, u8)]) -> Reading {
        let mut reading = Reading { ended_ns: 10 * SECOND_NS, ..Default::default() };
        for (table, due, content) in rows {
            let (table, content) = (table.to_string(), wire::Bytes(vec![*content]));
            reading.add(&Portable { table, due_ns: due * SECOND_NS, content, ..Default::default() });
        }
        reading
    }

    #[test]
    fn only_expiry_may_come_between_two_readings() {
        let last = || reading(&[("a", 0, 1)]);
        assert!(last().confirms(&reading(&[("a", 0, 1), ("b", 9, 1)])));
        assert!(!last().confirms(&reading(&[("a", 0, 2)])), "changed");
        assert!(!last().confirms(&reading(&[("a", 0, 1), ("b", 11, 1)])), "deleted before its time");
        assert!(!last().confirms(&reading(&[("a", 0, 1), ("~timers", 9, 1)])), "a timer fired");
        assert!(!Reading { under_way: true, ..last() }.confirms(&last()));
    }
}
