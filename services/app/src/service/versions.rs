//! The commands that store, switch and delete versions.

use super::rows::*;
use crate::api::*;
use guest::deployments::uploads::{self, UPLOADS, Uploads};
use guest::deployments::{BUILD_LOG, CONTENT, Deployed, seal_settings};
use guest::logs;
use guest::site::BYTES_MAX;
use sdk::Retry;
use sdk::blob::Blob;
use sdk::prelude::*;
use std::time::Duration;

const UPLOAD: Uploads<SweepRequest> =
    Uploads { noun: "archive", bytes_max: BYTES_MAX, sweep_request: |name| SweepRequest { name } };
const DEPLOYED_WITHIN: Duration = Duration::from_secs(15 * 60);
/// The waits before a deployment is tried again, if the git host or the engine was unavailable.
const BUILD_RETRIES: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(3), Duration::from_secs(10)];
/// The name of the build job, which is also the name of the upload in which the job stores the app's content.
const BUILD: &str = "build";
const DEADLINE: &str = "deadline";

pub fn upload(tx: &mut Tx, req: UploadRequest) -> Result<UploadResponse> {
    Ok(UploadResponse { bytes: UPLOAD.add(tx, &req.upload, req.at, &req.content.0)? })
}

pub fn sweep(tx: &mut Tx, _: SweepRequest) -> Result<Done> {
    UPLOAD.sweep(tx).map(|()| Done {})
}

/// Registers the app again with its public id, which may have lost it.
pub fn bind_again(tx: &mut Tx) -> Result<Vec<String>> {
    if let Some(Record { shown: App { id, name, .. }, .. }) = tx.get(&APP)? {
        let account = tx.scope().caller.to_string();
        tx.send(BindRequest { id, name, account, is_used: true })?.or_parked();
    }
    Ok(vec![])
}

pub fn store(tx: &mut Tx, req: StoreRequest) -> Result<App> {
    let name = req.name.clone();
    let mut record = match req.revision.as_str() {
        "" if tx.get(&APP)?.is_some() => return Err(ALREADY_EXISTS.because(format!("{name} already running"))),
        "" => {
            let shown = App::default().id(req.id.clone()).name(name.clone()).region(req.region.clone());
            Record { shown: shown.port(req.port).created(tx.now()), ..Record::default() }
        }
        revision => Record::unchanged(tx, revision)?,
    };
    let start = starting_point(tx, &req, record.shown.version)?;
    let settings = seal_settings(tx, &req.settings)?;
    let version = StoredVersion { settings, origin: req.origin, created: tx.now(), is_usable: false, ..start };
    let number = record.add_version(tx, &version, req.request_id, "deploying")?;
    tx.send(BindRequest { id: req.id, name: name.clone(), account: req.account, is_used: true })?.or_parked();
    let deployment = tx.new_id();
    (record.deployment, record.attempt) = (Some(deployment.clone()), 0);
    record.write_changed(tx)?;
    let failed = FinishRequest::default().name(name.clone()).deployment(deployment.clone());
    let failed = failed.why("the deployment did not finish within 15 minutes".into());
    tx.set_timer(DEADLINE, tx.now().plus(DEPLOYED_WITHIN), failed.clone())?;
    let build = BuildRequest { name, version: number, deployment };
    tx.start(BUILD, build, Retry::after(&BUILD_RETRIES))?.if_failed(failed.why(String::new()))?;
    Ok(record.shown)
}

/// Returns a version that holds the deployment's input as its content. The content is empty when deploying from a
/// repository.
fn starting_point(tx: &mut Tx, req: &StoreRequest, in_use: i32) -> Result<StoredVersion> {
    let content = if !req.source.is_empty() {
        tx.put_blob(&CONTENT, &UPLOADS, req.source.as_bytes())?
    } else if !req.upload.is_empty() {
        uploads::take::<Record>(tx, &req.upload)?
    } else if !req.origin.repo.is_empty() {
        Blob::default()
    } else if in_use > 0 {
        return Record::read_version(tx, in_use);
    } else {
        return Err(BAD_SOURCE.because("the app has no working version, so give repo, upload or source"));
    };
    Ok(StoredVersion { content, ..StoredVersion::default() })
}

