//! The call of a run: at least once, and told which run it is for, so that its receiver notices.

use super::api::{DeliverRequest, DeliveredRequest};
use hmac::{Hmac, Mac};
use sdk::Job;
use sdk::fetch::Fetch;
use sdk::prelude::*;
use sha2::Sha256;
use std::time::Duration;

/// For one call.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Nobody reads the answer.
const BODY_MAX: usize = 1 << 20;

/// No answer, or one that asks for patience.
const NOT_NOW: Reason = Reason::unavailable("not_now");
/// An answer that another call would not change.
const REFUSED: Reason = Reason::conflict("refused");

/// What X-Commons-Signature says.
pub fn sign(secret: &[u8], id: &str, fire: Time) -> [u8; 32] {
    let mut mac = Hmac::<Sha256>::new_from_slice(secret).expect("HMAC takes keys of any length");
    mac.update(format!("{id}.{fire}").as_bytes());
    mac.finalize().into_bytes().into()
}

pub async fn deliver(job: Job, req: DeliverRequest) -> Result<()> {
    let DeliverRequest { id, run, fire, callback, signature } = req;
    let fetch = Fetch { timeout: TIMEOUT, max_body: BODY_MAX, ..Fetch::get(callback) }
        .header("x-commons-job", printable(&id))
        .header("x-commons-fire", fire.to_string())
        .header("x-commons-attempt", job.attempt().to_string())
        .header("x-commons-signature", signature);
    let call = async {
        let began = job.here().now();
        let answer = job.fetch(fetch).await?;
        let (code, latency_ms) = (i64::from(answer.status), (job.here().now().0 - began.0) / 1_000_000);
        match answer.status {
            200..300 => Ok((code, latency_ms, i64::from(job.attempt()))),
            429 | 500.. => Err(NOT_NOW.because(format!("the callback answered {code}"))),
            _ => Err(REFUSED.because(format!("the callback answered {code}"))),
        }
    };
    // Kept, so that a later attempt reports the same: of this one's last words nobody may have heard the answer.
    let (code, latency_ms, attempts) = job.run("answer", call).await?;
    job.call(DeliveredRequest { id, run, code, latency_ms, attempts }).await.map(drop)
}

/// A header holds printable ASCII only: anything else as its percent-encoded UTF-8.
fn printable(id: &str) -> String {
    let mut text = String::with_capacity(id.len());
    for byte in id.bytes() {
        match byte {
            b'%' => text.push_str("%25"),
            b'!'..=b'~' => text.push(byte.into()),
            byte => text.push_str(&format!("%{byte:02X}")),
        }
    }
    text
}
