//! What a browser loads and stores over HTTP: a thumbnail, a site's page and a large file.
//!
//! Requests accept no compression and have no validator, so every response carries the whole content.

use super::{Commons, Http};
use crate::Bench;
use crate::load::{Content, Writer};
use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use futures::future::try_join_all;
use rand::rngs::SmallRng;
use rand::{Rng, RngCore, SeedableRng};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::process::Command;
use std::rc::Rc;

const FILE_BYTES: usize = 8 << 20;
const PAGE_BYTES: usize = 4096;
/// An upload differs from all earlier ones in each stretch of this length, so that no store can skip a part of it.
const STAMP_EVERY_BYTES: usize = 64 << 10;
const PHOTO_WIDTH: u32 = 4000;
const PHOTO_HEIGHT: u32 = 3000;
const THUMBNAIL_SIDE: u16 = 200;

/// Where a server has some content, and the bytes that it must return.
pub struct Resource {
    pub at: SocketAddr,
    /// It is empty for a public URL.
    pub token: String,
    pub path: String,
    pub bytes: Rc<[u8]>,
}

impl Resource {
    /// Stores the content in Commons.
    pub async fn publish(bench: &Bench, commons: &Commons, content: Content) -> Result<Resource> {
        let at = commons.called().http;
        let (token, path, bytes) = match content {
            Content::Thumbnail => {
                let path = upload_photo(commons).await?;
                let thumbnail = Http::connect(at, "").await?.fetch(&path).await?.to_vec();
                let side = THUMBNAIL_SIDE.to_be_bytes();
                let frame_header = [&[0xff, 0xc0, 0, 17, 8], &side[..], &side[..]].concat();
                ensure!(super::exchange::find(&thumbnail, &frame_header).is_some(), "{path} is no JPEG of that size");
                ("", path, thumbnail)
            }
            Content::Page => ("", deploy_site(bench, commons)?, page()),
            Content::File => {
                let (path, file) = ("/v1/file/bench/large", file());
                commons.http().await?.put(path, &file).await?;
                (commons.account_token.as_str(), path.into(), file)
            }
        };
        Ok(Resource { at, token: token.into(), path, bytes: bytes.into() })
    }

    pub async fn browsers(&self, count: usize) -> Result<Vec<Browser>> {
        let browser = async |n| {
            anyhow::Ok(Browser {
                http: Http::connect(self.at, &self.token).await?,
                path: self.path.clone(),
                expected: self.bytes.clone(),
                upload_path: format!("{}-{n}", self.path),
                uploaded: Vec::new(),
            })
        };
        try_join_all((0..count).map(browser)).await
    }
}

pub fn file() -> Vec<u8> {
    let mut bytes = vec![0; FILE_BYTES];
    SmallRng::seed_from_u64(1).fill_bytes(&mut bytes);
    bytes
}

pub fn page() -> Vec<u8> {
    let paragraphs = (1..).flat_map(|n: u32| format!("<p>This is paragraph {n}.</p>\n").into_bytes());
    b"<!doctype html><title>A page</title>\n".iter().copied().chain(paragraphs).take(PAGE_BYTES).collect()
}

/// Returns the path of the site's page.
fn deploy_site(bench: &Bench, commons: &Commons) -> Result<String> {
    let folder = bench.scratch.folder("site")?.join("site");
    std::fs::create_dir(&folder)?;
    std::fs::write(folder.join("index.html"), page())?;
    let mut deploy = Command::new(&commons.binary);
    deploy.args(["app", "deploy"]).arg(&folder).env_remove("COMMONS_TOKEN_FILE");
    deploy.env("COMMONS_NODE", commons.nodes[0].listen.to_string()).env("COMMONS_TOKEN", &commons.account_token);
    let output = deploy.output()?;
    ensure!(output.status.success(), "cannot deploy the site: {}", String::from_utf8_lossy(&output.stderr));
    Ok("/apps/site/".into())
}

/// Returns the path of the photo's thumbnail. The node enlarges and encodes the photo, which spares this program a
/// JPEG encoder.
async fn upload_photo(commons: &Commons) -> Result<String> {
    // The bitmap is too large for a frame of RPC.
    let mut http = commons.http().await?;
    let mut call = async |endpoint: &str, request: &Value| {
        let reply = http.post(format_args!("/v1/image/{endpoint}"), format_args!("{request}")).await?;
        anyhow::Ok(serde_json::from_slice::<Value>(reply)?)
    };
    let small = BASE64_STANDARD.encode(bitmap(PHOTO_WIDTH / 2, PHOTO_HEIGHT / 2));
    let resize =
        json!({"file": small, "name": "photo.jpg", "width": PHOTO_WIDTH, "height": PHOTO_HEIGHT, "quality": 90});
    let photo = call("Resize", &resize).await?;
    let upload = json!({"base64": photo["base64"], "name": "photo.jpg", "variants": true});
    let reply = call("Upload", &upload).await?;
    let path = reply["url"].as_str().and_then(|url| url.splitn(4, '/').nth(3)).context("the reply has no URL")?;
    Ok(format!("/{path}?w={THUMBNAIL_SIDE}&h={THUMBNAIL_SIDE}&fit=cover"))
}

/// Returns a BMP of gradients with grain, which makes its JPEG about as large as a camera's. The width must be a
/// multiple of 4, because the rows get no padding.
fn bitmap(width: u32, height: u32) -> Vec<u8> {
    const HEADER_BYTES: u32 = 54;
    const ONE_PLANE_OF_24_BITS: u32 = 1 | (24 << 16);
    let file_header = [HEADER_BYTES + 3 * width * height, 0, HEADER_BYTES];
    let info_header = [40, width, height, ONE_PLANE_OF_24_BITS, 0, 0, 0, 0, 0, 0];
    let mut bytes = b"BM".to_vec();
    bytes.extend(file_header.into_iter().chain(info_header).flat_map(u32::to_le_bytes));
    let mut random = SmallRng::seed_from_u64(1);
    for y in 0..height {
        for x in 0..width {
            let grain = random.random::<u32>() % 32;
            let colour = [x * 220 / width, y * 220 / height, (x / 8 + y / 5) % 220];
            bytes.extend(colour.map(|level| (level + grain) as u8));
        }
    }
    bytes
}

pub struct Browser {
    http: Http,
    path: String,
    expected: Rc<[u8]>,
    /// Each browser replaces a file of its own.
    upload_path: String,
    uploaded: Vec<u8>,
}

impl Writer for Browser {
    async fn download(&mut self) -> Result<()> {
        let body = self.http.fetch(&self.path).await?;
        ensure!(*body == *self.expected, "the {} bytes of {} are not the stored ones", body.len(), self.path);
        Ok(())
    }

    async fn upload(&mut self) -> Result<()> {
        if self.uploaded.is_empty() {
            self.uploaded = self.expected.to_vec();
        }
        let stamp: [u8; 8] = rand::random();
        for stretch in self.uploaded.chunks_exact_mut(STAMP_EVERY_BYTES) {
            stretch[..stamp.len()].copy_from_slice(&stamp);
        }
        let reply = str::from_utf8(self.http.put(&self.upload_path, &self.uploaded).await?)?;
        // The response of nginx has no body.
        let received = format!(r#""received":"{}""#, self.uploaded.len());
        ensure!(reply.is_empty() || reply.contains(&received), "the upload was answered with {reply}");
        Ok(())
    }

    async fn check_upload(&mut self) -> Result<()> {
        let body = self.http.fetch(&self.upload_path).await?;
        ensure!(body == self.uploaded, "LOST: {} is not the upload that was acknowledged last", self.upload_path);
        Ok(())
    }
}
