//! The handlers that take a picture, process it in the CPU pool, and return or store the result. They check everything
//! that does not need the picture first.

use super::edit::{Edit, Encoded, check_inline};
use super::{detect, public};
use crate::api::*;
use sdk::blob::PIECE_BYTES;
use sdk::fetch::{ANSWER_TOO_LARGE, Fetch};
use sdk::prelude::*;
use sdk::public::Route;
use service_support_common::inner;
use service_support_picture::{self as picture, BYTES_MAX, Footprint, Format, Kind, WorkMemory};
use service_support_rules::{Writable, cover, may_be_public};

enum Source {
    File(Vec<u8>),
    Fetched(Vec<u8>),
    Base64(String),
}

impl Source {
    async fn of(cx: &Cx, file: Bytes, base64: String, url: &str) -> Result<Source> {
        match (file.0.is_empty(), base64.is_empty(), url.is_empty()) {
            (false, ..) => Ok(Source::File(file.0)),
            (_, false, _) => Ok(Source::Base64(base64)),
            (.., false) => fetch(cx, url).await.map(Source::Fetched),
            _ => Err(MISSING_SOURCE.because("file, base64 or url param is required")),
        }
    }

    /// Runs `work` on the file in the CPU pool, where base64 is decoded too.
    async fn process<T: Send + 'static>(
        self,
        cx: &Cx,
        work: impl Fn(&[u8], &WorkMemory) -> Result<T> + Send + Sync + 'static,
    ) -> Result<T> {
        let memory = WorkMemory::of(cx);
        let input = match &self {
            Source::File(file) => memory.wait(cx, Kind::Input, file.len() as u64).await?,
            Source::Fetched(file) => memory.hold_fetched(cx, file.len() as u64).await?,
            Source::Base64(text) => memory.wait(cx, Kind::Input, text.len() as u64).await?,
        };
        let run = move |memory: &WorkMemory| {
            let _input = &input;
            match &self {
                Source::File(file) | Source::Fetched(file) => work(file, memory),
                Source::Base64(text) => work(&picture::from_base64(text)?, memory),
            }
        };
        memory.compute(cx, run).await?
    }
}

async fn fetch(cx: &Cx, url: &str) -> Result<Vec<u8>> {
    let has_scheme = url.split_once("://").is_some_and(|(front, _)| !front.contains(['/', '?']));
    let url = if has_scheme { url.into() } else { format!("https://{url}") };
    match cx.fetch(Fetch { max_body: BYTES_MAX, ..Fetch::get(url) }).await {
        Ok(answer) if answer.status == 200 => Ok(answer.body),
        Ok(answer) => Err(FETCH_FAILED.because(format!("failed to fetch url: {}", answer.status))),
        Err(error) if error.is(&ANSWER_TOO_LARGE) => Err(TOO_LARGE.because("image over 15 MB")),
        Err(error) if matches!(error.code, 502 | 504) => {
            Err(FETCH_FAILED.because(format!("failed to fetch url: {}", error.detail)))
        }
        Err(error) => Err(error),
    }
}

pub async fn upload(cx: Cx, req: UploadRequest) -> Result<UploadResponse> {
    upload_as(&cx, req, None).await
}

/// `terms` holds the limits that the rules set for an end user. It is `None` for every other caller.
pub async fn upload_as(cx: &Cx, req: UploadRequest, terms: Option<Writable>) -> Result<UploadResponse> {
    check_name(cx, &req.name, terms).await?;
    let source = Source::of(cx, req.file, req.base64, &req.url).await?;
    let check = move |file: &[u8], memory: &WorkMemory| {
        Encoded::checked(if req.strip_metadata { strip_metadata(file, memory)? } else { file.to_vec() }, memory)
    };
    let mut encoded = source.process(cx, check).await?;
    (encoded.details.private, encoded.details.variants) = (req.private, req.variants);
    Ok(UploadResponse { url: keep(cx, req.name, encoded, req.ttl, terms).await? })
}

fn strip_metadata(file: &[u8], memory: &WorkMemory) -> Result<Vec<u8>> {
    // Only a TIFF has to be decoded and re-encoded to strip its metadata, so only a TIFF reserves memory.
    let tiff = Footprint::of(file).ok().filter(|footprint| footprint.format == "tiff");
    let _reserved = tiff.map(|tiff| tiff.reserve(memory, tiff.to_edit(1, tiff.size))).transpose()?;
    picture::strip_metadata(file)
}

pub async fn resize(cx: Cx, req: ResizeRequest) -> Result<ResizeResponse> {
    resize_as(&cx, req, None).await
}

