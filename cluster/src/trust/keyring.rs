//! The secrets that a node currently holds, and the keys and TLS configurations derived from them.

use super::authority::Authority;
use super::file::{self, Secrets};
use super::rotation::{FollowError, Rotation};
use super::secret::Purpose;
use super::source::Source;
use super::tls::Configs;
use super::{KeyId, Secret, TrustError, alpn, sealed};
use rustls::{ClientConfig, ServerConfig};
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};
use tokio::sync::watch;

/// Holds the current secret and the other secrets that are accepted. A node uses the current one, except with a peer
/// that knows only an accepted one.
///
/// Clones share the state. [`Keyring::replace`] affects all of them, and every connection made afterwards.
#[derive(Clone)]
pub struct Keyring {
    held: Arc<RwLock<Arc<KeyringState>>>,
    drops: Arc<watch::Sender<u64>>,
}

struct KeyringState {
    secrets: Secrets,
    ca_pem: String,
    configs: Configs,
}

impl KeyringState {
    fn new(mut secrets: Secrets) -> Result<KeyringState, TrustError> {
        let Secrets { current, accepted, .. } = &mut secrets;
        accepted.retain(|secret| secret != current);
        let (mut certificates, mut ca_pem) = (Vec::new(), String::new());
        for secret in std::iter::once(&*current).chain(&*accepted) {
            let authority = Authority::of(secret)?;
            ca_pem += &authority.pem();
            certificates.push((authority.certificate(), authority.mint()?));
        }
        let configs = Configs::new(&certificates)?;
        Ok(KeyringState { ca_pem, configs, secrets })
    }

    fn all(&self) -> impl Iterator<Item = &Secret> {
        self.secrets.all()
    }
}

impl Keyring {
    /// Creates a keyring with one secret.
    pub fn new(current: Secret) -> Result<Keyring, TrustError> {
        Keyring::holding(Secrets::new(current, Vec::new()))
    }

    /// Creates a keyring from the contents of a secret file. A rotation updates that file.
    pub fn holding(secrets: Secrets) -> Result<Keyring, TrustError> {
        let held = Arc::new(KeyringState::new(secrets)?);
        Ok(Keyring { held: Arc::new(RwLock::new(held)), drops: Arc::new(watch::Sender::new(0)) })
    }

    /// Adds accepted secrets. Existing clones get them too.
    pub fn with_accepted(self, also: Vec<Secret>) -> Result<Keyring, TrustError> {
        let secrets = self.secrets();
        self.replace(secrets.current, secrets.accepted.into_iter().chain(also).collect())?;
        Ok(self)
    }

    /// Replaces the secrets without writing the file. After an error nothing has changed.
    pub fn replace(&self, current: Secret, accepted: Vec<Secret>) -> Result<(), TrustError> {
        self.hold(KeyringState::new(self.secrets().with(current, accepted))?);
        Ok(())
    }

    /// Whether the rotation requires a change of this keyring.
    pub fn is_behind(&self, rotation: &Rotation) -> Result<bool, FollowError> {
        Ok(rotation.wants(&self.secrets())?.is_some())
    }

    /// Takes the next step of a rotation, writing the file first. Returns true if the secrets changed, and the caller
    /// must then re-encrypt what it stores under the current secret.
    pub fn follow(&self, rotation: &Rotation) -> Result<bool, FollowError> {
        let Some(mut wanted) = rotation.wants(&self.secrets())? else { return Ok(false) };
        // The operator may have added the new secret to the source since this node started.
        if let Some(vault) = &mut wanted.vault
            && let Ok(source) = Source::read(vault.source.path())
        {
            vault.source = source;
        }
        self.store(wanted).map(|()| true)
    }

    /// Replaces the secrets, writing their file first.
    pub fn store(&self, secrets: Secrets) -> Result<(), FollowError> {
        let held = KeyringState::new(secrets)?;
        if let Some(path) = &held.secrets.file {
            file::save(path, &held.secrets)?;
        }
        self.hold(held);
        Ok(())
    }

    fn hold(&self, held: KeyringState) {
        let held = Arc::new(held);
        let before = std::mem::replace(&mut *self.held.write().unwrap_or_else(PoisonError::into_inner), held.clone());
        if before.all().any(|old| held.all().all(|kept| kept != old)) {
            self.drops.send_modify(|drops| *drops += 1);
        }
    }

    /// Signals when a secret is dropped. Connections that were trusted under it must then be reopened.
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.drops.subscribe()
    }

    /// The secret in use.
    pub fn current(&self) -> Secret {
        self.held().secrets.current.clone()
    }

    /// Returns all secrets.
    pub fn secrets(&self) -> Secrets {
        self.held().secrets.clone()
    }

    /// Returns the keys for gossip datagrams: that of the current secret first, then those of the accepted secrets.
    pub fn gossip_keys(&self) -> Vec<(KeyId, [u8; 32])> {
        self.held().all().map(|secret| (secret.key_id(), secret.derive(Purpose::Gossip))).collect()
    }

    /// Returns the TLS configuration for dialling a node, with mutual authentication.
    pub fn node_client(&self) -> Arc<ClientConfig> {
        self.held().configs.node_client.clone()
    }

    /// Returns the TLS configuration for accepting a node, which must present a certificate of an accepted secret.
    pub fn node_server(&self) -> Arc<ServerConfig> {
        self.held().configs.node_server.clone()
    }

    /// Returns the TLS configuration for accepting clients, which verify our certificate against [`Keyring::ca_pem`].
    pub fn rpc_server(&self) -> Arc<ServerConfig> {
        self.held().configs.rpc_server.clone()
    }

    /// Returns the TLS configuration for the first of the `offered` ALPN protocols that we support, if any.
    ///
    /// Call it before the handshake, because rustls itself accepts a client that offers no protocol.
    pub fn server_for<'a>(&self, mut offered: impl Iterator<Item = &'a [u8]>) -> Option<(Protocol, Arc<ServerConfig>)> {
        offered.find_map(|protocol| match protocol {
            alpn::NODE => Some((Protocol::Node, self.node_server())),
            alpn::RPC => Some((Protocol::Rpc, self.rpc_server())),
            _ => None,
        })
    }

    /// Returns the CA certificates that clients trust: that of the current secret, then those of the accepted ones. A
    /// client that has them all keeps working through a rotation. They are not secret.
    pub fn ca_pem(&self) -> String {
        self.held().ca_pem.clone()
    }

    /// Encrypts a key under the current secret, for storage.
    pub fn wrap(&self, plain: &[u8]) -> Vec<u8> {
        sealed::wrap(&self.held().secrets.current, plain)
    }

    /// Decrypts what was encrypted under the current secret or an accepted one.
    pub fn unwrap(&self, sealed: &[u8]) -> Result<Vec<u8>, TrustError> {
        sealed::unwrap(self.held().all(), sealed)
    }

    /// Returns the id of the secret under which the data was encrypted.
    pub fn named_in(sealed: &[u8]) -> Result<KeyId, TrustError> {
        sealed::named_in(sealed)
    }

    fn held(&self) -> Arc<KeyringState> {
        self.held.read().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// What a TLS connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Node,
    Rpc,
}

impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let secrets = self.secrets();
        f.debug_struct("Keyring").field("current", &secrets.current).field("accepted", &secrets.accepted).finish()
    }
}
