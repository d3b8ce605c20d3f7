//! The commands that store, switch and delete versions.

use super::rows::*;
use super::{ids, triggers};
use crate::api::*;
use sdk::Retry;
use sdk::blob::Blob;
use sdk::prelude::*;
use service_support_guest::code::CODE_BYTES_MAX;
use service_support_guest::directory::check_name;
use service_support_guest::logs;
use std::time::Duration;

const UPLOAD_KEPT_FOR: Duration = Duration::from_secs(3600);
/// The waits before a node tries again to compile, if its engine was busy or crashed.
const BUILD_RETRIES: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(20)];

pub fn upload(tx: &mut Tx, req: UploadRequest) -> Result<UploadResponse> {
    check_name(tx.key())?;
    if req.upload.is_empty() {
        return Err(BAD_SOURCE.because("upload: choose an id for the upload"));
    }
    let bytes = tx.upload(&CODE, CODE_KEY, &req.upload, req.at.unsigned_abs(), &req.content.0)?.blob.bytes;
    if bytes > CODE_BYTES_MAX {
        return Err(BAD_SOURCE.because(format!("the code may have at most {} MiB", CODE_BYTES_MAX >> 20)));
    }
    if tx.timer("sweep")?.is_none() {
        sweep_after(tx, tx.now())?;
    }
    Ok(UploadResponse { bytes: bytes as i64 })
}

pub fn sweep(tx: &mut Tx, _: SweepRequest) -> Result<Done> {
    let before = Time(tx.now().0 - UPLOAD_KEPT_FOR.as_nanos() as i64 + 1);
    tx.drop_uploads(&CODE, before)?.map_or(Ok(()), |oldest| sweep_after(tx, oldest))?;
    Ok(Done {})
}

fn sweep_after(tx: &mut Tx, begun: Time) -> Result<()> {
    tx.set_timer("sweep", begun.plus(UPLOAD_KEPT_FOR), SweepRequest { name: tx.key().into() })
}

pub fn store(tx: &mut Tx, req: StoreRequest) -> Result<Done> {
    let mut record = match req.revision.as_str() {
        "" if tx.get(&FUNCTION)?.is_some() => {
            return Err(ALREADY_EXISTS.because(format!("{} already exists", req.name)));
        }
        "" => {
            let shown = Func { id: req.id.clone(), name: req.name.clone(), created: tx.now(), ..Func::default() };
            Record { shown, ..Record::default() }
        }
        revision => unchanged(tx, revision)?,
    };
    let code = match req.upload.as_str() {
        "" => StoredVersion::read(tx, record.base_version())?.code,
        upload => take_upload(tx, upload)?,
    };
    let settings = tx.seal(SETTINGS_LABEL, &wire::endpoint::encode(&req.settings)?);
    let version = StoredVersion { code, settings, origin: req.origin, created: tx.now(), is_usable: false };
    record.newest += 1;
    let (name, number) = (req.name, record.newest);
    tx.put_at(&VERSIONS, &number.unsigned_abs(), &version)?;
    log(
        tx,
        "info",
        format!("version {number}: stored {} bytes for the runtime {}", version.code.bytes, req.settings.runtime),
    )?;
    tx.send(BindRequest { id: req.id, name: name.clone(), account: req.account, is_used: true })?.or_parked();
    if record.shown.version == 0 {
        // If this version fails, the next `Update` starts from what is shown.
        show(tx, &mut record.shown, &version)?;
        let Triggers { schedule, topic, private, .. } = req.triggers.clone();
        (record.shown.schedule, record.shown.topic, record.shown.private) = (schedule, topic, private);
    }
    record.shown.status = if record.shown.version == 0 { "Deploying" } else { "Updating" }.into();
    (record.request_id, record.pending) = (req.request_id, Some(req.triggers));
    record.write_changed(tx)?;
    let finished = FinishRequest { name: name.clone(), version: number, why: String::new() };
    if req.is_checked {
        return finish(tx, finished);
    }
    tx.start("build", BuildRequest { name, version: number }, Retry::after(&BUILD_RETRIES))?.if_failed(finished)?;
    Ok(Done {})
}

