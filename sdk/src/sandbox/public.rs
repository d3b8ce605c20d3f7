//! Requests to the public routes of a sandbox's service.

use super::{KEY, PUBLIC_URL, Sandbox};
use crate::Result;
use crate::blob::PIECE_BYTES;
use crate::public::{NO_SUCH_LINK, PublicRequest, Served, Site};
use crate::runtime::NodeServices;

pub(super) fn site() -> Site {
    Site::new(KEY, PUBLIC_URL.into())
}

impl Sandbox {
    /// Sends a `GET` to a public URL without a token, and returns the redirect or the whole content.
    pub fn public_get(&self, url: &str) -> Result<Served> {
        let mut whole = self.public_request(url, |_| {})?;
        while (whole.content.0.len() as u64) < whole.size {
            let (at, etag) = (whole.content.0.len() as i64, whole.etag.clone());
            let piece = self.public_request(url, |request| (request.at, request.etag) = (at, etag))?;
            assert!(piece.at == at as u64 && !piece.content.0.is_empty(), "{url} returned no content at byte {at}");
            whole.content.0.extend(piece.content.0);
        }
        Ok(whole)
    }

    /// Sends `content` with a `PUT` to an upload URL.
    pub fn upload(&self, url: &str, content: &[u8]) -> Result<Served> {
        let mut at = 0;
        loop {
            let end = content.len().min(at + PIECE_BYTES);
            let piece = (at as i64, content[at..end].to_vec(), end == content.len());
            let served = self.public_request(url, |request| (request.at, request.content, request.is_last) = piece)?;
            if end == content.len() {
                return Ok(served);
            }
            at = end;
        }
    }

    /// Sends one request to a public URL. `change` can modify the request first, for example to make it a `HEAD`
    /// request or one piece of an upload.
    pub fn public_request(&self, url: &str, change: impl FnOnce(&mut PublicRequest)) -> Result<Served> {
        let found = self.lock().service.routes().iter().find_map(|routed| {
            Some((routed.clone(), url.strip_prefix(&format!("{PUBLIC_URL}/{}/", routed.route.name()))?))
        });
        let (routed, rest) = found.ok_or_else(|| NO_SUCH_LINK.refuse(format!("no route matches {url}")))?;
        let (account, mut request) = site().open(&routed.route, rest, NodeServices::now(self))?;
        change(&mut request);
        let body = (routed.request)(&request)?;
        let reply = self.account(&account).call_raw(routed.endpoint.name, body.into())?;
        self.catch_up()?;
        wire::endpoint::decode(&reply)
    }
}
