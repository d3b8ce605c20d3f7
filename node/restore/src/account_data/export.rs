//! `commons export` writes an account's data to a directory.
//!
//! Raft groups have no common snapshot, and the export takes no locks. Instead, it reads each service until two passes
//! in a row return the same rows, with no message in flight between them. Those rows are then the service's state at
//! one point in time. The replies that are stored under request ids are read between the two passes, so they match it.

use super::folder::{self, Exported, Manifest, Writer, at};
use super::page_tokens::PageTokens;
use super::suspension::request_to_suspend;
use super::{indexes, installations};
use actors::system::account_data::{ACCOUNT_SERVICE, ExportRepliesRequest, ExportRequest, Portable, StoredRequest};
use actors::system::parked::ParkedRequest;
use actors::system::tables::JobsRequest;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_server::accounts::TRUSTED;
use node_server::accounts::api::WhoamiRequest;
use node_server::accounts::restores::api::RestoresRequest;
use sdk::runtime::account_key::AccountKey;
use service_package::IN_PACKAGES;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use wire::endpoint::{decode, encode};

const LOOK_AGAIN: Duration = Duration::from_millis(200);
const SECOND_NS: i64 = 1_000_000_000;

#[derive(clap::Args)]
pub struct Export {
    /// The directory to create. It will hold the account's secrets and their keys, so only you can read it
    dir: PathBuf,
    /// The account to export
    #[arg(long, value_name = "ACCOUNT")]
    account: String,
    /// Suspend the account first, so that its data stops changing; undo that with `commons account resume`
    #[arg(long)]
    suspend: bool,
    /// How long to wait for a service's rows to stop changing
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    wait: u32,
    /// Export this service even if its rows keep changing and may be inconsistent; may be repeated
    #[arg(long, value_name = "SERVICE")]
    allow_changes: Vec<String>,
    /// Whether to export the rows of indexes too.
    #[arg(skip)]
    copies_indexes: bool,
}

pub async fn export(target: &ConnectArgs, asked: &Export, format: Format) -> Result<(), Failure> {
    let client = super::connect(target).await?;
    let services = node_command::connect::services_of_node(target).await?.into_iter().map(|service| service.name);
    std::fs::DirBuilder::new().mode(0o700).create(&asked.dir).map_err(at(&asked.dir))?;
    let written = all(&client, asked, services.filter(|name| name != ACCOUNT_SERVICE).collect()).await;
    if written.is_err() {
        // The directory was created above, so it is safe to remove. If removal fails, the remains have no manifest and
        // cannot be imported.
        let _ = std::fs::remove_dir_all(&asked.dir);
    }
    super::show(&asked.account, &written?, format)
}

async fn all(client: &Client, asked: &Export, services: Vec<String>) -> Result<Manifest, Failure> {
    let account = &asked.account;
    if asked.suspend {
        suspend(client, account, Duration::from_secs(asked.wait.into())).await?;
    }
    refuse_incomplete(client, account).await?;
    let time = Some(super::cluster_time(client).await?);
    let cluster = Some(super::cluster_id(client).await?);
    let mut manifest = Manifest { suspended: asked.suspend, time, cluster, ..each(client, asked, services).await? };
    if manifest.has_rows("app") {
        manifest.page_tokens = Some(PageTokens::read(client, account).await?);
    }
    refuse_incomplete(client, account).await?;
    // A parked message may be a pending refund, which the exported rows would not include.
    for account in installations::ids(&manifest.installations).map(|id| installations::account(account, id)) {
        let parked = client.call(ParkedRequest { account: account.clone(), limit: 1, ..Default::default() }).await?;
        if !parked.messages.is_empty() {
            let advice = format!("retry or drop what `commons parked --account {account}` lists");
            return Err(Failure::Run(format!("parked messages cannot be exported: {advice}")));
        }
    }
    if manifest.services.iter().all(|of| of.rows == 0) {
        return Err(Failure::Run(format!("account {account:?} has no data in this cluster; check its name")));
    }
    manifest.write(&asked.dir).map_err(at(&asked.dir))?;
    Ok(manifest)
}