pub fn write(tx: &mut Tx, req: WriteRequest) -> Result<Done> {
    let record = deploying(tx, &req.deployment)?.filter(|record| record.attempt <= req.attempt);
    let record = record.ok_or_else(|| BUSY.because("the deployment has ended or was started again"))?;
    let key = record.newest.unsigned_abs();
    if record.attempt < req.attempt {
        delete_built(tx, key);
        tx.put(&APP, &Record { attempt: req.attempt, ..record })?;
    }
    tx.upload(&CONTENT, &key, BUILD, req.at, &req.content.0)?;
    req.files.iter().try_for_each(|file| tx.put_at(&FILES, &(key, file.path.clone()), file)).map(|()| Done {})
}

pub fn finish(tx: &mut Tx, req: FinishRequest) -> Result<Done> {
    let is_current = |record: &Record| req.layout.is_none() || record.attempt == req.attempt;
    let Some(mut record) = deploying(tx, &req.deployment)?.filter(is_current) else { return Ok(Done {}) };
    let (number, key) = (record.newest, record.newest.unsigned_abs());
    let mut version = Record::read_version(tx, number)?;
    if version.key == UPLOADS {
        tx.delete_blob(&CONTENT, &UPLOADS, &std::mem::take(&mut version.content));
    }
    logs::append(tx, &BUILD_LOG, req.lines)?;
    // `attempt` is 0 if the job has run out of retries.
    version.is_usable = req.why.is_empty() && req.attempt > 0;
    if version.is_usable {
        if let Some(layout) = req.layout {
            (version.key, version.content) = (key, uploads::end(tx, key, BUILD)?);
            (version.layout, version.origin.branch) = (layout, req.branch);
        }
        record.activate(tx, number, &version)?;
    } else {
        delete_built(tx, key);
        record.fail(tx, req.why)?;
    }
    tx.put_at(&VERSIONS, &key, &version)?;
    tx.cancel_timer(DEADLINE)?;
    record.prune(tx)?;
    record.deployment = None;
    record.write_changed(tx).map(|()| Done {})
}

pub fn switch(tx: &mut Tx, req: SwitchRequest) -> Result<RollbackResponse> {
    let mut record = Record { request_id: req.request_id, ..Record::unchanged(tx, &req.revision)? };
    let version = Record::read_version(tx, req.version)?;
    if !version.is_usable {
        return Err(NOT_FOUND.because(format!("the deployment of version {} failed", req.version)));
    }
    record.activate(tx, req.version, &version)?;
    record.write_changed(tx).map(|()| RollbackResponse { version: req.version })
}

pub fn set_id(tx: &mut Tx, req: SetIdRequest) -> Result<Done> {
    let mut record = Record::read(tx)?;
    record.shown.id = req.id;
    tx.put(&APP, &record).map(|()| Done {})
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    if let Some(Record { shown: App { id, name, created, .. }, .. }) = tx.get(&APP)? {
        tx.send(DetachRequest::default().name(name.clone()).app_created(Some(created)))?.or_parked();
        tx.send(BindRequest { id, name, ..BindRequest::default() })?.or_parked();
    }
    tx.delete_all().map(|()| DeleteResponse {})
}

pub fn append(tx: &mut Tx, req: AppendRequest) -> Result<Done> {
    Record::append_log(tx, req.lines).map(|()| Done {})
}

/// Returns the app's record if this deployment is still in progress.
fn deploying(tx: &Tx, deployment: &str) -> Result<Option<Record>> {
    Ok(tx.get(&APP)?.filter(|record| record.deployment.as_deref() == Some(deployment)))
}
