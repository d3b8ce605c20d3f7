//! The commands that store, switch and delete versions.

use super::rows::*;
use super::{ids, subscription, triggers};
use crate::api::*;
use guest::code::CODE_BYTES_MAX;
use guest::deployments::uploads::{self, Uploads};
use guest::deployments::{Deployed, seal_settings};
use sdk::Retry;
use sdk::prelude::*;
use std::time::Duration;

const UPLOAD: Uploads<SweepRequest> =
    Uploads { noun: "code", bytes_max: CODE_BYTES_MAX, sweep_request: |name| SweepRequest { name } };
/// The delays before a node retries a compilation that failed because its engine was busy or crashed.
const BUILD_RETRIES: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(20)];

pub fn upload(tx: &mut Tx, req: UploadRequest) -> Result<UploadResponse> {
    Ok(UploadResponse { bytes: UPLOAD.add(tx, &req.upload, req.at, &req.content.0)? })
}

pub fn sweep(tx: &mut Tx, _: SweepRequest) -> Result<Done> {
    UPLOAD.sweep(tx).map(|()| Done {})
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
        revision => Record::unchanged(tx, revision)?,
    };
    let code = match req.upload.as_str() {
        "" => Record::read_version(tx, record.fields().base_version())?.code,
        upload => uploads::take::<Record>(tx, upload)?,
    };
    let settings = seal_settings(tx, &req.settings)?;
    let version = StoredVersion { code, settings, origin: req.origin, created: tx.now(), is_usable: false };
    let note = format!("stored {} bytes for the runtime {}", version.code.bytes, req.settings.runtime);
    let (name, number) = (req.name, record.add_version(tx, &version, req.request_id, &note)?);
    // A function of an installation gains or loses its id when it becomes public or private.
    if req.id.is_empty() != record.shown.id.is_empty() {
        let id = std::mem::replace(&mut record.shown.id, req.id.clone());
        ids::send_binding(tx, BindRequest { id, name: name.clone(), ..BindRequest::default() })?;
    }
    ids::send_binding(tx, BindRequest { id: req.id, name: name.clone(), account: req.account, is_used: true })?;
    if record.shown.version == 0 {
        // Copy the triggers into the function's description now. If this first version fails to compile, the next
        // `Update` starts from the values in that description.
        let Triggers { schedule, topic, private, settings, .. } = req.triggers.clone();
        record.shown.set_trigger_settings(settings);
        (record.shown.schedule, record.shown.topic, record.shown.private) = (schedule, topic, private);
    }
    record.pending = Some(req.triggers);
    record.write_changed(tx)?;
    let finished = FinishRequest { name: name.clone(), version: number, why: String::new() };
    if req.is_checked {
        return finish(tx, finished);
    }
    tx.start("build", BuildRequest { name, version: number }, Retry::after(&BUILD_RETRIES))?.if_failed(finished)?;
    Ok(Done {})
}

pub fn finish(tx: &mut Tx, req: FinishRequest) -> Result<Done> {
    let Some(mut record) = tx.get(&FUNCTION)?.filter(|record| record.newest == req.version) else { return Ok(Done {}) };
    let Some(triggers) = record.pending.take() else { return Ok(Done {}) };
    if req.why.is_empty() {
        let version = StoredVersion { is_usable: true, ..Record::read_version(tx, req.version)? };
        tx.put_at(&VERSIONS, &req.version.unsigned_abs(), &version)?;
        triggers::set(tx, &mut record, triggers)?;
        record.shown.url = if record.shown.private { String::new() } else { ids::url(tx, &record.shown.id) };
        activate(tx, &mut record, req.version, &version)?;
    } else {
        record.fail(tx, req.why)?;
    }
    record.prune(tx)?;
    record.write_changed(tx).map(|()| Done {})
}

pub fn switch(tx: &mut Tx, req: SwitchRequest) -> Result<RollbackResponse> {
    let mut record = Record { request_id: req.request_id, ..Record::unchanged(tx, &req.revision)? };
    let version = Record::read_version(tx, req.version)?;
    if !version.is_usable {
        return Err(NOT_DEPLOYED.because(format!("version {} did not compile", req.version)));
    }
    activate(tx, &mut record, req.version, &version)?;
    record.write_changed(tx).map(|()| RollbackResponse { version: req.version })
}

/// Switches to a version, and tells the trigger's group, which may then retry its waiting events early.
fn activate(tx: &mut Tx, record: &mut Record, number: i32, version: &StoredVersion) -> Result<()> {
    record.activate(tx, number, version)?;
    subscription::renew(tx, record)
}

pub fn set_id(tx: &mut Tx, req: SetIdRequest) -> Result<Done> {
    let mut record = Record::read(tx)?;
    if !record.shown.url.is_empty() {
        record.shown.url = ids::url(tx, &req.id);
    }
    record.shown.id = req.id;
    tx.put(&FUNCTION, &record).map(|()| Done {})
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    if let Some(mut record) = tx.get(&FUNCTION)? {
        subscription::end(tx, &mut record)?;
        let Func { id, name, .. } = record.shown;
        ids::send_binding(tx, BindRequest { id, name, ..BindRequest::default() })?;
    }
    tx.delete_all().map(|()| DeleteResponse {})
}

/// Registers the function again with its public id and its topic, which may have lost it.
pub fn register_again(tx: &mut Tx) -> Result<Vec<String>> {
    let Some(record) = tx.get(&FUNCTION)? else { return Ok(vec![]) };
    subscription::renew_after_loss(tx, &record)?;
    let (Func { id, name, .. }, account) = (record.shown, tx.scope().caller.to_string());
    ids::send_binding(tx, BindRequest { id, name, account, is_used: true })?;
    Ok(vec![])
}

pub fn append(tx: &mut Tx, req: AppendRequest) -> Result<Done> {
    // Only the node's router retries this call, never a client, so its stored reply can expire sooner than usual.
    tx.keep_reply_until(tx.now().plus(std::time::Duration::from_secs(600)));
    Record::append_log(tx, req.lines).map(|()| Done {})
}
