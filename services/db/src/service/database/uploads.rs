//! The endpoints that store and read the content of a record's [files].
//!
//! A file is *reserved* before any of it is stored, so the collector knows every object. It is *confirmed* once its
//! object is complete, and only then can a record take it.

use super::files::{self, FILES, FOLDER, File, State, collector, links};
use super::integrity::history_rows;
use super::limits::READ_BUDGET;
use super::rules::permissions;
use super::schema::file_fields::FileField;
use super::schema::{Schema, Setter, TableSchema, catalog, rates};
use crate::api::inner::*;
use crate::api::record_files::*;
use crate::api::*;
use crate::service::access::{self, hide_table, not_allowed};
use crate::service::query::{self, NEVER, rule};
use crate::service::table::part;
use sdk::blob::PIECE_BYTES;
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;
use sdk::public::Served;
use sdk::{Audience, EndUser};
use service_support_common::inner::call;
use sha2::{Digest, Sha256};

const UPLOAD_ERRORS: &[Reason] = &[
    BAD_TABLE,
    BAD_FILE,
    FILE_TOO_LARGE,
    NO_DATABASE,
    NO_TABLE,
    NOT_FOUND,
    NOT_ALLOWED,
    RESTORING,
    guest::rates::LIMIT_REACHED,
];
const READ_ERRORS: &[Reason] =
    &[BAD_TABLE, BAD_ID, NO_DATABASE, NO_TABLE, NOT_FOUND, NOT_ALLOWED, RESTORING, MIGRATING, NEEDS_INDEX];

