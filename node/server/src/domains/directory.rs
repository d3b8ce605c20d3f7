//! Calls the internal endpoints of the `app` service that hold the custom domains. The server does not link that
//! service, so it names their fields in JSON.

use super::deadline;
use crate::accounts::callable;
use actors::call::{Answer, Call, Dispatch};
use sdk::Service;
use sdk::public::ANYBODY;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Rfc3339 as Time};

/// A domain and its app.
#[derive(Clone, Deserialize)]
pub(crate) struct Attachment {
    pub domain: String,
    pub account: String,
    pub name: String,
    pub id: String,
    pub verified: Time,
}

/// Custom domains, and the revision of the domain list at which they were read.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Attachments {
    pub attachments: Vec<Attachment>,
    pub revision: String,
}

pub struct Directory {
    router: Arc<dyn Dispatch>,
    /// `ReadDomains` and `Detach`, if this binary has the service.
    endpoints: Option<(Endpoint, Endpoint)>,
}

impl Directory {
    pub fn new(services: &[Service], router: Arc<dyn Dispatch>) -> Directory {
        let app = services.iter().find(|service| service.properties().contains(&Property::ServesSites));
        let find = |name: &str| app?.endpoints().find(|endpoint| endpoint.name == name).cloned().map(callable);
        Directory { router, endpoints: find("ReadDomains").zip(find("Detach")) }
    }

    /// Reads all domains, unless `known` is the current revision. If there are no domains, the revision is empty.
    pub async fn read(&self, known: &str) -> Result<Option<Attachments>, Error> {
        let Some((read, _)) = &self.endpoints else { return Ok(None) };
        let mut all = self.page(read, json!({ "revision": known })).await?;
        if all.revision == known {
            return Ok(None);
        }
        // The result keeps the first page's revision, so a change between pages leads to another read.
        while let Some(after) = all.attachments.last().map(|last| last.domain.clone()) {
            let more = self.page(read, json!({ "after": after })).await?.attachments;
            if more.is_empty() {
                break;
            }
            all.attachments.extend(more);
        }
        Ok(Some(all))
    }

    /// Removes all domains of an account.
    pub async fn detach(&self, account: &str) -> Result<(), Error> {
        let Some((_, detach)) = &self.endpoints else { return Ok(()) };
        self.call(account, detach, json!({})).await.map(drop)
    }

    async fn page(&self, read: &Endpoint, request: Value) -> Result<Attachments, Error> {
        serde_json::from_value(self.call(ANYBODY, read, request).await?)
            .map_err(|why| reasons::BAD_BODY.refuse(why.to_string()))
    }

    async fn call(&self, account: &str, endpoint: &Endpoint, request: Value) -> Result<Value, Error> {
        let call = Call {
            account: account.into(),
            endpoint: endpoint.clone(),
            request_id: RequestId::None,
            deadline: deadline(),
            trace: Default::default(),
            body: (endpoint.request_from_json)(request)?.into(),
            stale_ok: false,
        };
        match self.router.call(call).await? {
            Answer::Reply(reply) => (endpoint.response_to_json)(&reply),
            _ => unreachable!("the call is not a stream, and does not allow a stale reply"),
        }
    }
}