/// Fails if a restore or an import of the whole account has not finished, unless the operator has resumed the account.
async fn refuse_incomplete(client: &Client, account: &str) -> Result<(), Failure> {
    let unfinished = client.call(RestoresRequest::default()).await?.unfinished;
    match unfinished.iter().any(|it| it.account == account && it.erased) {
        true => Err(Failure::Run(format!(
            "account {account} is incomplete, because a restore or an import of it has not finished; see `commons doctor`"
        ))),
        false => Ok(()),
    }
}

/// Exports an account from a scratch node into the new directory `dir`. Parked messages are left out. Indexes are
/// included, so that a restored account has exactly the rows of the backup.
pub async fn export_quiet(client: &Client, account: &str, dir: &Path) -> Result<Manifest, Failure> {
    std::fs::create_dir(dir).map_err(at(dir))?;
    let asked = Export {
        dir: dir.into(),
        account: account.into(),
        suspend: false,
        wait: 30,
        allow_changes: vec![],
        copies_indexes: true,
    };
    // Also ask the node which services hold data. If this binary lacks one of them, the export then fails instead of
    // silently leaving out that service's rows.
    let stored = client.call(StoredRequest { account: account.into() }).await?.services;
    let mut services: BTreeSet<String> = stored.into_iter().map(|usage| usage.service).collect();
    services.extend(node_command::linked::services().iter().map(|service| service.name().to_string()));
    each(client, &asked, services.into_iter().filter(|name| name != ACCOUNT_SERVICE).collect()).await
}

async fn each(client: &Client, asked: &Export, services: Vec<String>) -> Result<Manifest, Failure> {
    let mut exported = vec![];
    let installed = installations::list(client, &asked.account).await?;
    for id in installations::ids(&installed) {
        let account = installations::account(&asked.account, id);
        let with_replies = match services.first() {
            Some(any) => read_replies(client, &account, any, |_| Ok(())).await?,
            None => BTreeSet::new(),
        };
        for name in services.iter().filter(|name| id.is_empty() || is_inside(name)) {
            let shown = installations::qualified(&installed, id, name);
            exported.extend(service(client, asked, id, name.clone(), &shown, &with_replies).await?);
        }
    }
    if installations::list(client, &asked.account).await? != installed {
        return Err(Failure::Run("a package was installed or erased during the export: run it again".into()));
    }
    // The format is read after the rows, because it may be raised during the export.
    Ok(Manifest::new(asked.account.clone(), super::active_format(client).await?, exported, installed))
}

/// Returns whether an installation can have rows or stored replies in this service.
fn is_inside(service: &str) -> bool {
    IN_PACKAGES.contains(&service) || service == "package"
}

/// Suspends the account. It is not resumed afterwards, because later writes would be missing from the export.
async fn suspend(client: &Client, account: &str, wait: Duration) -> Result<(), Failure> {
    refuse_own_account(client, account, "--suspend").await?;
    node_command::stops::after_request(client, request_to_suspend(account)).await?;
    output::remark(&format!("{account} stays suspended until you run `commons account resume {account}`"));
    wait_for_suspension().await;
    wait_for_jobs(client, account, "", wait).await
}

/// Fails if suspending `account`, which `flag` asks for, would lock the caller out.
pub async fn refuse_own_account(client: &Client, account: &str, flag: &str) -> Result<(), Failure> {
    let me = client.call(WhoamiRequest {}).await?;
    if me.account == account && me.token != "root" {
        return Err(Failure::Usage(format!("{flag}: this token belongs to {account} and would lock itself out")));
    }
    Ok(())
}

/// Waits until every node refuses the calls of an account that has just been suspended.
pub async fn wait_for_suspension() {
    // tidy: sleep because nodes cache the account for `TRUSTED`, and running calls get another `TRUSTED` to finish
    tokio::time::sleep(2 * TRUSTED).await;
}

