//! The cluster's key is in no file of a node but under the secret: from the first moment on, and behind a change of the secret.

use crate::kept::{self, Kept};
use crate::start::{Mode, Start, run};
use crate::{door::stop, formats};
use cluster::member::kind;
use cluster::meta::request::{Answer, Ask};
use cluster::meta::{DataKey, Services};
use cluster::transport::{self, Me};
use cluster::trust::rotation::Begin;
use cluster::trust::{Keyring, Secret, file};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::time::{interval, timeout};

pub const PATIENCE: Duration = Duration::from_secs(60);

pub struct Place(pub PathBuf);

impl Drop for Place {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

pub fn keyring(data: &Path) -> Keyring {
    file::load(&data.join(file::FILE)).unwrap().keyring().unwrap()
}

fn kept(data: &Path) -> Kept {
    kept::load(data, &keyring(data)).unwrap().expect("it was kept")
}

/// Starts a node on the folder, has `work` done at its address, and stops it.
/// On a runtime of its own, as a process has: when that is gone, so is all that held the folder's engines.
pub fn live(data: &Path, work: impl AsyncFnOnce(String)) {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(life(data, work));
}

async fn life(data: &Path, work: impl AsyncFnOnce(String)) {
    let any = ([127, 0, 0, 1], 0).into();
    let start = Start {
        move_rate: 5 << 20,
        data: data.into(),
        http: any,
        listen: any,
        advertise: None,
        public_url: None,
        tls: None,
        groups: 2,
        replication: 3,
        zone: String::new(),
        weight: 1,
        mail: services::user::MailProvider::None,
        services: Services::All,
        outbound: crate::outbound::Reach::Off,
        observe: Default::default(),
        mcp: vec![],
        join: vec![],
        expect: None,
        secret_file: None,
        ballast: Some(0),
        access: Mode::Dev,
    };
    let (stopper, stop) = stop::channel();
    let (tell, told) = oneshot::channel();
    let ready = move |doors: &crate::door::Doors| {
        let listen = doors.status.status()["nodes"][0]["listen"].as_str().unwrap_or_default().to_string();
        let _ = tell.send(listen);
    };
    let node = tokio::spawn(run(start, stop, ready));
    let Ok(listen) = timeout(PATIENCE, told).await.expect("ready in time") else {
        panic!("it ended before it was ready: {:?}", node.await.unwrap());
    };
    work(listen).await;
    stopper.stop();
    node.await.unwrap().unwrap();
}

/// Changes the secret at once, and waits until the old one is given up.
async fn rotate(data: &Path, listen: String) {
    let (keyring, new) = (keyring(data), Secret::random());
    let begin = Ask::Rotate(Begin::new(&keyring, &new, Duration::ZERO));
    let (me, body) = (Me::asking(None, formats::known()), wire::codec::encode(&begin).unwrap().into());
    let answer = transport::ask(&listen, &keyring, me, kind::META, body, Instant::now() + PATIENCE).await.unwrap();
    assert!(matches!(wire::codec::decode(&answer).unwrap(), Answer::Meta(Some(_))));
    let given_up = async {
        let mut look = interval(Duration::from_millis(20));
        while std::fs::read_to_string(data.join(file::FILE)).unwrap() != new.text() + "\n" {
            look.tick().await;
        }
    };
    timeout(PATIENCE, given_up).await.expect("the old secret is given up");
}

fn files(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { files(&path, found) } else { found.push(path) }
    }
}

/// Looks through the whole folder.
fn lies_in(data: &Path, bytes: &[u8]) -> Vec<PathBuf> {
    let mut all = vec![];
    files(data, &mut all);
    all.retain(|path| std::fs::read(path).unwrap().windows(bytes.len()).any(|part| part == bytes));
    all
}

#[test]
fn the_key_lies_nowhere_in_the_clear_whatever_the_secret() {
    let place = Place(std::env::temp_dir().join(format!("commons-secrecy-{}", std::process::id())));
    let data = place.0.join("data");
    live(&data, async |_| {});
    let first = keyring(&data);
    let before = kept(&data).meta.data_key;
    let key = before.open(&first).unwrap();
    assert_eq!(lies_in(&data, &key), Vec::<PathBuf>::new());
    let DataKey::Wrapped(wrap) = &before else { panic!("{before:?}") };
    assert!(!lies_in(&data, wrap).is_empty(), "it is looked for in the right place");
    live(&data, async |listen| rotate(&data, listen).await);
    let after = kept(&data).meta.data_key;
    let (now, DataKey::Wrapped(wrap)) = (keyring(&data), &after) else { panic!("{after:?}") };
    assert_ne!(now.current(), first.current());
    assert_eq!(Keyring::named_in(wrap).unwrap(), now.current().key_id());
    assert_eq!(after.open(&now).unwrap(), key, "the same key, whatever it is under");
    assert_eq!(lies_in(&data, &key), Vec::<PathBuf>::new());
}
