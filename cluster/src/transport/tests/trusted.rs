//! Tests of the transport over TLS, with matching and mismatched secrets.

use super::*;
use crate::transport::{CallError, OutgoingSnapshot, SnapshotData, ask};
use crate::trust::{Keyring, SERVER_NAME, Secret, alpn};
use rustls::pki_types::{CertificateDer, pem::PemObject};
use rustls::{ClientConfig, RootCertStore};
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// A node that listens over TLS.
async fn node(
    testbed: &TestCluster,
    me: Me,
    keyring: &Keyring,
) -> (Network, mpsc::UnboundedReceiver<Event>, JoinSet<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    testbed.set(me.node.0, listener.local_addr().unwrap());
    let (tell, events) = mpsc::unbounded_channel();
    let told = Arc::new(Recorder { events: tell, gate: Semaphore::new(0), down: Mutex::default() });
    let network = Network::start(me, keyring.clone(), testbed.address_of(), told, u64::MAX).unwrap();
    let (mut server, serving, keyring) = (JoinSet::new(), network.clone(), keyring.clone());
    server.spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((tcp, peer)) = listener.accept().await {
            let (network, acceptor) = (serving.clone(), TlsAcceptor::from(keyring.node_server()));
            connections.spawn(async move {
                if let Ok(stream) = acceptor.accept(tcp).await {
                    let _ = network.serve(stream, peer).await;
                }
            });
        }
    });
    (network, events, server)
}

fn keyring() -> Keyring {
    Keyring::new(Secret::random()).unwrap()
}

#[tokio::test]
async fn nodes_with_the_same_secret_connect_in_every_connection_class() {
    let (testbed, keys) = (TestCluster::default(), keyring());
    let (one, _events, _server) = node(&testbed, me(1, 1), &keys).await;
    let (_two, mut events, _server) = node(&testbed, me(2, 1), &keys).await;
    assert_eq!(one.call(NodeId(2), ECHO, "call".into(), soon()).await.unwrap(), "call");
    assert_eq!(events.recv().await.unwrap(), Event::Called(NodeId(1), ECHO));
    one.raft(NodeId(2), "frame".into());
    assert_eq!(events.recv().await.unwrap(), Event::Raft(NodeId(1), "frame".into()));
    let (chunks, stream) = mpsc::channel(8);
    let long = Bytes::from(vec![1; 1 << 20]);
    for chunk in [long.clone(), long.clone(), "end".into()] {
        chunks.send(chunk).await.unwrap();
    }
    let data = SnapshotData { head: "head".into(), chunks: Box::new(|_| stream) };
    one.snapshot(NodeId(2), true, OutgoingSnapshot::ready(data, Box::new(|| {}))).await.unwrap();
    assert_eq!(events.recv().await.unwrap(), Event::Begun("head".into()));
    assert_eq!(events.recv().await.unwrap(), Event::Taken("head".into(), vec![long.clone(), long]));
    let nobody = Me::asking(None, me(1, 1).formats);
    assert_eq!(ask(&testbed.address(2), &keys, nobody, ECHO, "join".into(), soon()).await.unwrap(), "join");
}

#[tokio::test]
async fn a_different_secret_is_rejected_as_a_trust_error() {
    let testbed = TestCluster::default();
    let (one, _events, _server) = node(&testbed, me(1, 1), &keyring()).await;
    let (_two, _events, _server) = node(&testbed, me(2, 1), &keyring()).await;
    let answer = one.call(NodeId(2), ECHO, "call".into(), soon()).await;
    assert!(matches!(&answer, Err(CallError::NotSent(why)) if why.contains("secret")), "{answer:?}");
    assert_eq!(one.rejections()[0].rejection.label(), "trust");
    assert_eq!(one.rejections()[0].address, testbed.address(2));
    let nobody = Me::asking(None, me(1, 1).formats);
    let answer = ask(&testbed.address(2), &keyring(), nobody, ECHO, "join".into(), soon()).await;
    assert!(matches!(&answer, Err(CallError::NotSent(why)) if why.contains("secret")), "{answer:?}");
}

/// In TLS 1.3 the client learns of a rejection last. It has already sent its hello when it finds that a certificate was
/// required.
#[tokio::test]
async fn a_missing_client_certificate_is_rejected_as_a_trust_error() {
    let (testbed, keys) = (TestCluster::default(), keyring());
    let (_two, _events, _server) = node(&testbed, me(2, 1), &keys).await;
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(keys.ca_pem().as_bytes()).unwrap()).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let versions = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let mut config = versions.with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![alpn::NODE.to_vec()];
    let connector = TlsConnector::from(Arc::new(config));
    let outsider: Dial = Arc::new(move |address| {
        let connector = connector.clone();
        Box::pin(async move {
            let tcp = dial::connect(&address).await?;
            let stream = connector.connect(SERVER_NAME.try_into().unwrap(), tcp).await.unwrap();
            Ok(Box::new(stream) as Box<dyn Socket>)
        })
    });
    let (tell, _events) = mpsc::unbounded_channel();
    let told = Arc::new(Recorder { events: tell, gate: Semaphore::new(0), down: Mutex::default() });
    let one =
        Network::start_with(me(1, 1), outsider, keys.watch(), testbed.address_of(), told, Limits::default()).unwrap();
    let answer = one.call(NodeId(2), ECHO, "call".into(), soon()).await;
    assert!(matches!(&answer, Err(CallError::NotSent(why)) if why.contains("secret")), "{answer:?}");
    assert_eq!(one.rejections()[0].rejection.label(), "trust");
}