/// Waits until the running jobs of a suspended account and its installations have ended, in `service` or, if that is
/// empty, in all services. It only warns after `wait`, because a job whose node was lost counts as running until the
/// account is resumed.
pub async fn wait_for_jobs(client: &Client, account: &str, service: &str, wait: Duration) -> Result<(), Failure> {
    let give_up = Instant::now() + wait;
    for id in installations::ids(&installations::list(client, account).await?) {
        wait_for_own_jobs(client, installations::account(account, id), service, give_up).await?;
    }
    Ok(())
}

async fn wait_for_own_jobs(client: &Client, account: String, service: &str, give_up: Instant) -> Result<(), Failure> {
    let (service, state) = (service.into(), "running".into());
    let mut request = JobsRequest { account, service, state, limit: 1, cursor: String::new() };
    loop {
        let page = client.call(request.clone()).await?;
        match page.jobs.first() {
            None if page.cursor.is_empty() => return Ok(()),
            None => request.cursor = page.cursor,
            Some(job) if Instant::now() >= give_up => {
                output::remark(&format!(
                    "a job of {:?} in {} has not ended, and may still write",
                    job.entity, job.service
                ));
                return Ok(());
            }
            // tidy: sleep because nothing signals that a job has ended
            Some(_) => tokio::time::sleep(LOOK_AGAIN).await,
        }
    }
}