pub async fn resize_as(cx: &Cx, req: ResizeRequest, terms: Option<Writable>) -> Result<ResizeResponse> {
    if Edit::of(&req)?.is_empty() {
        return Err(BAD_EDIT.because("width: give a width, a height, cropOptions or another change"));
    }
    change(cx, req, terms).await
}

pub async fn convert(cx: Cx, req: ConvertRequest) -> Result<ConvertResponse> {
    convert_as(&cx, req, None).await
}

pub async fn convert_as(cx: &Cx, req: ConvertRequest, terms: Option<Writable>) -> Result<ConvertResponse> {
    let ConvertRequest { file, base64, url, name, output_url, quality } = req;
    let unchanged = ResizeRequest { file, base64, url, name, output_url, quality, ..Default::default() };
    change(cx, unchanged, terms).await.map(|ResizeResponse { base64, url }| ConvertResponse { base64, url })
}

async fn change(cx: &Cx, req: ResizeRequest, terms: Option<Writable>) -> Result<ResizeResponse> {
    check_name(cx, &req.name, terms).await?;
    // A dot in the name of a folder does not start an extension.
    let extension = req.name.rsplit_once('.').filter(|(_, extension)| !extension.contains('/'));
    let format = extension.map(|(_, extension)| Format::parse("name", extension)).transpose()?;
    let edit = Edit::of(&req)?;
    let source = Source::of(cx, req.file, req.base64, &req.url).await?;
    let encoded = source.process(cx, move |file, memory| edit.apply(file, format, memory)).await?;
    if req.output_url {
        return Ok(ResizeResponse { url: keep(cx, req.name, encoded, 0, terms).await?, base64: String::new() });
    }
    check_inline(&encoded)?;
    // M3O's clients strip the exact prefix of the data URL, so it must have `jpg` for `jpeg` and a space after the
    // comma.
    let url = picture::data_url(&encoded.details.content_type.replace("jpeg", "jpg"), &encoded.file);
    Ok(ResizeResponse { base64: url.replacen(',', ", ", 1), url: String::new() })
}

pub async fn detect(cx: Cx, req: DetectRequest) -> Result<DetectResponse> {
    let source = Source::of(&cx, req.file, req.base64, &req.url).await?;
    source.process(&cx, detect::describe).await
}

/// Stores a picture and returns its URL. Ids are generated by commands, whose replies are stored, so that a retry uses
/// the same ids and makes the same calls (P12).
async fn keep(cx: &Cx, mut name: String, encoded: Encoded, ttl: i64, terms: Option<Writable>) -> Result<String> {
    let Encoded { file, mut details } = encoded;
    picture::check_bytes(&file)?;
    if let Some(terms) = terms {
        terms.check_size(file.len() as i64, TOO_LARGE)?;
    }
    if name.is_empty() {
        let id = cx.call(DrawRequest {}).await.map_err(inner::as_own)?.id;
        name = format!("{id}.{}", details.content_type.trim_start_matches("image/"));
    }
    // The flag keeps the picture private if its rule is removed later.
    details.private = match terms {
        _ if details.private => true,
        Some(terms) => !terms.may_be_public,
        None => !may_be_public(&public::rules(cx).await?, &name),
    };
    let mut upload = String::new();
    for (at, part) in (0..).step_by(PIECE_BYTES).zip(file.chunks(PIECE_BYTES)) {
        let last = (at + part.len() == file.len()).then(|| details.clone());
        let put = PutRequest { name: name.clone(), upload, at: at as i64, part: Bytes(part.into()), last, ttl };
        upload = cx.call(put).await.map_err(inner::as_own)?.id;
    }
    let version = upload;
    Ok(public::address(cx, &name, &version, details.private))
}

/// Validates a name. It may contain slashes only if an access rule covers it, because applications that set no rules
/// may rely on such names being rejected.
async fn check_name(cx: &Cx, name: &str, terms: Option<Writable>) -> Result<()> {
    let has_slash = name.contains('/');
    if name.contains('\\') || !Route::carries(name) || (has_slash && name.split('/').any(str::is_empty)) {
        return Err(BAD_NAME.because("name: must not contain \\, control characters, or an empty, `.` or `..` segment"));
    }
    if has_slash && terms.is_none() && !is_covered(cx, name).await? {
        return Err(BAD_NAME.because("name: must not contain / unless a rule of image.SetRules covers it"));
    }
    Ok(())
}

async fn is_covered(cx: &Cx, name: &str) -> Result<bool> {
    Ok(cover(&inner::call(cx, ReadRulesRequest {}).await?.rules, name))
}
