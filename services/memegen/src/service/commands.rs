//! The endpoints of `memegen`. Each picture is an entity whose key is a hash of its file, so it is stored only once.

use super::caption;
use super::options::Options;
use super::templates::{DESIGNS, Design, SIDE};
use crate::api::*;
use sdk::prelude::*;
use sdk::public::{PublicRequest, Route, Served};
use service_support_picture::{Decoded, Footprint, Format, Picture, WorkMemory, from_base64, largest};
use sha2::{Digest, Sha256};
use std::time::Duration;

pub static FILE: Row<Bytes> = Row::new("file").large().expiring();
pub static MEMES: Route = Route::owned("memes");
pub static TEMPLATES: Route = Route::shared("memegen");

const LIFETIME: Duration = Duration::from_secs(90 * 86_400);
/// The longer side of a caller's picture is scaled into this range.
const SIDE_MIN: u32 = 400;
const SIDE_MAX: u32 = 1024;
/// The lower qualities are used only if the file would be too large to store.
const QUALITIES: [u8; 3] = [85, 60, 30];

pub async fn templates(cx: Cx, _: TemplatesRequest) -> Result<TemplatesResponse> {
    Ok(list_templates(|file| cx.links().to(&TEMPLATES, file)))
}

pub fn list_templates(url_of: impl Fn(&str) -> String) -> TemplatesResponse {
    let template = |design: &Design| Template {
        id: design.id.into(),
        name: design.name.into(),
        url: url_of(&format!("{}.jpg", design.id)),
        width: SIDE as i32,
        height: SIDE as i32,
        box_count: 2,
    };
    TemplatesResponse { templates: DESIGNS.iter().map(template).collect() }
}

pub async fn generate(cx: Cx, request: GenerateRequest) -> Result<GenerateResponse> {
    let options = Options::of(&request)?;
    let file = WorkMemory::of(&cx).compute(&cx, move |memory| render(&request, &options, memory)).await??;
    let id = sdk::hex(&Sha256::digest(&file)[..16]);
    // An error is reported under the endpoint that was called, and not under the internal one.
    let stored = cx.call(StoreRequest { id: id.clone(), file: Bytes(file) }).await;
    stored.map_err(|error| Error { id: String::new(), ..error })?;
    Ok(GenerateResponse { url: cx.links().to(&MEMES, &format!("{id}.jpg")), id })
}

fn render(request: &GenerateRequest, options: &Options, memory: &WorkMemory) -> Result<Vec<u8>> {
    let finish = |mut picture: Picture| {
        caption::draw(&mut picture, options)?;
        encode(&picture)
    };
    if request.image.is_empty() {
        return finish(Design::find(&request.id)?.draw());
    }
    let file = from_base64(request.image.trim())?;
    let footprint = Footprint::of(&file)?;
    let longer_side = footprint.size.0.max(footprint.size.1);
    let side = longer_side.clamp(SIDE_MIN, SIDE_MAX);
    let (factor, (width, height)) = ((longer_side / side).max(1), largest(footprint.size, (side, side)));
    let _reserved = footprint.reserve(memory, footprint.to_edit(factor, (width, height)))?;
    let (picture, profile) = Decoded::new(&file)?.into_picture(factor);
    finish(profile.to_srgb(picture.resize(width, height)?))
}

fn encode(picture: &Picture) -> Result<Vec<u8>> {
    for quality in QUALITIES {
        let file = picture.encode(Format::Jpeg, quality)?;
        if file.len() <= JPEG_BYTES_MAX {
            return Ok(file);
        }
    }
    Err(TOO_LARGE.because("image: the result is too large to store; send a smaller picture"))
}

pub fn store(tx: &mut Tx, request: StoreRequest) -> Result<StoreResponse> {
    tx.put_until(&FILE, &request.file, tx.now().plus(LIFETIME))?;
    Ok(StoreResponse {})
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    tx.delete(&FILE)?;
    Ok(DeleteResponse {})
}

/// Returns the id in a path of the form `ID.jpg`.
pub fn id_in(visit: &PublicRequest) -> Result<String> {
    let id = visit.path.strip_suffix(".jpg").filter(|id| (1..=64).contains(&id.len()));
    id.map(String::from).ok_or_else(|| NOT_FOUND.because("not found"))
}

pub fn serve(view: &View, _: ServeRequest) -> Result<Served> {
    let file = view.get(&FILE)?.ok_or_else(|| NOT_FOUND.because("not found"))?;
    Ok(Served::content("image/jpeg", file.0).cached(86_400))
}

/// Serves a template's picture. Anyone can request it, so each template is drawn only once and then kept in memory.
pub async fn serve_template(cx: Cx, request: ServeTemplateRequest) -> Result<Served> {
    let design = Design::find(&request.id)?;
    let draw = move || design.file.get_or_init(|| encode(&design.draw()).expect("templates are small enough")).clone();
    Ok(Served::content("image/jpeg", cx.compute(draw).await?).cached(86_400))
}