/// Exports one service of the account or of an installation, which the user knows as `shown`. Returns `None` if it has
/// no data. `with_replies` names the services that store replies.
async fn service(
    client: &Client,
    asked: &Export,
    installation: &str,
    service: String,
    shown: &str,
    with_replies: &BTreeSet<String>,
) -> Result<Option<Exported>, Failure> {
    let dir = folder::of_service(&asked.dir, installation, &service)?;
    let account = installations::account(&asked.account, installation);
    let without_tables = if asked.copies_indexes { vec![] } else { indexes::derived_tables(client, &service).await? };
    let lacks_indexes = !without_tables.is_empty();
    let request =
        ExportRequest { account: account.clone(), service: service.clone(), cursor: String::new(), without_tables };
    let give_up = Instant::now() + Duration::from_secs(asked.wait.into());
    let mut before = read(client, request.clone(), None).await?;
    if before.rows == 0 && !before.under_way && !with_replies.contains(&service) {
        return Ok(None);
    }
    loop {
        let mut writer = Writer::create(&dir).map_err(at(&dir))?;
        read_replies(client, &account, &service, |row| writer.push(row).map_err(at(&dir))).await?;
        let reading = read(client, request.clone(), Some((&mut writer, &dir))).await?;
        let (consistent, is_late) = (reading.confirms(&before), Instant::now() >= give_up);
        if consistent || (is_late && asked.allow_changes.iter().any(|allowed| allowed == shown)) {
            let (rows, key) = (reading.rows, reading.key());
            let (sha256, key_sha256) = (writer.finish().map_err(at(&dir))?, folder::sha256(&key.0));
            return Ok(Some(Exported {
                service,
                installation: installation.into(),
                rows,
                sha256,
                is_compressed: true,
                lacks_indexes,
                consistent,
                key,
                key_sha256,
            }));
        }
        if is_late {
            let first = if asked.suspend { "" } else { "add --suspend, " };
            let advice = format!("{first}raise --wait, or add --allow-changes {shown}");
            return Err(Failure::Run(format!("the account's rows in {shown} keep changing: {advice}")));
        }
        std::fs::remove_dir_all(&dir).map_err(at(&dir))?;
        before = reading;
        // tidy: sleep because nothing signals that an account has stopped changing
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

/// Passes the stored replies of `service` to `visit`, and returns the names of all services that store any.
pub async fn read_replies(
    client: &Client,
    account: &str,
    service: &str,
    mut visit: impl FnMut(Portable) -> Result<(), Failure>,
) -> Result<BTreeSet<String>, Failure> {
    let mut request = ExportRepliesRequest::default().account(account.into()).service(service.into());
    let mut services = BTreeSet::new();
    loop {
        let page = client.call(request.clone()).await?;
        services.extend(page.services);
        page.rows.into_iter().try_for_each(&mut visit)?;
        if page.cursor.is_empty() {
            return Ok(services);
        }
        request.cursor = page.cursor;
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
        reading.ended_ns = reading.ended_ns.max(page.now.0);
        *reading.keys.entry(page.key).or_default() += page.rows.len();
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

/// A summary of one pass over a service's rows.
#[derive(Default)]
struct Reading {
    rows: u64,
    /// Sums of the rows' hashes, by the second in which the rows expire, so that expiry does not count as a change.
    sums: BTreeMap<i64, u64>,
    ended_ns: i64,
    /// Whether messages were in flight when the pass began.
    under_way: bool,
    /// The number of rows that were exported with each data key (the key that encrypts the account's secrets). The keys
    /// differ if a group of an imported account was rebuilt empty, until an audit has unified them.
    keys: BTreeMap<wire::Bytes, usize>,
}

impl Reading {
    /// Returns a key that decrypts all rows. It encrypts like the key that most rows came with.
    fn key(&self) -> wire::Bytes {
        let mut keys: Vec<_> = self.keys.iter().collect();
        keys.sort_by_key(|(_, rows)| std::cmp::Reverse(**rows));
        let used = keys.iter().filter(|(_, rows)| **rows > 0).map(|(key, _)| decode::<AccountKey>(&key.0).ok());
        let merged = used.collect::<Option<Vec<_>>>().and_then(|used| used.into_iter().reduce(AccountKey::merge));
        // A key that this binary cannot decode is passed on as it is.
        let first = || keys.first().map(|(key, _)| wire::Bytes::clone(key)).unwrap_or_default();
        merged.and_then(|key| encode(&key).ok()).map_or_else(first, wire::Bytes)
    }

    fn add(&mut self, row: &Portable) {
        let mut hash = DefaultHasher::new();
        // A shared row's content is not hashed. It is independent of other rows, and anyone can change it, for example
        // by visiting a short link.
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

    /// Builds a pass that ended at second 10. Each row is given as its table, the second when it is due, and its
    /// content.
    fn reading(rows: &[(&str, i64, u8)]) -> Reading {
        let mut reading = Reading { ended_ns: 10 * SECOND_NS, ..Default::default() };
        for (table, due, content) in rows {
            let (table, content) = (table.to_string(), wire::Bytes(vec![*content]));
            reading.add(&Portable { table, due_ns: due * SECOND_NS, content, ..Default::default() });
        }
        reading
    }

    #[test]
    fn the_key_of_a_group_that_was_rebuilt_empty_is_not_exported() {
        let [imported, derived] = [1, 2].map(|byte| wire::Bytes(vec![byte]));
        let reading = Reading { keys: [(imported.clone(), 30), (derived, 0)].into(), ..Default::default() };
        assert_eq!(reading.key(), imported);
    }

    #[test]
    fn every_key_that_rows_came_with_is_exported() {
        let keys = [1_u8, 2].map(|byte| wire::Bytes(encode(&([byte; 32], [byte; 4], "shop")).unwrap()));
        let reading = Reading { keys: keys.clone().into_iter().zip([30, 1]).collect(), ..Default::default() };
        let parts = decode::<AccountKey>(&reading.key().0).unwrap().parts();
        assert_eq!(parts.iter().map(|key| wire::Bytes(encode(key).unwrap())).collect::<Vec<_>>(), keys);
    }

    #[test]
    fn two_export_passes_match_only_if_nothing_changed_except_that_rows_expired() {
        let last = || reading(&[("a", 0, 1)]);
        assert!(last().confirms(&reading(&[("a", 0, 1), ("b", 9, 1)])));
        assert!(!last().confirms(&reading(&[("a", 0, 2)])), "a row changed");
        assert!(!last().confirms(&reading(&[("a", 0, 1), ("b", 11, 1)])), "an unexpired row was deleted");
        assert!(!last().confirms(&reading(&[("a", 0, 1), ("~timers", 9, 1)])), "a timer fired");
        assert!(!Reading { under_way: true, ..last() }.confirms(&last()));
    }
}
