//! The definition of the `notes` service: its rows, endpoints, errors and examples.

use super::api::*;
use super::commands;
use sdk::Service;

/// What `commons services` lists as `notes`.
pub fn service() -> Service {
    let service = Service::new("notes", "Notes with tags, history and a live feed of changes")
        .category("storage")
        .row(&commands::NOTE)
        .row(&commands::LINK)
        .table(&commands::REVISIONS)
        .command(commands::create)
        .query(commands::read)
        .command(commands::update)
        .command(commands::delete)
        .gather(commands::list())
        .stream(commands::events)
        .query(commands::history)
        .command(commands::share)
        .query(commands::serve)
        .route(&commands::SHARED, |visit| {
            Ok(ServeRequest { id: visit.path.clone(), token: visit.param("token").into() })
        })
        .refuses::<CreateRequest>(&[TOO_LARGE, EMPTY])
        .refuses::<ReadRequest>(&[MISSING_ID, NOT_FOUND])
        .refuses::<UpdateRequest>(&[TOO_LARGE, EMPTY, MISSING_ID, NOT_FOUND, STALE_VERSION, UNKNOWN_FIELD])
        .refuses::<DeleteRequest>(&[MISSING_ID])
        .refuses::<EventsRequest>(&[BAD_POSITION, POSITION_EXPIRED])
        .refuses::<HistoryRequest>(&[MISSING_ID, NOT_FOUND])
        .refuses::<ShareRequest>(&[MISSING_ID, NOT_FOUND]);
    examples(service_support_common::changes::add::<Note>(service))
}

fn examples(service: Service) -> Service {
    let id = || "12056e59-5d56-40f6-aef0-90f0cd25a209".to_string();
    let first = || Note { id: id(), title: "Ideas".into(), text: "Grow basil".into(), version: 1, ..Note::default() };
    let second = || Note { pinned: true, version: 2, ..first() };
    service
        .example(
            "Make a note",
            CreateRequest { title: first().title, text: first().text, tags: vec![] },
            NoteResponse { note: first() },
        )
        .example("Read it", ReadRequest { id: id() }, NoteResponse { note: first() })
        .example(
            "Pin it, unless somebody changed it meanwhile",
            UpdateRequest {
                note: Note { id: id(), pinned: true, ..Note::default() },
                fields: vec!["pinned".into()],
                version: 1,
            },
            NoteResponse { note: second() },
        )
        .example(
            "Search",
            ListRequest { query: "basil".into(), ..Default::default() },
            ListResponse { notes: vec![second()], cursor: String::new() },
        )
        .stream_example(
            "Follow all notes from a known position on",
            EventsRequest { after: "1".into(), ..Default::default() },
            vec![EventsResponse { event: "update".into(), note: second(), position: "2".into() }],
        )
        .example("See what it was", HistoryRequest { id: id() }, HistoryResponse { revisions: vec![first()] })
        .example("Take its link back", ShareRequest { id: id(), revoke: true }, ShareResponse::default())
        .example("Delete it", DeleteRequest { id: id() }, DeleteResponse { note: Some(second()) })
}
