//! Several clients edit the same note, list, contact and comment. No update is lost or applied twice, and the change
//! feed delivers each update of the note once and in order, although connections break.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join_all};
use services::{comments, contact, lists, notes};
use wire::Error;

const EDITORS: usize = 3;

/// A record with a text that the editors add words to.
#[derive(Debug)]
enum Record {
    Note(String),
    List(String),
    Contact(String),
    Comment(String),
}

impl Record {
    /// Returns the record's text and version.
    async fn read(&self, client: &Client) -> Result<(String, i64), Error> {
        match self {
            Record::Note(id) => {
                client.call(notes::ReadRequest { id: id.clone() }).await.map(|it| (it.note.text, it.note.version))
            }
            Record::List(id) => client
                .call(lists::ReadRequest { id: id.clone() })
                .await
                .map(|it| (it.list.items.join(" "), it.list.version)),
            Record::Contact(id) => client
                .call(contact::ReadRequest { id: id.clone() })
                .await
                .map(|it| (it.contact.note, it.contact.version)),
            Record::Comment(id) => client
                .call(comments::ReadRequest { id: id.clone() })
                .await
                .map(|it| (it.comment.text, it.comment.version)),
        }
    }

    async fn add(&self, run: &Run, client: &Client, word: &str) -> Result<(), Error> {
        let (text, version) = self.read(client).await?;
        let text = format!("{text} {word}");
        run.pause(400).await;
        match self {
            Record::Note(id) => {
                let note = notes::Note { id: id.clone(), text, ..Default::default() };
                client.call(notes::UpdateRequest { note, version, fields: vec![] }).await.map(drop)
            }
            Record::List(id) => client
                .call(lists::PushRequest { id: id.clone(), items: vec![word.into()], front: false })
                .await
                .map(drop),
            Record::Contact(id) => {
                let (id, fields) = (id.clone(), vec!["note".into()]);
                client
                    .call(contact::UpdateRequest { id, note: text, fields, version, ..Default::default() })
                    .await
                    .map(drop)
            }
            Record::Comment(id) => {
                let comment = comments::Comment { id: id.clone(), text, ..Default::default() };
                client.call(comments::UpdateRequest { comment, version }).await.map(drop)
            }
        }
    }
}

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let (id, records) = must_succeed("a new record", create(&client).await)?;
    let editing = async {
        let acknowledged = try_join_all((0..EDITORS).map(|editor| edit(&run, editor, &records))).await?.concat();
        for (at, record) in records.iter().enumerate() {
            let (text, _) = must_succeed("a read", record.read(&client).await)?;
            let mut found: Vec<&str> = text.split_whitespace().collect();
            let mut added: Vec<&str> =
                acknowledged.iter().filter(|(to, _)| *to == at).map(|(_, word)| word.as_str()).collect();
            found.sort_unstable();
            added.sort_unstable();
            if found != added {
                return violation(format!("{record:?} has the words {found:?}, expected {added:?}"));
            }
        }
        must_succeed("a delete", client.call(notes::DeleteRequest { id }).await)
    };
    try_join(editing, follow(&run, &client)).await.map(drop)
}

/// Creates the four records, and returns the note's id together with them.
async fn create(client: &Client) -> Result<(String, [Record; 4]), Error> {
    let note = client.call(notes::CreateRequest { title: "a".into(), ..Default::default() }).await?.note.id;
    let list = client.call(lists::CreateRequest { name: "a".into(), items: vec![] }).await?.list.id;
    let contact = client.call(contact::CreateRequest { name: "a".into(), ..Default::default() }).await?.contact.id;
    let comment = client.call(comments::CreateRequest { subject: "a".into(), ..Default::default() }).await?.comment.id;
    Ok((note.clone(), [Record::Note(note), Record::List(list), Record::Contact(contact), Record::Comment(comment)]))
}

/// Edits the records, and returns each acknowledged word with the record that it was added to.
async fn edit(run: &Run, editor: usize, records: &[Record; 4]) -> Result<Vec<(usize, String)>, String> {
    let (client, mut added) = (run.client(run.account()), vec![]);
    while run.goes_on() {
        let (at, word) = (run.between(0, 3) as usize, format!("{editor}.{}", added.len()));
        match records[at].add(run, &client, &word).await {
            Err(error) if error.is(&notes::STALE_VERSION) => {}
            answer => added.push(must_succeed("an edit", answer).map(|()| (at, word))?),
        }
    }
    Ok(added)
}

/// Follows the change feed, and checks that it delivers every version of the note up to its deletion.
async fn follow(run: &Run, client: &Client) -> Result<(), String> {
    // A feed position expires after ten minutes. A run is shorter, so this happens only if a clock jumps ahead.
    let is_over = |error: &Error| error.is(&notes::POSITION_EXPIRED) && run.leapt();
    let (mut after, mut version) = ("0".to_string(), 0);
    loop {
        let mut frames = match client.follow(notes::EventsRequest { id: String::new(), after: after.clone() }).await {
            Err(error) if is_over(&error) => return Ok(()),
            frames => must_succeed("a stream", frames)?,
        };
        while let Some(frame) = frames.next().await.filter(|frame| !frame.as_ref().is_err_and(is_over)) {
            let notes::EventsResponse { event, note, position } = must_succeed("the next change", frame)?;
            match (event.as_str(), note.version - version) {
                ("delete", 0) => return Ok(()),
                ("create" | "update", 1) => (after, version) = (position, note.version),
                _ => return violation(format!("the {event} of version {} came after version {version}", note.version)),
            }
        }
    }
}
