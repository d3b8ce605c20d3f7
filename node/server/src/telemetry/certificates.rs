//! Collects the problems of all nodes' TLS certificates for `commons doctor`. Each node has a certificate of its own.

use super::{Observer, Question};
use crate::admin::api::{DoctorRequest, DoctorResponse, Finding};
use actors::call::Call;
use bytes::Bytes;
use wire::endpoint::{decode, encode};
use wire::{Error, Request};

impl Observer {
    /// Awaits `reply`. If `call` is the doctor's, it meanwhile asks the nodes, and adds their findings to the reply.
    pub(crate) async fn with_certificate_findings(
        &self,
        call: &Call,
        reply: impl Future<Output = Result<Bytes, Error>>,
    ) -> Result<Bytes, Error> {
        if call.endpoint.name != DoctorRequest::ENDPOINT {
            return reply.await;
        }
        // A node that does not answer is already a finding.
        let (reply, (found, _)) = futures::join!(reply, self.ask::<Finding>(self.nodes(), &Question::Certificate));
        let mut response: DoctorResponse = decode(&reply?)?;
        response.findings.extend(found);
        response.findings.sort_by_key(|finding| finding.severity != "error");
        Ok(encode(&response)?.into())
    }

    pub(super) fn own_certificate(&self) -> Option<Finding> {
        self.certificate.as_ref()?.finding(self.status.node)
    }
}