fn take_upload(tx: &mut Tx, name: &str) -> Result<Blob> {
    let upload = tx.upload(&CODE, CODE_KEY, name, 0, &[])?;
    if upload.blob.bytes == 0 {
        return Err(BAD_SOURCE.because(format!("upload: there is no upload {name:?} for this function")));
    }
    tx.end_upload(&CODE, CODE_KEY, name, &upload, None)?;
    Ok(upload.blob)
}

pub fn finish(tx: &mut Tx, req: FinishRequest) -> Result<Done> {
    let Some(mut record) = tx.get(&FUNCTION)?.filter(|record| record.newest == req.version) else { return Ok(Done {}) };
    let Some(triggers) = record.pending.take() else { return Ok(Done {}) };
    if req.why.is_empty() {
        let version = StoredVersion { is_usable: true, ..StoredVersion::read(tx, req.version)? };
        tx.put_at(&VERSIONS, &req.version.unsigned_abs(), &version)?;
        triggers::set(tx, &mut record, triggers)?;
        record.shown.url = if record.shown.private { String::new() } else { ids::url(tx, &record.shown.id) };
        activate(tx, &mut record, req.version, &version)?;
    } else {
        log(tx, "error", format!("version {}: {}", req.version, req.why))?;
        (record.shown.status, record.shown.error) = ("DeploymentError".into(), req.why);
    }
    prune(tx, record.base_version())?;
    record.write_changed(tx).map(|()| Done {})
}

pub fn switch(tx: &mut Tx, req: SwitchRequest) -> Result<RollbackResponse> {
    let mut record = Record { request_id: req.request_id, ..unchanged(tx, &req.revision)? };
    let version = StoredVersion::read(tx, req.version)?;
    if !version.is_usable {
        return Err(NOT_DEPLOYED.because(format!("version {} did not compile", req.version)));
    }
    activate(tx, &mut record, req.version, &version)?;
    record.write_changed(tx).map(|()| RollbackResponse { version: req.version })
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    if let Some(Record { shown: Func { id, name, .. }, .. }) = tx.get(&FUNCTION)? {
        tx.send(BindRequest { id, name, ..BindRequest::default() })?.or_parked();
    }
    tx.delete_all().map(|()| DeleteResponse {})
}

pub fn append(tx: &mut Tx, req: AppendRequest) -> Result<Done> {
    // Only the router repeats this call, so its record need not last as long as a caller's.
    tx.keep_reply_until(tx.now().plus(std::time::Duration::from_secs(600)));
    // The function may have been deleted while it ran.
    tx.get(&FUNCTION)?.map_or(Ok(()), |_| logs::append(tx, &LOG, req.lines)).map(|()| Done {})
}

/// Returns the record if it still has the revision that the caller was authorised against.
fn unchanged(tx: &Tx, revision: &str) -> Result<Record> {
    match Record::read(tx)? {
        record if record.pending.is_some() => {
            Err(BUSY.because(format!("the function's status is {}", record.shown.status)))
        }
        record if record.revision != revision => Err(BUSY.because("another change of the function came first")),
        record => Ok(record),
    }
}

fn activate(tx: &mut Tx, record: &mut Record, number: i32, version: &StoredVersion) -> Result<()> {
    let shown = &mut record.shown;
    show(tx, shown, version)?;
    (shown.version, shown.status, shown.error) = (number, "Deployed".into(), String::new());
    log(tx, "info", format!("version {number}: in use"))
}

fn show(tx: &Tx, shown: &mut Func, version: &StoredVersion) -> Result<()> {
    let (settings, Origin { repo, branch, subfolder, region }) = (version.open_settings(tx)?, version.origin.clone());
    let limits = settings.limits();
    (shown.timeout, shown.memory) = (limits.wall.as_secs() as i32, (limits.memory_bytes >> 20) as i32);
    shown.end_users = settings.end_users;
    (shown.runtime, shown.entrypoint, shown.scopes) = (settings.runtime, settings.entrypoint, settings.scopes);
    (shown.repo, shown.branch, shown.subfolder, shown.region) = (repo, branch, subfolder, region);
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
        if kept.iter().all(|(_, other)| other.code != version.code) {
            tx.delete_blob(&CODE, CODE_KEY, &version.code);
        }
    }
    Ok(())
}

fn log(tx: &mut Tx, level: &str, text: String) -> Result<()> {
    logs::append(tx, &BUILD_LOG, logs::lines(vec![(level.into(), text)]))
}