pub fn register(service: Service) -> Service {
    service
        .row(&FOLDER)
        .row(&files::NEXT_FOLDER)
        .table(&FILES)
        .table(&files::HOLDERS)
        .table(&collector::QUEUE)
        .row(&collector::SWEEP)
        .handler(|cx, req| store(cx, None, req))
        .handler(|cx, req| begin(cx, None, req))
        .handler(|cx, req| finish(cx, None, req))
        .handler(|cx, req| read(cx, None, req))
        .command(reserve)
        .query(locate)
        .command(confirm)
        .command(collector::collect)
        .ignore_in_retries(|req: &mut ReserveFileRequest| {
            req.reader = req.reader.take().map(|reader| Reader::default().user(reader.user));
        })
        .ignore_in_retries(|req: &mut ConfirmFileRequest| (req.content_type, req.size) = Default::default())
        .user_handler(Audience::Anybody, |cx, user, req| store(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| begin(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| finish(cx, Some(user), req))
        .user_handler(Audience::Anybody, |cx, user, req| read(cx, Some(user), req))
        .refuses::<StoreFileRequest>(UPLOAD_ERRORS)
        .refuses::<BeginUploadRequest>(UPLOAD_ERRORS)
        .refuses::<FinishUploadRequest>([UPLOAD_ERRORS, &[UPLOAD_INCOMPLETE]].concat().leak())
        .refuses::<ReadFileRequest>(READ_ERRORS)
}

async fn store(cx: Cx, user: Option<EndUser>, req: StoreFileRequest) -> Result<StoreFileResponse> {
    let StoreFileRequest { table, field, name, content } = req;
    let upload = BeginUploadRequest { table: table.clone(), field, name, size: content.0.len() as i64 };
    let digest = Bytes(Sha256::digest(&content.0).to_vec());
    let id = ask_to_reserve(&cx, user.as_ref(), upload, digest).await?.id;
    let file = match ask_to_locate(&cx, user.as_ref(), &table, "", id.clone()).await {
        Err(error) if error.is(&NOT_FOUND) => return earlier_reply(&cx, table, id).await,
        located => located?,
    };
    // A retry must not replace a picture whose metadata has been removed.
    if !file.is_confirmed {
        call(&cx.under(" content"), WriteRecordFileRequest { name: file.object.clone(), content }).await?;
    }
    complete(&cx, user.is_some(), table, file).await
}

async fn begin(cx: Cx, user: Option<EndUser>, req: BeginUploadRequest) -> Result<BeginUploadResponse> {
    let FileLocation { id, object, max_bytes, .. } = ask_to_reserve(&cx, user.as_ref(), req, Bytes::default()).await?;
    let url = call(&cx, OpenRecordFileRequest { name: object, max_bytes }).await?.url;
    Ok(BeginUploadResponse { id, url })
}

async fn finish(cx: Cx, user: Option<EndUser>, req: FinishUploadRequest) -> Result<StoreFileResponse> {
    match ask_to_locate(&cx, user.as_ref(), &req.table, "", req.id.clone()).await {
        Err(error) if error.is(&NOT_FOUND) => earlier_reply(&cx, req.table, req.id).await,
        located => complete(&cx, user.is_some(), req.table, located?).await,
    }
}

/// Answers a retry whose file has been used and deleted since, so that the retry of its write finds its own reply too.
/// A confirmation without a type gets the stored reply of this request id, and otherwise `not_found`.
async fn earlier_reply(cx: &Cx, table: String, id: String) -> Result<StoreFileResponse> {
    call(cx, ConfirmFileRequest::default().table(table).id(id)).await
}

/// Confirms a file whose object should be complete. An end user's picture loses its metadata first.
async fn complete(cx: &Cx, is_of_end_user: bool, table: String, file: FileLocation) -> Result<StoreFileResponse> {
    let incomplete = || UPLOAD_INCOMPLETE.refuse("the file has not arrived in full: send the rest to its link");
    // The number of these reads differs between attempts, and must not shift the request id of the confirmation.
    let reads = cx.under(" reads");
    let mut object = piece(&reads, &file.object, i64::MAX).await?.ok_or_else(incomplete)?;
    if is_of_end_user && !file.is_confirmed && object.content_type.starts_with("image/") {
        let name = file.object.rsplit('/').next().unwrap_or_default();
        let unreadable = |error: Error| match error.is_refusal() {
            true => BAD_FILE.because(format!("the picture {name} cannot be read: {}", error.detail)),
            false => error,
        };
        let strip = StripRecordFileRequest { name: file.object.clone() };
        call(&cx.under(" metadata"), strip).await.map_err(unreadable)?;
        object = piece(&reads, &file.object, i64::MAX).await?.ok_or_else(incomplete)?;
    }
    let Served { content_type, size, .. } = object;
    call(cx, ConfirmFileRequest { table, id: file.id, content_type, size: size as i64 }).await
}

async fn read(cx: Cx, user: Option<EndUser>, req: ReadFileRequest) -> Result<ReadFileResponse> {
    let object = ask_to_locate(&cx, user.as_ref(), &req.table, &req.id, req.file).await?.object;
    let mut reply = ReadFileResponse::default().more(true);
    while reply.more && reply.content.0.len() + PIECE_BYTES <= READ_BYTES_MAX {
        let at = req.offset + reply.content.0.len() as i64;
        let next = piece(&cx, &object, at).await?.ok_or_else(no_file)?;
        reply.more = at.unsigned_abs() + (next.content.0.len() as u64) < next.size;
        reply.content.0.extend(next.content.0);
    }
    Ok(reply)
}

/// Returns `None` if the object does not exist.
async fn piece(cx: &Cx, object: &str, at: i64) -> Result<Option<Served>> {
    match call(cx, ReadRecordFileRequest { name: object.into(), at }).await {
        Err(error) if error.is_refusal() && error.code == 404 => Ok(None),
        served => served.map(Some),
    }
}

async fn ask_to_reserve(
    cx: &Cx,
    user: Option<&EndUser>,
    upload: BeginUploadRequest,
    digest: Bytes,
) -> Result<FileLocation> {
    access::table(user, upload.table.clone())?;
    let reader = user.map(|user| access::reader(user).ip(user.ip.clone()));
    let reserved = call(cx, ReserveFileRequest { upload, reader, digest }).await;
    reserved.map_err(|error| if user.is_some() { hide_table(error) } else { error })
}

async fn ask_to_locate(cx: &Cx, user: Option<&EndUser>, table: &str, record: &str, id: String) -> Result<FileLocation> {
    access::table(user, table.into())?;
    let request =
        LocateFileRequest { table: table.into(), record: record.into(), id, reader: user.map(access::reader) };
    call(cx, request).await.map_err(|error| if user.is_some() { hide_table(error) } else { error })
}

fn no_file() -> Error {
    NOT_FOUND.because("there is no such file")
}

fn file_field<'a>(table: &'a TableSchema, field: &str) -> Result<&'a FileField> {
    let missing = || BAD_FILE.because(format!("{field}: is not a file field of {}. List it in `files`", table.name));
    table.files.get(table.declared.current(field)).ok_or_else(missing)
}

