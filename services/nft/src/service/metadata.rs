//! The metadata of a token. The token's contract chooses the URL, so requests to that URL are checked for forbidden
//! network addresses.

use crate::api::Asset;
use base64::Engine;
use sdk::provider::{Provider, from_json};
use sdk::settings::Setting;
use sdk::{Cx, JsonObject, Result};
use serde_json::Value;
use service_support_markets::{DAY, MINUTE, bad_reply, shortened};
use std::time::Duration;

static GATEWAY: Setting =
    Setting::url("nft.ipfs_gateway", "The IPFS gateway from which the metadata of tokens is read.")
        .default("https://ipfs.io");
/// The timeout is short, so that there is still time to reply without the metadata.
pub static METADATA: Provider = Provider::new("metadata", &GATEWAY).timeout(Duration::from_secs(4));

/// Adds the name, description, picture and traits.
pub async fn add(cx: &Cx, uri: &str, asset: &mut Asset) -> Result<()> {
    let JsonObject(fields) = load(cx, uri).await?;
    let text = |name: &str| fields.get(name).and_then(Value::as_str).unwrap_or_default();
    asset.name = shortened(text("name"));
    asset.description = shortened(text("description"));
    // The URL must be checked, because anyone can publish a token and clients embed this URL in web pages.
    let is_picture = |url: &&str| {
        ["https://", "http://", "ipfs://", "ar://", "data:image/"].iter().any(|start| url.starts_with(start))
    };
    asset.image_url = Some(text("image")).filter(is_picture).unwrap_or_default().into();
    let attributes = fields.get("attributes").and_then(Value::as_array).into_iter().flatten();
    asset.traits = attributes.filter_map(Value::as_object).cloned().map(JsonObject).collect();
    Ok(())
}

async fn load(cx: &Cx, uri: &str) -> Result<JsonObject> {
    if let Some((kind, content)) = uri.strip_prefix("data:").and_then(|rest| rest.split_once(',')) {
        let bytes = match kind.ends_with(";base64") {
            true => base64::prelude::BASE64_STANDARD.decode(content).unwrap_or_default(),
            false => percent_encoding::percent_decode_str(content).collect(),
        };
        return from_json("the contract", &bytes);
    }
    let request = match uri.strip_prefix("ipfs://") {
        Some(path) => {
            let segments = path.trim_start_matches("ipfs/").split('/').filter(|segment| !segment.is_empty());
            let decoded = segments.map(|segment| percent_encoding::percent_decode_str(segment).decode_utf8_lossy());
            // A gateway may decode an escaped slash, which would let the path leave `/ipfs`.
            let safe = decoded.map(|segment| if segment.contains(['/', '\\']) { "..".into() } else { segment });
            safe.fold(METADATA.get("/ipfs"), |request, segment| request.segment(segment))
        }
        None if uri.starts_with("https://") || uri.starts_with("http://") => METADATA.get("").at(uri),
        None => return Err(bad_reply("the contract", "gives no metadata at an http, ipfs or data URL")),
    };
    // A token with bad metadata must not count as a failure of the gateway, so the body is parsed afterwards.
    let reply =
        request.max_body(1 << 20).cache(5 * MINUTE, DAY).decode(cx, |response| Ok(response.body.clone())).await?;
    from_json("the metadata's server", &reply.value)
}
