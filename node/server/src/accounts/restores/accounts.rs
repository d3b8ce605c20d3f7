//! What a restore keeps in an account's entity of the registry. These rows are written since format 6.

use crate::accounts::api::Done;
use crate::accounts::registry;
use sdk::prelude::*;
use wire::{Format, api_types, endpoints};

/// The pages of what restores and imports remember about the data that they erase.
static NOTES: Table<u32, Bytes> = Table::new("restore_notes");
/// The account that a deleted account was restored as. It serves the public links of the deleted one.
static SUCCESSOR: Row<String> = Row::new("successor");

endpoints! { account since(Format::V6):
    Command WriteNotes(WriteNotesRequest) -> Done, key account;
    Query ReadNotes(ReadNotesRequest) -> Notes, key account;
    Command NameSuccessor(NameSuccessorRequest) -> Successor, key account;
    Query ReadSuccessor(ReadSuccessorRequest) -> Successor, key account;
}

api_types! {
    /// Stores a page of notes. The first page replaces all earlier notes.
    pub struct WriteNotesRequest {
        /// The account.
        pub account: String,
        /// The number of the page, from 0.
        pub page: u32,
        /// The content. An empty page is not stored.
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
        .table(&NOTES)
        .row(&SUCCESSOR)
        .command(write_notes)
        .query(|view, req: ReadNotesRequest| Ok(Notes { content: view.get_at(&NOTES, &req.page)?.unwrap_or_default() }))
        .command(name_successor)
        .query(|view, _: ReadSuccessorRequest| Ok(Successor { successor: view.get_or_default(&SUCCESSOR)? }))
}

fn write_notes(tx: &mut Tx, req: WriteNotesRequest) -> Result<Done> {
    if req.page == 0 {
        tx.delete_table(&NOTES);
    }
    if !req.content.0.is_empty() {
        tx.put_at(&NOTES, &req.page, &req.content)?;
    }
    Ok(Done {})
}

fn name_successor(tx: &mut Tx, req: NameSuccessorRequest) -> Result<Successor> {
    if registry::find(tx)?.is_some_and(|account| account.deleted) && tx.get(&SUCCESSOR)?.is_none() {
        tx.put(&SUCCESSOR, &req.successor)?;
    }
    Ok(Successor { successor: tx.get_or_default(&SUCCESSOR)? })
}
