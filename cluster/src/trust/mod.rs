//! Authentication within a cluster, all of which derives from one shared secret (P19).
//!
//! Every node derives the same certificate authority from the secret, and issues itself a certificate at each start. So
//! anyone who holds the secret can act as a node, anyone who holds the authority's certificate can verify a node, and
//! no certificate has to be distributed, renewed or revoked. Host names are not checked: every node's certificate has
//! the name [`SERVER_NAME`].
//!
//! There is deliberately no revocation list and no meaningful expiry date. Trust ends when the secret is replaced.

mod authority;
pub mod file;
mod keyring;
pub mod rotation;
mod sealed;
mod secret;
pub mod source;
mod tls;
pub mod vault;

pub use keyring::{Keyring, Protocol};
pub use secret::{KeyId, Secret, SecretError};

/// The name in every node's certificate.
pub const SERVER_NAME: &str = "commons";

/// The ALPN protocol names, which say what a TLS connection is for.
pub mod alpn {
    /// A connection from another node. Both sides present a certificate.
    pub const NODE: &[u8] = b"commons-node/1";
    /// A connection from a client, which verifies our certificate and then sends a token over TLS.
    pub const RPC: &[u8] = b"commons-rpc/1";
}

/// Why keys or certificates could not be made or used.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    #[error("could not create a certificate: {0}")]
    Certificate(rcgen::Error),
    #[error("could not set up TLS: {0}")]
    Tls(#[from] rustls::Error),
    #[error("could not set up TLS: {0}")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
    #[error("the data is too short to have been encrypted with the cluster's secret")]
    NotSealed,
    #[error(
        "the data is encrypted under the secret {0}, which this node does not hold: give the node the cluster's \
         secret (`commons secret show` on a healthy node)"
    )]
    OtherSecret(KeyId),
    #[error("the data is encrypted under the secret {0}, but cannot be decrypted: it was altered or damaged")]
    Altered(KeyId),
}

#[cfg(test)]
mod source_tests;
#[cfg(test)]
mod tests;
