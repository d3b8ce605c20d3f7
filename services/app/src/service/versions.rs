//! The commands that store, switch and delete versions.

use super::rows::*;
use crate::api::*;
use sdk::Retry;
use sdk::blob::Blob;
use sdk::prelude::*;
use service_support_guest::directory::check_name;
use service_support_guest::logs;
use service_support_guest::site::BYTES_MAX;
use std::time::Duration;

const UPLOAD_KEPT_FOR: Duration = Duration::from_secs(3600);
const DEPLOYED_WITHIN: Duration = Duration::from_secs(15 * 60);
/// The waits before a deployment is tried again, if the git host or the engine was unavailable.
const BUILD_RETRIES: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(3), Duration::from_secs(10)];
/// The name of the job, and of the upload that it writes.
const BUILD: &str = "build";
const DEADLINE: &str = "deadline";

pub fn upload(tx: &mut Tx, req: UploadRequest) -> Result<UploadResponse> {
    check_name(tx.key())?;
    if req.upload.is_empty() {
        return Err(BAD_SOURCE.because("upload: choose an id for the upload"));
    }
    let bytes = tx.upload(&CONTENT, &UPLOADS, &req.upload, req.at.unsigned_abs(), &req.content.0)?.blob.bytes;
    if bytes > BYTES_MAX {
        return Err(BAD_SOURCE.because(format!("the archive may have at most {} MiB", BYTES_MAX >> 20)));
    }
    if tx.timer("sweep")?.is_none() {
        sweep_after(tx, tx.now())?;
    }
    Ok(UploadResponse { bytes: bytes as i64 })
}

pub fn sweep(tx: &mut Tx, _: SweepRequest) -> Result<Done> {
    let before = Time(tx.now().0 - UPLOAD_KEPT_FOR.as_nanos() as i64 + 1);
    tx.drop_uploads(&CONTENT, before)?.map_or(Ok(()), |oldest| sweep_after(tx, oldest))?;
    Ok(Done {})
}

fn sweep_after(tx: &mut Tx, begun: Time) -> Result<()> {
    tx.set_timer("sweep", begun.plus(UPLOAD_KEPT_FOR), SweepRequest { name: tx.key().into() })
}

pub fn store(tx: &mut Tx, req: StoreRequest) -> Result<App> {
    let name = req.name.clone();
    let mut record = match req.revision.as_str() {
        "" if tx.get(&APP)?.is_some() => return Err(ALREADY_EXISTS.because(format!("{name} already running"))),
        "" => {
            let shown = App::default().id(req.id.clone()).name(name.clone()).region(req.region.clone());
            Record { shown: shown.port(req.port).created(tx.now()), ..Record::default() }
        }
        revision => unchanged(tx, revision)?,
    };
    let start = starting_point(tx, &req, record.shown.version)?;
    let settings = tx.seal(SETTINGS_LABEL, &wire::endpoint::encode(&req.settings)?);
    let version = StoredVersion { settings, origin: req.origin, created: tx.now(), is_usable: false, ..start };
    record.newest += 1;
    tx.put_at(&VERSIONS, &record.newest.unsigned_abs(), &version)?;
    log(tx, "info", format!("version {}: deploying", record.newest))?;
    tx.send(BindRequest { id: req.id, name: name.clone(), account: req.account, is_used: true })?.or_parked();
    if record.shown.version == 0 {
        show(tx, &mut record.shown, &version)?;
    }
    let deployment = tx.new_id();
    record.shown.status = if record.shown.version == 0 { "Deploying" } else { "Updating" }.into();
    (record.request_id, record.deployment, record.attempt) = (req.request_id, Some(deployment.clone()), 0);
    record.write_changed(tx)?;
    let failed = FinishRequest::default().name(name.clone()).deployment(deployment.clone());
    let failed = failed.why("the deployment did not finish within 15 minutes".into());
    tx.set_timer(DEADLINE, tx.now().plus(DEPLOYED_WITHIN), failed.clone())?;
    let build = BuildRequest { name, version: record.newest, deployment };
    tx.start(BUILD, build, Retry::after(&BUILD_RETRIES))?.if_failed(failed.why(String::new()))?;
    Ok(record.shown)
}

/// Returns a version whose content is what the deployment starts from. It is empty for a repository.
fn starting_point(tx: &mut Tx, req: &StoreRequest, in_use: i32) -> Result<StoredVersion> {
    let content = if !req.source.is_empty() {
        tx.put_blob(&CONTENT, &UPLOADS, req.source.as_bytes())?
    } else if !req.upload.is_empty() {
        let missing = || BAD_SOURCE.because(format!("upload: there is no upload {:?} for this app", req.upload));
        Some(take_upload(tx, UPLOADS, &req.upload)?).filter(|blob| blob.bytes > 0).ok_or_else(missing)?
    } else if !req.origin.repo.is_empty() {
        Blob::default()
    } else if in_use > 0 {
        return StoredVersion::read(tx, in_use);
    } else {
        return Err(BAD_SOURCE.because("the app has no working version, so give repo, upload or source"));
    };
    Ok(StoredVersion { content, ..StoredVersion::default() })
}

fn take_upload(tx: &mut Tx, key: u32, name: &str) -> Result<Blob> {
    let upload = tx.upload(&CONTENT, &key, name, 0, &[])?;
    tx.end_upload(&CONTENT, &key, name, &upload, None).map(|()| upload.blob)
}

