//! The rows of a class, and the commands and queries that use them.

use super::rows::{fresh, keep_reply_briefly};
use crate::api::runs::{PinRequest, PinnedVersion, Pins, ReadPinsRequest, workflow_name};
use crate::api::*;
use guest::code::{Code, Piece, digest};
use guest::deployments::{CONTENT, Deployed, Fields, LOG, VERSIONS_KEPT, open_settings, seal_settings};
use guest::logs::{self, LogLines};
use sdk::blob::{self, Blob};
use sdk::prelude::*;
use service_support_common::inner::{self, as_own};

pub static CLASS: Row<ClassRecord> = Row::new("class").large();
pub static VERSIONS: Table<u32, StoredVersion> = Table::new("versions").large();
/// When each pinned run of a workflow began to need a version, by that version and its id.
pub static PINS: Table<(u32, String), Time> = Table::new("pins");

/// The runtime of a class that workers run.
pub const WORKER: &str = "worker";
/// The key under which all of a class's scripts are stored in [`CONTENT`].
const SCRIPTS: u32 = 0;
const PINS_SHOWN: usize = 20;

api_types! {
    /// The record of a class.
    pub struct ClassRecord {
        pub shown: Class,
        pub newest: i32,
        pub status: String,
        pub error: String,
        pub revision: String,
        pub request_id: String,
        pub concurrency: u32,
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredVersion {
    code: Blob,
    /// The encrypted settings. Their environment variables may hold secrets.
    settings: Bytes,
    shape: Shape,
    created: Time,
}

impl Deployed for ClassRecord {
    type Version = StoredVersion;
    const NOUN: &'static str = "class";
    const ACTIVE: &'static str = "Deployed";
    const ROW: &'static Row<ClassRecord> = &CLASS;
    const VERSIONS: &'static Table<u32, StoredVersion> = &VERSIONS;

    fn read(rows: &impl Read) -> Result<ClassRecord> {
        rows.get(&CLASS)?.ok_or_else(|| CLASS_NOT_FOUND.because(format!("the class {} is not deployed", name(rows))))
    }

    fn fields(&mut self) -> Fields<'_> {
        let ClassRecord { shown: Class { version, updated, .. }, newest, status, error, revision, request_id, .. } =
            self;
        Fields { version, newest, status, error, updated, revision, request_id }
    }

    fn in_progress(&self) -> Option<String> {
        None
    }

    fn show(&mut self, tx: &Tx, version: &StoredVersion) -> Result<()> {
        let (shown, settings) = (&mut self.shown, open_settings(tx, &version.settings)?);
        let (limits, Shape { methods, open, state_version, .. }) = (settings.limits(), version.shape.clone());
        shown.release = settings.release;
        (shown.timeout, shown.memory) = (limits.wall.as_secs() as i32, (limits.memory_bytes >> 20) as i32);
        (shown.runtime, shown.scopes, shown.digest) =
            (settings.runtime, settings.scopes, Code::of(&version.code).digest);
        (shown.methods, shown.open, shown.state_version) = (methods, open, state_version);
        self.concurrency = version.shape.concurrency;
        Ok(())
    }

    fn is_usable(_: &StoredVersion) -> bool {
        true
    }

    fn delete_content(tx: &mut Tx, version: &StoredVersion, _: &[(i32, StoredVersion)]) {
        tx.delete_blob(&CONTENT, &SCRIPTS, &version.code);
    }

    /// Also keeps the versions that pinned runs need. The newest version must be the one in use.
    fn prune(&mut self, tx: &mut Tx) -> Result<()> {
        for (number, version) in Self::versions(tx)?.into_iter().skip(VERSIONS_KEPT) {
            if tx.scan(&PINS).only(&number.unsigned_abs()).first()?.is_none() {
                tx.delete_at(&VERSIONS, &number.unsigned_abs())?;
                Self::delete_content(tx, &version, &[]);
            }
        }
        Ok(())
    }
}

fn name(rows: &impl Read) -> &str {
    rows.key().trim_start_matches('/')
}

pub fn store(tx: &mut Tx, req: StoreRequest) -> Result<Class> {
    keep_reply_briefly(tx);
    let mut record = if tx.get(&CLASS)?.is_some() {
        let (record, old) = ClassRecord::load(tx, 0)?;
        let is_same = record.shown.digest == digest(req.source.as_bytes()) && old.shape == req.shape;
        if is_same && open_settings(tx, &old.settings)? == req.settings {
            return Ok(record.shown);
        }
        ClassRecord::unchanged(tx, &req.revision)?
    } else {
        ClassRecord::default().shown(Class::default().name(name(tx).into()).created(tx.now()))
    };
    let (code, settings) = (tx.put_blob(&CONTENT, &SCRIPTS, req.source.as_bytes())?, seal_settings(tx, &req.settings)?);
    let version = StoredVersion { code, settings, shape: req.shape, created: tx.now() };
    let note = format!("stored {} bytes for the runtime {}", version.code.bytes, req.settings.runtime);
    let number = record.add_version(tx, &version, String::new(), &note)?;
    record.activate(tx, number, &version)?;
    record.prune(tx)?;
    record.write_changed(tx).map(|()| record.shown)
}

pub fn switch(tx: &mut Tx, req: SwitchRequest) -> Result<RollbackResponse> {
    keep_reply_briefly(tx);
    let mut record = ClassRecord::unchanged(tx, &req.revision)?.request_id(req.request_id);
    let version = ClassRecord::read_version(tx, req.version)?;
    record.activate(tx, req.version, &version)?;
    record.write_changed(tx).map(|()| RollbackResponse { version: req.version })
}

pub fn pin(tx: &mut Tx, req: PinRequest) -> Result<Done> {
    tx.delete_at(&PINS, &(req.from, req.id.clone()))?;
    if tx.get_at(&VERSIONS, &req.to)?.is_some() {
        tx.put_at(&PINS, &(req.to, req.id), &tx.now())?;
    }
    Ok(Done {})
}

pub fn pins(view: &View, _: ReadPinsRequest) -> Result<Pins> {
    let mut versions = vec![];
    for (version, stored) in ClassRecord::versions(view)? {
        let pins = view.scan(&PINS).only(&version.unsigned_abs()).take(PINS_SHOWN + 1)?;
        if !pins.is_empty() {
            let more = pins.len() > PINS_SHOWN;
            let runs = pins.into_iter().take(PINS_SHOWN).map(|((_, id), _)| id).collect();
            versions.push(PinnedVersion { version, scopes: open_settings(view, &stored.settings)?.scopes, runs, more });
        }
    }
    Ok(Pins { versions })
}

pub fn delete(tx: &mut Tx, _: DeleteClassRequest) -> Result<DeleteResponse> {
    tx.delete_all().map(|()| DeleteResponse {})
}

pub fn list() -> Listing<ClassesRequest, ClassRecord> {
    Listing::of(&CLASS, |entity, record, _| (!is_workflow(entity)).then_some(record.shown))
}

pub fn describe(view: &View, _: DescribeRequest) -> Result<DescribeResponse> {
    let (record, current) = ClassRecord::load(view, 0)?;
    let shown = |(version, stored): (i32, StoredVersion)| ClassVersion {
        version,
        created: stored.created,
        bytes: stored.code.bytes as i64,
        current: version == record.shown.version,
    };
    Ok(DescribeResponse {
        source: String::from_utf8_lossy(&blob::read_all(view, &CONTENT, &SCRIPTS, &current.code)?).into(),
        env_vars: open_settings(view, &current.settings)?.env,
        versions: ClassRecord::versions(view)?.into_iter().map(shown).collect(),
        class: record.shown,
    })
}

pub fn read(view: &View, req: LoadRequest) -> Result<Loaded> {
    let (record, version) = ClassRecord::load(view, req.version)?;
    let settings = open_settings(view, &version.settings)?;
    Ok(Loaded {
        class: record.shown,
        settings,
        code: Code::of(&version.code),
        revision: record.revision,
        request_id: record.request_id,
        concurrency: record.concurrency,
    })
}

/// Reads the version of a class that is in use.
pub async fn load(cx: &Cx, class: &str) -> Result<Loaded> {
    inner::call(cx, LoadRequest::default().entity(class_id(class))).await
}

/// Works like [`load`], but returns `None` for a class that does not exist.
pub async fn find(cx: &Cx, class: &str) -> Result<Option<Loaded>> {
    if_deployed(load(cx, class).await)
}

/// Replaces the error for a class that does not exist with `None`.
pub fn if_deployed<T>(loaded: Result<T>) -> Result<Option<T>> {
    match loaded {
        Err(error) if error.is(&CLASS_NOT_FOUND) => Ok(None),
        loaded => loaded.map(Some),
    }
}

pub fn read_code(view: &View, req: ReadCodeRequest) -> Result<Piece> {
    let found = ClassRecord::versions(view)?.into_iter().find(|(_, one)| Code::of(&one.code).digest == req.digest);
    let (_, version) = found.ok_or_else(|| NOT_FOUND.because("the version has been deleted"))?;
    Ok(Piece::default().content(Bytes(blob::read(view, &CONTENT, &SCRIPTS, &version.code, req.at)?)))
}

pub fn append(tx: &mut Tx, mut req: AppendRequest) -> Result<Done> {
    keep_reply_briefly(tx);
    if let Some(record) = tx.get(&CLASS)? {
        super::notices::drop_logged(tx, record.shown.updated, &mut req.lines)?;
    }
    ClassRecord::append_log(tx, req.lines).map(|()| Done {})
}

/// Returns the request that appends an actor's log lines to the log of its class. Each line is a level and a text.
pub fn append_log(class: &str, key: &str, lines: Vec<(String, String)>) -> AppendRequest {
    let lines = lines.into_iter().map(|(level, text)| (level, format!("[{key}] {text}")));
    AppendRequest { entity: class_id(class), lines: logs::lines(lines.collect()) }
}

/// Adds lines to the log. A failure is ignored, because it does not change what the actor has done.
pub async fn log(cx: &Cx, class: &str, key: &str, lines: Vec<(String, String)>) {
    if !lines.is_empty() {
        let _ = fresh(cx).call(append_log(class, key, lines)).await;
    }
}

pub fn logs(view: &View, req: LogsRequest) -> Result<LogsResponse> {
    Ok(LogsResponse { logs: <ClassRecord as Deployed>::read_log(view, &req.logs_type)? })
}

pub fn read_log(view: &View, req: ReadLogRequest) -> Result<LogLines> {
    ClassRecord::read(view)?;
    logs::after(view, &LOG, req.after.unsigned_abs())
}

pub async fn tail(cx: Cx, req: TailRequest, mut out: Sink<LogLine>) -> Result<()> {
    let mut next = ReadLogRequest { entity: class_id(&req.class), after: req.after };
    let mut lines = inner::call(&cx, next.clone()).await?.lines;
    out.live();
    loop {
        for line in lines {
            next.after = line.number;
            if out.send(line).await.is_err() {
                return Ok(());
            }
        }
        let Ok(more) = out.unless_closed(cx.follow(next.clone(), &LogLines::default())).await else { return Ok(()) };
        lines = more.map_err(as_own)?.lines;
    }
}

/// Returns whether a class, or the entity of a class or an actor, belongs to a workflow.
pub fn is_workflow(name: &str) -> bool {
    workflow_name(name).is_some()
}
