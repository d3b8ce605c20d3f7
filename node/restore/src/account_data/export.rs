//! `commons export` writes an account's data to a directory.
//!
//! Raft groups have no common snapshot, and the export takes no locks. Instead, it reads each service until two passes
//! in a row return the same rows, with no message in flight between them. Those rows are then the service's state at
//! one point in time. The replies that are stored under request ids are read between the two passes, so they match it.
//! The [files of records](super::record_files) match the rows of `db`, although `space` is read later.

use super::folder::{self, Exported, Manifest, Writer, at};
use super::installations::Installations;
use super::page_tokens::PageTokens;
use super::reading::Reading;
use super::record_files::{DB, RecordFiles, SPACE};
use super::suspension::request_to_suspend;
use super::{abridged, indexes, installations};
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
use service_package::IN_PACKAGES;
use std::collections::BTreeSet;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const LOOK_AGAIN: Duration = Duration::from_millis(200);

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
    /// Whether to export every row, including those of indexes. The account must not change meanwhile.
    #[arg(skip)]
    is_exact: bool,
}

pub async fn export(target: &ConnectArgs, asked: &Export, format: Format) -> Result<(), Failure> {
    let client = super::connect(target).await?;
    let services = super::service_names(&client).await?.into_iter();
    std::fs::DirBuilder::new().mode(0o700).create(&asked.dir).map_err(at(&asked.dir))?;
    let written = all(&client, asked, services.filter(|name| name != ACCOUNT_SERVICE).collect()).await;
    if written.is_err() {
        // The directory was created above, so it is safe to remove. If removal fails, the remains have no manifest and
        // cannot be imported.
        let _ = std::fs::remove_dir_all(&asked.dir);
    }
    super::show(&asked.account, &written?, &[], format)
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
        is_exact: true,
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
        let owner = Owner { client, asked, installed: &installed, id, with_replies };
        let names = Vec::from_iter(services.iter().map(String::as_str).filter(|name| id.is_empty() || is_inside(name)));
        let has_files = !asked.is_exact && names.contains(&DB) && names.contains(&SPACE);
        for name in names {
            match name {
                DB if has_files => exported.extend(owner.records_with_files().await?),
                SPACE if has_files => {}
                _ => exported.extend(owner.service(name, &|_| true).await?.0),
            }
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

/// Returns whether to export the rows of an entity.
type Keeps<'a> = &'a dyn Fn(&str) -> bool;

/// The account or one of its installations.
struct Owner<'a> {
    client: &'a Client,
    asked: &'a Export,
    installed: &'a Installations,
    /// The id of the installation, which is empty for the account.
    id: &'a str,
    /// The services that store replies.
    with_replies: BTreeSet<String>,
}

impl Owner<'_> {
    /// Returns the name by which the user knows a service.
    fn shown(&self, service: &str) -> String {
        installations::qualified(self.installed, self.id, service)
    }

    fn may_change(&self, service: &str) -> bool {
        self.asked.allow_changes.contains(&self.shown(service))
    }

    fn deadline(&self) -> Instant {
        Instant::now() + Duration::from_secs(self.asked.wait.into())
    }

    fn keeps_changing(&self, what: &str, service: &str) -> Failure {
        let first = if self.asked.suspend { "" } else { "add --suspend, " };
        Failure::Run(format!("{what}: {first}raise --wait, or add --allow-changes {}", self.shown(service)))
    }

    /// Exports `db`, and then `space` with exactly the files that those databases know.
    async fn records_with_files(&self) -> Result<Vec<Exported>, Failure> {
        let (give_up, mut missed_before) = (self.deadline(), BTreeSet::new());
        loop {
            let (db, files) = self.service(DB, &|_| true).await?;
            let (mut space, objects) = self.service(SPACE, &|entity| files.keeps(entity)).await?;
            let missing = files.missing_in(&objects);
            // A database forgets a file before its object goes, so one that is missing twice is lost in the cluster.
            let has_raced = !missing.is_subset(&missed_before);
            let is_late = Instant::now() >= give_up;
            if !has_raced || (is_late && self.may_change(SPACE)) {
                if !missing.is_empty() {
                    let (db, ids) = (self.shown(DB), abridged(&Vec::from_iter(missing)));
                    output::remark(&format!("warning: the export lacks these files of the records in {db}: {ids}"));
                }
                space.iter_mut().for_each(|space| space.consistent &= !has_raced);
                return Ok(db.into_iter().chain(space).collect());
            }
            if is_late && !missed_before.is_empty() {
                return Err(self.keeps_changing("files of records keep being deleted during the export", SPACE));
            }
            for of in db.iter().chain(&space) {
                let dir = folder::of_service(&self.asked.dir, self.id, &of.service)?;
                std::fs::remove_dir_all(&dir).map_err(at(&dir))?;
            }
            missed_before = missing;
        }
    }

    /// Exports one service, unless it has no data. It also returns the files of records that the exported rows describe.
    async fn service(&self, service: &str, keeps: Keeps<'_>) -> Result<(Option<Exported>, RecordFiles), Failure> {
        let Owner { client, asked, id, .. } = *self;
        let (dir, account) = (folder::of_service(&asked.dir, id, service)?, installations::account(&asked.account, id));
        let without_tables = if asked.is_exact { vec![] } else { indexes::derived_tables(client, service).await? };
        let lacks_indexes = !without_tables.is_empty();
        let request =
            ExportRequest { account: account.clone(), service: service.into(), cursor: String::new(), without_tables };
        let give_up = self.deadline();
        let mut before = read(client, request.clone(), keeps, None).await?;
        if before.rows == 0 && !before.under_way && !self.with_replies.contains(service) {
            return Ok((None, before.files));
        }
        loop {
            let mut writer = Writer::create(&dir).map_err(at(&dir))?;
            let write = |row: Portable| if keeps(&row.entity) { writer.push(row).map_err(at(&dir)) } else { Ok(()) };
            read_replies(client, &account, service, write).await?;
            let reading = read(client, request.clone(), keeps, Some((&mut writer, &dir))).await?;
            let (consistent, is_late) = (reading.confirms(&before), Instant::now() >= give_up);
            if consistent || (is_late && self.may_change(service)) {
                let (rows, key) = (reading.rows, reading.key());
                let (sha256, key_sha256) = (writer.finish().map_err(at(&dir))?, folder::sha256(&key.0));
                let exported = Exported {
                    service: service.into(),
                    installation: id.into(),
                    rows,
                    sha256,
                    is_compressed: true,
                    lacks_indexes,
                    consistent,
                    key,
                    key_sha256,
                };
                return Ok((Some(exported), reading.files));
            }
            if is_late {
                let what = format!("the account's rows in {} keep changing", self.shown(service));
                return Err(self.keeps_changing(&what, service));
            }
            std::fs::remove_dir_all(&dir).map_err(at(&dir))?;
            before = reading;
            // tidy: sleep because nothing signals that an account has stopped changing
            tokio::time::sleep(LOOK_AGAIN).await;
        }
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
    keeps: Keeps<'_>,
    mut to: Option<(&mut Writer, &Path)>,
) -> Result<Reading, Failure> {
    let mut reading = Reading::default();
    loop {
        let page = client.call(request.clone()).await?;
        reading.under_way |= page.under_way;
        reading.ended_ns = reading.ended_ns.max(page.now.0);
        *reading.keys.entry(page.key).or_default() += page.rows.len();
        for row in page.rows.into_iter().filter(|row| keeps(&row.entity)) {
            reading.add(&row);
            reading.files.add(&request.service, &row)?;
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