pub fn write(tx: &mut Tx, req: WriteRequest) -> Result<Done> {
    let record = deploying(tx, &req.deployment)?.filter(|record| record.attempt <= req.attempt);
    let record = record.ok_or_else(|| BUSY.because("the deployment has ended or was started again"))?;
    let key = record.newest.unsigned_abs();
    if record.attempt < req.attempt {
        delete_content(tx, key);
        tx.put(&APP, &Record { attempt: req.attempt, ..record })?;
    }
    tx.upload(&CONTENT, &key, BUILD, req.at, &req.content.0)?;
    req.files.iter().try_for_each(|file| tx.put_at(&FILES, &(key, file.path.clone()), file)).map(|()| Done {})
}

pub fn finish(tx: &mut Tx, req: FinishRequest) -> Result<Done> {
    let is_current = |record: &Record| req.layout.is_none() || record.attempt == req.attempt;
    let Some(mut record) = deploying(tx, &req.deployment)?.filter(is_current) else { return Ok(Done {}) };
    let (number, key) = (record.newest, record.newest.unsigned_abs());
    let mut version = StoredVersion::read(tx, number)?;
    if version.key == UPLOADS {
        tx.delete_blob(&CONTENT, &UPLOADS, &std::mem::take(&mut version.content));
    }
    logs::append(tx, &BUILD_LOG, req.lines)?;
    // A job that has run out of retries reports no attempt.
    version.is_usable = req.why.is_empty() && req.attempt > 0;
    if version.is_usable {
        if let Some(layout) = req.layout {
            (version.key, version.content) = (key, take_upload(tx, key, BUILD)?);
            (version.layout, version.origin.branch) = (layout, req.branch);
        }
        activate(tx, &mut record, number, &version)?;
    } else {
        delete_content(tx, key);
        log(tx, "error", format!("version {number}: {}", req.why))?;
        (record.shown.status, record.shown.error) = ("DeploymentError".into(), req.why);
    }
    tx.put_at(&VERSIONS, &key, &version)?;
    tx.cancel_timer(DEADLINE)?;
    prune(tx, record.base_version())?;
    record.deployment = None;
    record.write_changed(tx).map(|()| Done {})
}

pub fn switch(tx: &mut Tx, req: SwitchRequest) -> Result<RollbackResponse> {
    let mut record = Record { request_id: req.request_id, ..unchanged(tx, &req.revision)? };
    let version = StoredVersion::read(tx, req.version)?;
    if !version.is_usable {
        return Err(NOT_FOUND.because(format!("the deployment of version {} failed", req.version)));
    }
    activate(tx, &mut record, req.version, &version)?;
    record.write_changed(tx).map(|()| RollbackResponse { version: req.version })
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    if let Some(Record { shown: App { id, name, .. }, .. }) = tx.get(&APP)? {
        tx.send(BindRequest { id, name, ..BindRequest::default() })?.or_parked();
    }
    tx.delete_all().map(|()| DeleteResponse {})
}

pub fn append(tx: &mut Tx, req: AppendRequest) -> Result<Done> {
    // The app may have been deleted while it ran.
    tx.get(&APP)?.map_or(Ok(()), |_| logs::append(tx, &LOG, req.lines)).map(|()| Done {})
}

/// Returns the record while this deployment is in progress.
fn deploying(tx: &Tx, deployment: &str) -> Result<Option<Record>> {
    Ok(tx.get(&APP)?.filter(|record| record.deployment.as_deref() == Some(deployment)))
}

/// Returns the record if it still has the revision that the caller was authorised against.
fn unchanged(tx: &Tx, revision: &str) -> Result<Record> {
    match Record::read(tx)? {
        Record { deployment: Some(_), shown, .. } => {
            Err(BUSY.because(format!("{} status: {}", shown.name, shown.status)))
        }
        record if record.revision != revision => Err(BUSY.because("another change of the app came first")),
        record => Ok(record),
    }
}

fn activate(tx: &mut Tx, record: &mut Record, number: i32, version: &StoredVersion) -> Result<()> {
    let shown = &mut record.shown;
    show(tx, shown, version)?;
    (shown.version, shown.status, shown.error) = (number, "Running".into(), String::new());
    log(tx, "info", format!("version {number}: in use"))
}

fn show(tx: &Tx, shown: &mut App, version: &StoredVersion) -> Result<()> {
    let Origin { repo, branch, path, .. } = version.origin.clone();
    (shown.repo, shown.branch, shown.path, shown.scopes) = (repo, branch, path, version.open_settings(tx)?.scopes);
    Ok(())
}

/// Deletes the versions that failed and the oldest ones, except `base`.
fn prune(tx: &mut Tx, base: i32) -> Result<()> {
    let mut usable = 0;
    let (kept, dropped): (Vec<_>, Vec<_>) = StoredVersion::all(tx)?.into_iter().partition(|(number, version)| {
        usable += usize::from(version.is_usable);
        *number == base || version.is_usable && usable <= VERSIONS_KEPT
    });
    for (number, version) in dropped {
        tx.delete_at(&VERSIONS, &number.unsigned_abs())?;
        if version.key != UPLOADS && kept.iter().all(|(_, other)| other.key != version.key) {
            delete_content(tx, version.key);
        }
    }
    Ok(())
}

fn delete_content(tx: &mut Tx, key: u32) {
    tx.delete_blobs(&CONTENT, &key, &(key + 1));
    tx.delete_range(&FILES, &(key, String::new()), &(key + 1, String::new()));
}

fn log(tx: &mut Tx, level: &str, text: String) -> Result<()> {
    logs::append(tx, &BUILD_LOG, logs::lines(vec![(level.into(), text)]))
}