fn reserve(tx: &mut Tx, ReserveFileRequest { upload, reader, .. }: ReserveFileRequest) -> Result<FileLocation> {
    let BeginUploadRequest { table, field, name, size } = upload;
    let schema = catalog::load_for(tx, &table)?;
    let table = catalog::defined(tx, &schema, &table)?;
    if let Some(reader) = &reader {
        if !may_upload(&schema, table, &field, reader)? {
            return Err(not_allowed());
        }
        rates::count_upload(tx, table, reader)?;
    }
    let declared = file_field(table, &field)?;
    if let Some(problem) = declared.size_problem(size) {
        return Err(FILE_TOO_LARGE.because(format!("{field}: {name} {problem}")));
    }
    if tx.get(&FOLDER)?.is_none() {
        let folder = tx.random();
        tx.put(&FOLDER, &folder)?;
    }
    let id = tx.new_id();
    let object = files::object(&files::folder(tx)?, &id, &name);
    let (uploader, state) = (reader.map(|reader| reader.user), State::Uploading(table.name.clone(), field));
    tx.put_at(&FILES, &id, &File { name, content_type: String::new(), size: 0, uploader, state })?;
    // The file can arrive until its link expires, and then waits as long again.
    collector::queue(tx, &id, tx.now().plus(2 * UPLOAD_LIFETIME))?;
    Ok(FileLocation { id, object, max_bytes: declared.max_bytes, is_confirmed: false })
}

/// No record is known yet, so this only turns away those whom no rule could let write the field.
fn may_upload(schema: &Schema, table: &TableSchema, field: &str, reader: &Reader) -> Result<bool> {
    if matches!(table.fields.get(table.declared.current(field)), Some(Setter::Server)) {
        return Ok(false);
    }
    for text in [&table.rules.create, &table.rules.update] {
        let parsed = permissions::parse(schema, text, &permissions::user_of(reader))?;
        // A visitor is in no lookup that depends on the user.
        let of_user = |name: &String| schema.source.lookups[name].as_str().is_some_and(|text| text.contains("$user"));
        let needs_user = reader.user.is_empty() && rule::lookups(&parsed).iter().all(of_user);
        let rule = if needs_user { rule::bind(parsed, &mut |_| Ok(rule::keys(&[])))? } else { query::simplify(parsed) };
        if rule != NEVER {
            return Ok(true);
        }
    }
    Ok(false)
}

fn locate(view: &View, LocateFileRequest { table, record, id, reader }: LocateFileRequest) -> Result<FileLocation> {
    let schema = catalog::load_for(view, &table)?;
    let table = catalog::defined(view, &schema, &table)?;
    if record.is_empty() {
        let uploader = reader.map(|reader| reader.user);
        let file = view.get_at(&FILES, &id)?.filter(|file| file.uploader == uploader).ok_or_else(no_file)?;
        let object = files::object(&files::folder(view)?, &id, &file.name);
        return Ok(FileLocation {
            id,
            object,
            max_bytes: 0,
            is_confirmed: !matches!(file.state, State::Uploading(..)),
        });
    }
    let record = part::record(&view.read_section(&table.name), &record)?.ok_or_else(no_file)?;
    if let Some(user) = reader.as_ref().map(permissions::user_of)
        && !permissions::may_read(view, &schema, &user, (table, &record), &mut { READ_BUDGET })?
    {
        return Err(no_file());
    }
    let object = links::held_object(view, &history_rows::key_of(&table.name, &record), &id)?.ok_or_else(no_file)?;
    Ok(FileLocation { id, object, max_bytes: 0, is_confirmed: true })
}

fn confirm(
    tx: &mut Tx,
    ConfirmFileRequest { id, content_type, size, .. }: ConfirmFileRequest,
) -> Result<StoreFileResponse> {
    let schema = catalog::load(tx)?;
    let mut file = tx.get_at(&FILES, &id)?.filter(|_| !content_type.is_empty()).ok_or_else(no_file)?;
    if let State::Uploading(table, field) = &file.state {
        let declared = file_field(catalog::defined(tx, &schema, table)?, field)?;
        if let Some(problem) = declared.type_problem(&content_type) {
            return Err(BAD_FILE.because(format!("{field}: {} {problem}", file.name)));
        }
        file = File { content_type, size, state: State::Uploaded, ..file };
        tx.put_at(&FILES, &id, &file)?;
    }
    let value = file.value(&id).as_object().cloned().unwrap_or_default();
    Ok(StoreFileResponse { file: JsonObject(value) })
}
