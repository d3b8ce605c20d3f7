//! A node with the smallest memory budget, and the work that competes for it.

use crate::http::Reply;
use crate::slow_server::SlowServer;
use crate::{Node, Setup, Verb, visitor};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use rand::rngs::StdRng;
use rand::{RngCore, SeedableRng};
use serde_json::{Value, json};
use std::time::Duration;

pub const BUDGET_BYTES: u64 = 512 << 20;

/// A function that waits for the slow server.
const WAIT: &str = r#"export const wait = async () => {
  const reply = await fetch(process.env.SERVER, { method: "POST", headers: { "idempotency-key": crypto.randomUUID() } });
  return { n: await reply.json() };
};"#;

pub struct SmallNode {
    pub node: Node,
    /// The server for which the function `wait` waits.
    pub server: SlowServer,
}

impl SmallNode {
    pub async fn start() -> Result<SmallNode> {
        let setup = Setup::new(Verb::Start)?.arg("--memory=512MiB").arg("--outbound=private");
        let (node, server) = (setup.start().await?, SlowServer::start(Duration::ZERO, |_| json!(1)).await?);
        node.caller().deploy("wait", WAIT, json!({"env_vars": {"SERVER": server.url}, "timeout": 60})).await?;
        Ok(SmallNode { node, server })
    }

    /// Calls an endpoint with a deadline of `seconds`.
    pub async fn call(&self, endpoint: &str, body: Value, seconds: u32) -> Result<Reply> {
        let (path, time) = (format!("/v1/{endpoint}"), (seconds * 1000).to_string());
        let headers = [("Content-Type", "application/json"), ("Commons-Timeout-Ms", &time)];
        Ok(self.node.caller().send("POST", &path, &headers, body.to_string().as_bytes()).await?)
    }

    /// Calls a function `count` times at once, and fails unless all calls succeed.
    pub async fn call_at_once(&self, name: &str, count: usize) -> Result<()> {
        let call = async |_| self.call("function/Call", json!({"name": name, "request": {}}), 60).await?.done();
        try_join_all((0..count).map(call)).await.map(drop)
    }

    /// Stores a JPEG of this width in the format 4:3, padded to at least 3 MB, and returns the path of its URL.
    pub async fn store_photo(&self, width: u32) -> Result<String> {
        let resize = format!("Resize?width={width}&name=photo.jpeg&outputURL=true");
        let resized = self.post_picture(&resize, &noisy_bitmap(width / 8, width / 32 * 3)).await?;
        let mut photo = self.node.caller().visit(&resized, &[]).await?;
        ensure!(photo.code == 200, "{}", photo.text());
        photo.body.resize(photo.body.len().max(3_000_000), 0);
        self.post_picture("Upload?variants=true", &photo.body).await
    }

    /// Sends a file to an endpoint of `image`, and returns the path of the URL in the reply.
    async fn post_picture(&self, endpoint: &str, file: &[u8]) -> Result<String> {
        let head = b"--boundary\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\n";
        let form = [head, file, b"\r\n--boundary--\r\n"].concat();
        let headers = [("Content-Type", "multipart/form-data; boundary=boundary"), ("Commons-Timeout-Ms", "60000")];
        let stored =
            self.node.caller().send("POST", &format!("/v1/image/{endpoint}"), &headers, &form).await?.done()?;
        visitor::target(&stored["url"])
    }

    /// Requests 24 different thumbnails of a photo at once, and fails unless all arrive.
    pub async fn show_gallery(&self, photo: &str) -> Result<()> {
        let show = async |width: u32| {
            let reply = self.node.caller().visit(&format!("{photo}?w={width}"), &[]).await?;
            ensure!(reply.code == 200 && reply.body.starts_with(&[0xff, 0xd8]), "a thumbnail got {}", reply.text());
            Ok(())
        };
        try_join_all((200..224).map(show)).await.map(drop)
    }
}

/// Returns a BMP file of random pixels.
fn noisy_bitmap(width: u32, height: u32) -> Vec<u8> {
    const HEADERS_BYTES: u32 = 54;
    let mut pixels = vec![0; ((3 * width).next_multiple_of(4) * height) as usize];
    StdRng::seed_from_u64(1).fill_bytes(&mut pixels);
    let one_plane_of_24_bits = (24 << 16) | 1;
    let fields = [HEADERS_BYTES + pixels.len() as u32, 0, HEADERS_BYTES, 40, width, height, one_plane_of_24_bits];
    let mut file: Vec<u8> = b"BM".iter().copied().chain(fields.into_iter().flat_map(u32::to_le_bytes)).collect();
    file.resize(HEADERS_BYTES as usize, 0);
    file.extend(pixels);
    file
}
