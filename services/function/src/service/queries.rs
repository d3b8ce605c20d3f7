//! The endpoints that only read.

use super::rows::*;
use crate::api::*;
use guest::code::{Code, Piece};
use guest::deployments::uploads::UPLOADS;
use guest::deployments::{CONTENT, Deployed, LOG, open_settings};
use guest::directory::{REGIONS, normal};
use guest::engine::Language;
use guest::logs::{self, LogLines};
use guest::settings::language;
use sdk::blob;
use sdk::prelude::*;
use service_support_common::inner::{self, as_own};

pub fn describe(view: &View, _: DescribeRequest) -> Result<DescribeResponse> {
    let (record, version) = Record::load(view, 0)?;
    let mut function = record.shown.env_vars(open_settings(view, &version.settings)?.env);
    if language(&function.runtime) != Some(Language::Wasm) && version.code.bytes <= SOURCE_BYTES_MAX as u64 {
        function.source = charset::decode(&blob::read_all(view, &CONTENT, &UPLOADS, &version.code)?, None).into();
    }
    Ok(DescribeResponse { function })
}

pub fn list() -> Listing<ListRequest, Record> {
    Listing::of(&FUNCTION, |_, record, _| Some(record.shown))
}

pub fn regions(_: &NodeContext, _: RegionsRequest) -> Result<RegionsResponse> {
    Ok(RegionsResponse { regions: REGIONS.map(String::from).into() })
}

pub fn runtimes(_: &NodeContext, _: RuntimesRequest) -> Result<RuntimesResponse> {
    Ok(RuntimesResponse { runtimes: ["js", "ts", "wasm", "nodejs16"].map(String::from).into() })
}

pub fn versions(view: &View, _: VersionsRequest) -> Result<VersionsResponse> {
    let current = Record::read(view)?.shown.version;
    let usable = Record::versions(view)?.into_iter().filter(|(_, stored)| stored.is_usable);
    let shown = |(version, stored): (i32, StoredVersion)| Version {
        version,
        created: stored.created,
        bytes: stored.code.bytes as i64,
        current: version == current,
    };
    Ok(VersionsResponse { versions: usable.map(shown).collect() })
}

pub fn load(view: &View, req: LoadRequest) -> Result<Loaded> {
    let (record, version) = Record::load(view, req.version)?;
    Ok(Loaded {
        function: record.shown,
        settings: open_settings(view, &version.settings)?,
        code: Code::of(&version.code),
        revision: record.revision,
        request_id: record.request_id,
    })
}

pub fn read_code(view: &View, req: ReadCodeRequest) -> Result<Piece> {
    let found = Record::versions(view)?.into_iter().find(|(_, version)| Code::of(&version.code).digest == req.digest);
    let (_, version) = found.ok_or_else(|| NOT_FOUND.because("the version has been deleted"))?;
    Ok(Piece::default().content(Bytes(blob::read(view, &CONTENT, &UPLOADS, &version.code, req.at)?)))
}

pub fn logs(view: &View, req: LogsRequest) -> Result<LogsResponse> {
    Ok(LogsResponse { logs: Record::read_log(view, &req.logs_type)? })
}

pub fn read_log(view: &View, req: ReadLogRequest) -> Result<LogLines> {
    Record::read(view)?;
    logs::after(view, &LOG, req.after.unsigned_abs())
}

pub async fn tail(cx: Cx, req: TailRequest, mut out: Sink<LogLine>) -> Result<()> {
    let mut next = ReadLogRequest { name: normal(&req.name), after: req.after };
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
