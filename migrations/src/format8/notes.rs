//! The lock, the releases and the migrations of `commons push`, which were among the user's secrets.

use sdk::migration::{Step, Visit};
use sdk::{Read, Result, Tx};
use service_secret::NOTE_PREFIX;
use service_secret::internals::commands::{NOTE, SECRET};

pub(super) const STEPS: &[Step] =
    &[Step { name: "notes of pushes", service: "secret", table: "secret", run: move_note }];

fn move_note(tx: &mut Tx, _: &mut Visit) -> Result<()> {
    let Some(note) = tx.get(&SECRET)?.filter(|_| tx.key().starts_with(NOTE_PREFIX)) else { return Ok(()) };
    tx.put_until(&NOTE, &note, tx.due(&SECRET)?)?;
    tx.delete(&SECRET)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::Sandbox;
    use service_secret::{GetNoteRequest, ListRequest, SetNoteRequest, SetRequest};

    #[test]
    fn only_the_notes_leave_the_secrets() {
        let (secrets, key) = (Sandbox::new(service_secret::service()), format!("{NOTE_PREFIX}releases"));
        secrets.call(SetRequest { key: "own".into(), ..Default::default() }).unwrap();
        secrets.call(SetNoteRequest { key: key.clone(), value: "[]".into(), ..Default::default() }).unwrap();
        let as_secret = |tx: &mut Tx| tx.put(&SECRET, &tx.get(&NOTE)?.unwrap()).and_then(|()| tx.delete(&NOTE));
        secrets.change(&key, as_secret).unwrap();
        for entity in [&key, "own"] {
            secrets.change(entity, |tx| move_note(tx, &mut Visit::default())).unwrap();
        }
        assert_eq!(secrets.call(ListRequest::default()).unwrap().keys, ["own"]);
        assert_eq!(secrets.call(GetNoteRequest { key: key.clone() }).unwrap().value, "[]");
        assert!(secrets.call(SetRequest { key, ..Default::default() }).unwrap_err().is(&service_secret::BAD_KEY));
    }
}
