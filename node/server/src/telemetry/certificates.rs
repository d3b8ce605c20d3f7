//! Collects the problems of all nodes' TLS certificates for `commons doctor`. Each node has a certificate of its own.

use super::{Observer, Question};
use crate::admin::api::Finding;
use wire::ids::NodeId;

/// Returns what is wrong with the certificate that this node serves, if anything is.
pub(crate) struct CertificateCheck(pub Box<dyn Fn(NodeId) -> Option<Finding> + Send + Sync>);

impl Observer {
    /// Collects the certificate findings of every node. A node that does not answer is already reported by another
    /// check.
    pub(crate) async fn certificate_findings(&self) -> Vec<Finding> {
        self.ask(self.nodes(), &Question::Certificate).await.0
    }

    pub(super) fn own_certificate(&self) -> Option<Finding> {
        (self.certificate.as_ref()?.0)(self.status.node)
    }
}
