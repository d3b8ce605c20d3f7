//! Keeps a node's copy of the domains and certificates current. A node that cannot reach the cluster keeps what it has.

use super::directory::{Attachments, Directory};
use super::{ACME_URL, Domains, Node, Snapshot, acme, deadline};
use crate::accounts::ask;
use crate::accounts::certificates::{ListCertificatesRequest, ReadCertificateRequest, Summary};
use guest::site;
use sdk::settings::Settings;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::sign::CertifiedKey;
use wire::Error;

/// The interval between reads of the domains and certificates. `FIRST_READ_EVERY` applies until a read has succeeded.
const READ_EVERY: Duration = Duration::from_secs(1);
const FIRST_READ_EVERY: Duration = Duration::from_millis(50);

/// What has been read from the cluster.
#[derive(Default)]
struct Replica {
    domains: Attachments,
    revision: Option<u64>,
    /// Each summary with its certificate, by name.
    certificates: BTreeMap<String, (Summary, Option<Arc<CertifiedKey>>)>,
}

/// Reads the domains and certificates periodically, for ever. `routes` are the hosts of the public routes.
pub async fn run(domains: Arc<Domains>, node: Arc<Node>, directory: Arc<Directory>, routes: Vec<String>) {
    let (settings, mut replica, mut published) =
        (node.resources.get_or_default::<Settings>(), Replica::default(), None);
    loop {
        let mut is_read = true;
        // Domains and certificates are stored in different Raft groups. They are read independently, so that one
        // stays current while the other's group has no leader.
        let read = [replica.read_domains(&directory).await, replica.read_certificates(&node, &settings).await];
        for error in read.into_iter().filter_map(Result::err) {
            tracing::debug!(%error, "cannot read the cluster's domains or certificates");
            is_read = false;
        }
        let values = [&site::TLS_DOMAINS, &site::DOMAIN, &ACME_URL].map(|setting| settings.get(setting).ok());
        let current = Some((replica.domains.revision.clone(), replica.revision, values));
        let has_news = is_read || !replica.domains.attachments.is_empty() || replica.revision.is_some();
        if current != published
            && has_news
            && let Ok(snapshot) = replica.snapshot(&settings, &node.public_url, &routes)
        {
            domains.replace(snapshot);
            published = current;
        }
        // tidy: sleep because the domains and certificates are polled
        tokio::time::sleep(if published.is_some() { READ_EVERY } else { FIRST_READ_EVERY }).await;
    }
}

impl Replica {
    async fn read_domains(&mut self, directory: &Directory) -> Result<(), Error> {
        if let Some(newer) = directory.read(&self.domains.revision).await? {
            self.domains = newer;
        }
        Ok(())
    }

    async fn read_certificates(&mut self, node: &Node, settings: &Settings) -> Result<(), Error> {
        if site::tls_domains(settings)?.is_empty() {
            (self.revision, self.certificates) = (None, BTreeMap::new());
            return Ok(());
        }
        let list = ListCertificatesRequest::default();
        let mut page = ask(&*node.router, &list.clone().revision(self.revision), deadline()).await?;
        // The first page's revision is kept, so a change between pages leads to another read.
        let (revision, mut certificates) = (Some(page.revision), BTreeMap::new());
        if revision == self.revision {
            return Ok(());
        }
        while let Some(after) = page.summaries.last().map(|last| last.name.clone()) {
            for summary in page.summaries {
                let certificate = self.certificate(node, &summary).await?;
                certificates.insert(summary.name.clone(), (summary, certificate));
            }
            page = ask(&*node.router, &list.clone().after(after), deadline()).await?;
        }
        (self.revision, self.certificates) = (revision, certificates);
        Ok(())
    }

    /// Returns the certificate that a summary describes, and reads it only if it is new.
    async fn certificate(&self, node: &Node, summary: &Summary) -> Result<Option<Arc<CertifiedKey>>, Error> {
        match self.certificates.get(&summary.name) {
            Some((known, certificate)) if known.id == summary.id => Ok(certificate.clone()),
            _ if summary.id == 0 => Ok(None),
            _ => {
                let request = ReadCertificateRequest::default().name(summary.name.clone());
                let stored = ask(&*node.router, &request, deadline()).await?;
                Ok(acme::parse(&stored.chain, stored.key.0).ok().map(|(certificate, _)| Arc::new(certificate)))
            }
        }
    }

    fn snapshot(&self, settings: &Settings, public_url: &str, routes: &[String]) -> Result<Snapshot, Error> {
        let mut snapshot = Snapshot { is_loaded: true, own: site::tls_domains(settings)?, ..Snapshot::default() };
        for attachment in &self.domains.attachments {
            if site::reserved(settings, public_url, routes, &attachment.domain)?.is_none() {
                snapshot.apps.insert(attachment.domain.clone(), attachment.clone());
            }
        }
        let authority = settings.require(&ACME_URL)?;
        for (name, (summary, certificate)) in &self.certificates {
            if snapshot.is_managed(name) {
                // A failure at an authority that is no longer used is not a problem.
                let error = if summary.authority == authority { summary.error.clone() } else { String::new() };
                snapshot.summaries.insert(name.clone(), summary.clone().error(error));
                snapshot.certificates.extend(certificate.clone().map(|certificate| (name.clone(), certificate)));
            }
        }
        Ok(snapshot)
    }
}
