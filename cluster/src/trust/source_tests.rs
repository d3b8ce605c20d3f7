//! Tests of secret sources, and of the encrypted secret file.

use super::file::{self, FILE, Secrets};
use super::rotation::{Begin, Phase, advance, begin};
use super::source::Source;
use super::vault::Vault;
use super::{Keyring, Secret};
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

const TOKEN: &str = "cmn_0123456789abcdef";

/// A data directory, and a source beside it.
struct Machine {
    root: PathBuf,
    data: PathBuf,
}

impl Machine {
    fn new() -> Machine {
        let root = std::env::temp_dir().join(format!("commons-source-{:x}", rand::random::<u64>()));
        let data = root.join("data");
        fs::create_dir_all(&data).unwrap();
        Machine { root, data }
    }

    fn list(&self, secrets: &[&Secret]) -> Source {
        let path = self.root.join("source");
        fs::write(&path, secrets.iter().map(|secret| secret.text() + "\n").collect::<String>()).unwrap();
        Source::read(&path).unwrap()
    }

    fn encrypt(&self, secret: &Secret) -> Keyring {
        let vault = Vault { source: self.list(&[secret]), former: vec![], token: Some(TOKEN.into()) };
        let secrets = Secrets::of_directory(&self.data, secret.clone(), vec![], Some(vault));
        file::save(&self.data.join(FILE), &secrets).unwrap();
        secrets.keyring().unwrap()
    }

    fn load(&self) -> Result<Secrets, String> {
        file::load_directory(&self.data, None).map_err(|error| error.to_string())
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.root);
    }
}

#[test]
fn a_source_is_read_however_it_was_saved() {
    let (machine, new, old) = (Machine::new(), Secret::random(), Secret::random());
    let (path, first, second) = (machine.root.join("saved"), new.text(), old.text());
    let windows = format!("\u{feff}{first}\r\n{second}\r\n");
    for saved in [
        format!("{first}\n{second}").into_bytes(),
        format!("# the new one\n{first} \n\n{second}\n\n").into_bytes(),
        format!("\u{feff}{first}\r\n\u{feff}{second}\r\n").into_bytes(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.clone().into_bytes(),
    ] {
        fs::write(&path, &saved).unwrap();
        assert_eq!(Source::read(&path).unwrap().secrets(), [new.clone(), old.clone()], "{saved:?}");
    }
}

#[test]
fn a_source_inside_the_data_directory_is_refused_also_through_a_link() {
    let machine = Machine::new();
    let outside = machine.list(&[&Secret::random()]);
    outside.check_place(&machine.data).unwrap();
    let (inside, link_in, link_out) = (machine.data.join("a"), machine.root.join("b"), machine.data.join("c"));
    fs::copy(outside.path(), &inside).unwrap();
    std::os::unix::fs::symlink(&inside, &link_in).unwrap();
    std::os::unix::fs::symlink(outside.path(), &link_out).unwrap();
    for path in [inside, link_in, link_out] {
        let refused = Source::read(&path).unwrap().check_place(&machine.data).unwrap_err().to_string();
        assert!(refused.contains("inside the data directory"), "{refused}");
    }
}

#[test]
fn the_encrypted_file_shows_nothing_and_opens_only_with_a_source_that_lists_its_secret() {
    let (machine, secret) = (Machine::new(), Secret::random());
    let keyring = machine.encrypt(&secret);
    let (path, shown) = (machine.data.join(FILE), format!("{:?}", keyring.secrets()));
    let stored = fs::read(&path).unwrap();
    for text in [&*String::from_utf8_lossy(&stored), &shown] {
        assert!(!text.contains(&secret.text()[4..]) && !text.contains(TOKEN), "{text}");
    }
    assert_eq!(machine.load().unwrap().vault.unwrap().token.unwrap(), TOKEN);
    // A copy of the file must not pass for a saved copy of the secret.
    assert!(file::load(&path).unwrap_err().to_string().contains("is encrypted"));
    machine.list(&[&Secret::random()]);
    assert!(machine.load().unwrap_err().contains(&format!("needs the secret {}", secret.key_id())));
    fs::remove_file(machine.list(&[&secret]).path()).unwrap();
    assert!(machine.load().unwrap_err().contains("does not exist"));
    machine.list(&[&secret]);
    for end in super::vault::HEADER.len()..stored.len() {
        fs::write(&path, &stored[..end]).unwrap();
        assert!(machine.load().unwrap_err().contains("is damaged"), "cut at {end}");
    }
}

#[test]
fn after_every_step_of_a_rotation_the_file_opens_with_the_last_source_and_with_each_held_secret() {
    let (old, new) = (Secret::random(), Secret::random());
    let listings = [vec![&old], vec![&new, &old], vec![&new]];
    // The source changes in every possible way between the three phases.
    for choice in 0..listings.len().pow(3) {
        let machine = Machine::new();
        let (keyring, mut row) = (machine.encrypt(&old), None);
        begin(&mut row, Begin::new(&keyring, &new, Duration::ZERO), &keyring, 0).unwrap();
        for step in 0..3 {
            let listing = &listings[choice / listings.len().pow(step) % listings.len()];
            machine.list(listing);
            let rotation = row.clone().unwrap();
            assert!(keyring.follow(&rotation).unwrap());
            let held = keyring.secrets();
            assert_eq!(machine.load().unwrap(), held, "{choice} {:?}", rotation.phase);
            for secret in held.all() {
                machine.list(&[secret]);
                assert_eq!(machine.load().unwrap().vault.unwrap().token.unwrap(), TOKEN);
            }
            if rotation.phase == Phase::Closed && listing.contains(&&new) {
                machine.list(&[&old]);
                machine.load().expect_err("the retired secret should no longer open the file");
            }
            advance(&mut row, &BTreeSet::new(), 1);
        }
        machine.list(&[&old, &new]);
        assert_eq!(machine.load().unwrap().vault.unwrap().next_secret(&new), None, "a retired secret is not reused");
    }
}
