//! What a restore keeps in an account's entity of the registry.

use crate::accounts::api::Done;
use crate::accounts::rows;
use sdk::prelude::*;
use wire::{api_types, endpoints};

/// The pages of what restores and imports remember about the data that they erase. New notes are written to the
/// table that is not in use, so an interrupted command leaves the earlier ones whole.
static NOTES: [Table<u32, Bytes>; 2] = [Table::new("restore_notes"), Table::new("other_restore_notes")];
/// Whether the second of those tables is in use.
static USES_OTHER: Row<bool> = Row::new("uses_other_restore_notes");
/// The account that a deleted account was restored as. It serves the public links of the deleted one.
static SUCCESSOR: Row<String> = Row::new("successor");

endpoints! { account:
    [RestoreStep] Command WriteNotes(WriteNotesRequest) -> Done, key account;
    [RestoreStep] Query ReadNotes(ReadNotesRequest) -> Notes, key account;
    [AuditedRestoreStep] Command NameSuccessor(NameSuccessorRequest) -> Successor, key account;
    Query ReadSuccessor(ReadSuccessorRequest) -> Successor, key account;
}

api_types! {
    /// Stores a page of notes. An empty page ends the notes, which then replace the earlier ones.
    pub struct WriteNotesRequest {
        /// The account.
        pub account: String,
        /// The number of the page, from 0.
        pub page: u32,
        /// The content.
        pub content: Bytes,
    }

    /// Reads a page of notes.
    pub struct ReadNotesRequest {
        /// The account.
        pub account: String,
        /// The number of the page, from 0.
        pub page: u32,
    }

    /// A page of notes.
    pub struct Notes {
        /// The content, which is empty after the last page.
        pub content: Bytes,
        /// The time in the cluster.
        pub now: Time,
    }

    /// Gives a deleted account a successor, unless it has one.
    pub struct NameSuccessorRequest {
        /// The account.
        pub account: String,
        /// The successor.
        pub successor: String,
    }

    /// Reads the successor of a deleted account.
    pub struct ReadSuccessorRequest {
        /// The account.
        pub account: String,
    }

    /// The successor of an account.
    pub struct Successor {
        /// Its name, which is empty if there is none.
        pub successor: String,
    }
}

pub(super) fn declare(service: Service) -> Service {
    service
        .table(&NOTES[0])
        .table(&NOTES[1])
        .row(&USES_OTHER)
        .row(&SUCCESSOR)
        .command(write_notes)
        .query(read_notes)
        .command(name_successor)
        .query(|view, _: ReadSuccessorRequest| Ok(Successor { successor: view.get_or_default(&SUCCESSOR)? }))
}

fn write_notes(tx: &mut Tx, req: WriteNotesRequest) -> Result<Done> {
    let uses_other = tx.get_or_default(&USES_OTHER)?;
    let (old, new) = (&NOTES[usize::from(uses_other)], &NOTES[usize::from(!uses_other)]);
    if req.page == 0 {
        tx.delete_table(new);
    }
    if !req.content.0.is_empty() {
        tx.put_at(new, &req.page, &req.content)?;
    } else if tx.get_at(new, &0)?.is_some() {
        tx.delete_table(old);
        tx.put(&USES_OTHER, &!uses_other)?;
    }
    Ok(Done {})
}

fn read_notes(view: &View, req: ReadNotesRequest) -> Result<Notes> {
    let content = view.get_at(&NOTES[usize::from(view.get_or_default(&USES_OTHER)?)], &req.page)?;
    Ok(Notes { content: content.unwrap_or_default(), now: view.now() })
}

fn name_successor(tx: &mut Tx, req: NameSuccessorRequest) -> Result<Successor> {
    if rows::find(tx)?.is_some_and(|account| account.deleted) && tx.get(&SUCCESSOR)?.is_none() {
        tx.put(&SUCCESSOR, &req.successor)?;
    }
    Ok(Successor { successor: tx.get_or_default(&SUCCESSOR)? })
}
