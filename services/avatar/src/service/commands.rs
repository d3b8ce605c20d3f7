//! The handlers that turn a name into a picture file. This service stores nothing itself.

use super::drawing::NameRng;
use super::{face, patterns};
use crate::api::*;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use sdk::prelude::*;
use sdk::public::{PublicRequest, Route, Served};
use service_image::{DrawRequest, UploadRequest};
use service_support_picture::{Color, Format, QUALITY, data_url};
use sha2::{Digest, Sha256};

pub static AVATAR: Route = Route::shared("avatar");

pub async fn generate(cx: Cx, req: GenerateRequest) -> Result<GenerateResponse> {
    if req.upload && req.format == "svg" {
        return Err(BAD_OPTION.because("upload: an SVG avatar cannot be uploaded"));
    }
    let seed = match (req.username.is_empty(), req.upload) {
        (false, _) => req.username.clone(),
        // The random seed comes from a command, whose reply is stored, so that a retried call uploads the same bytes
        // (P12).
        (true, true) => cx.call(DrawRequest {}).await.map_err(not_uploaded)?.id,
        (true, false) => sdk::hex(&cx.node_context().random::<8>()),
    };
    let (rng, upload) = (NameRng::of(&seed), req.upload);
    let (format, file) = cx.compute(move || draw(&req, rng)).await??;
    let (base64, mut url) = (data_url(&format!("image/{format}"), &file), String::new());
    if upload {
        let upload = UploadRequest { name: file_name(&seed, format), file: Bytes(file), ..Default::default() };
        url = cx.call(upload).await.map_err(not_uploaded)?.url;
    }
    Ok(GenerateResponse { url, base64 })
}

/// Errors from the cluster pass through unchanged, because they tell the caller whether to retry.
fn not_uploaded(error: Error) -> Error {
    match error.is_refusal() {
        true => UPLOAD_FAILED.because(format!("upload avatar image error: {}", error.detail)),
        false => Error { id: String::new(), ..error },
    }
}

/// Draws the avatar, and returns its media subtype, such as `svg+xml`, and the bytes of the file.
fn draw(req: &GenerateRequest, mut rng: NameRng) -> Result<(&'static str, Vec<u8>)> {
    let background = Color::parse("background", &req.background)?;
    let drawing = match req.style {
        Style::Face => face::draw(&mut rng, background, &req.gender),
        Style::Initials => patterns::initials(&mut rng, background, &req.username),
        Style::Identicon => patterns::identicon(&mut rng, background),
        Style::Rings => patterns::rings(&mut rng, background),
    };
    let size = if req.size > 0 { req.size.unsigned_abs() } else { 400 };
    if req.format == "svg" {
        return Ok(("svg+xml", drawing.svg(size).into()));
    }
    let format = Format::parse("format", &req.format).unwrap_or(Format::Jpeg);
    Ok((format.name(), drawing.raster(size).encode(format, QUALITY)?))
}

/// Returns a file name that `image` accepts and that no other user name maps to.
fn file_name(username: &str, extension: &str) -> String {
    // Longer names are hashed. This limit decides the URLs of uploaded avatars, so it must not change.
    const NAME_BYTES_MAX: usize = 200;
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'_').remove(b'-');
    let mut stem = utf8_percent_encode(username, ESCAPED).to_string();
    if stem.contains("..") || stem.ends_with('.') {
        stem = stem.replace('.', "%2E");
    }
    if stem.len() + 1 + extension.len() > NAME_BYTES_MAX {
        stem = format!("%%{}", sdk::hex(&Sha256::digest(username)));
    }
    format!("{stem}.{extension}")
}

pub fn request(visit: &PublicRequest) -> Result<ServeRequest> {
    let named = visit.path.rsplit_once('.').filter(|(_, format)| *format == "svg" || Format::parse("", format).is_ok());
    let (username, format) =
        named.ok_or_else(|| BAD_OPTION.because("the URL must end in .png, .jpg, .webp or .svg"))?;
    let size = match visit.param("size") {
        "" => 0,
        size => size.parse().map_err(|_| BAD_OPTION.because("size: must be a number of pixels"))?,
    };
    let style = match visit.param("style") {
        "" => Style::default(),
        word => serde_json::from_value(word.into())
            .map_err(|_| BAD_OPTION.because("style: must be face, initials, identicon or rings"))?,
    };
    let [username, format, gender, background] =
        [username, format, visit.param("gender"), visit.param("background")].map(String::from);
    Ok(ServeRequest { avatar: GenerateRequest { gender, username, format, upload: false, size, style, background } })
}

pub async fn serve(cx: Cx, ServeRequest { avatar }: ServeRequest) -> Result<Served> {
    let (format, file) = cx.compute(move || draw(&avatar, NameRng::of(&avatar.username))).await??;
    Ok(Served::content(&format!("image/{format}"), file).immutable())
}
