//! The pictures of a prompt, which the model server always gets as `data:` URLs.
//!
//! The node downloads each picture itself, and refuses forbidden addresses. Some model servers cannot download
//! pictures, and the others would do so from inside the operator's network.

use crate::api::*;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD, Engine};
use sdk::fetch::Fetch;
use sdk::prelude::*;
use wire::Outcome;

/// The most bytes of a conversation's pictures.
const IMAGE_BYTES_MAX: usize = 5 << 20;

const COUNT_MAX: usize = 20;

/// Replaces each picture of the messages with a `data:` URL, and returns their number.
pub async fn inline(cx: &Cx, messages: &mut [Message]) -> Result<usize> {
    let count = messages.iter().map(|message| message.images.len()).sum();
    if count > COUNT_MAX {
        return Err(TOO_LONG.because(format!("images: a conversation may have at most {COUNT_MAX} pictures")));
    }
    let mut bytes_left = IMAGE_BYTES_MAX;
    for message in messages {
        for image in &mut message.images {
            let content = read(cx, image.trim()).await?;
            let too_large = || TOO_LONG.because("images: the pictures have more than 5 MiB together");
            bytes_left = bytes_left.checked_sub(content.len()).ok_or_else(too_large)?;
            let kind =
                media_type(&content).ok_or_else(|| BAD_IMAGE.because("images: must be PNG, JPEG, GIF or WebP"))?;
            *image = format!("data:{kind};base64,{}", BASE64_STANDARD.encode(content));
        }
    }
    Ok(count)
}

async fn read(cx: &Cx, image: &str) -> Result<Vec<u8>> {
    if image.starts_with("http://") || image.starts_with("https://") {
        let response = cx.fetch(Fetch { max_body: IMAGE_BYTES_MAX, ..Fetch::get(image) }).await;
        let failed =
            |error: Error| Error { detail: format!("images: {}", error.detail), outcome: Outcome::NotRun, ..error };
        return match response.map_err(failed)? {
            response if response.is_success() => Ok(response.body),
            response => {
                Err(BAD_IMAGE.because(format!("images: a picture's server answered with status {}", response.status)))
            }
        };
    }
    let encoded = image.strip_prefix("data:").and_then(|url| url.split_once(',')).map_or(image, |(_, data)| data);
    let digits: Vec<u8> = encoded.bytes().filter(|c| !c.is_ascii_whitespace() && *c != b'=').collect();
    BASE64_STANDARD_NO_PAD
        .decode(digits)
        .map_err(|_| BAD_IMAGE.because("images: each must be base64, a data: URL or an http or https URL"))
}

fn media_type(content: &[u8]) -> Option<&'static str> {
    match content {
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => None,
    }
}
