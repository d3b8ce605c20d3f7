//! The definition of the `lists` service: its rows, endpoints, errors and examples.

use super::api::*;
use super::{commands, items};
use sdk::{Reason, Service};

/// What `commons services` lists as `lists`.
pub fn service() -> Service {
    const NO_LIST: &[Reason] = &[MISSING_ID, NOT_FOUND];
    const NO_PLACE: &[Reason] = &[MISSING_ID, NOT_FOUND, STALE_VERSION, BAD_INDEX];
    const NO_ROOM: &[Reason] = &[MISSING_ID, NOT_FOUND, STALE_VERSION, BAD_INDEX, FULL];
    let service = Service::new("lists", "To-do lists, waiting lists and small queues")
        .category("storage")
        .row(&commands::LIST)
        .command(commands::create)
        .query(commands::read)
        .command(commands::update)
        .command(commands::delete)
        .gather(commands::list())
        .stream(commands::events)
        .query(items::range)
        .command(items::push)
        .command(items::pop)
        .command(items::insert)
        .command(items::remove)
        .command(items::move_item)
        .command(items::mark)
        .command(commands::archive)
        .refuses::<CreateRequest>(&[EMPTY, FULL])
        .refuses::<ReadRequest>(NO_LIST)
        .refuses::<UpdateRequest>(&[EMPTY, MISSING_ID, BAD_INDEX, NOT_FOUND, STALE_VERSION, FULL])
        .refuses::<DeleteRequest>(&[MISSING_ID])
        .refuses::<EventsRequest>(&[BAD_POSITION, POSITION_EXPIRED])
        .refuses::<RangeRequest>(NO_LIST)
        .refuses::<PushRequest>(&[MISSING_ID, NOT_FOUND, FULL])
        .refuses::<PopRequest>(NO_LIST)
        .refuses::<InsertRequest>(NO_ROOM)
        .refuses::<RemoveRequest>(NO_PLACE)
        .refuses::<MoveRequest>(NO_PLACE)
        .refuses::<MarkRequest>(NO_ROOM)
        .refuses::<ArchiveRequest>(NO_LIST);
    examples(service_support_common::changes::add::<List>(service))
}

fn examples(service: Service) -> Service {
    let id = || "12056e59-5d56-40f6-aef0-90f0cd25a209".to_string();
    let words = |text: &str| text.split_whitespace().map(String::from).collect();
    let list = |items, version| List { id: id(), name: "Shop".into(), items: words(items), version, ..List::default() };
    let told = |items, length, version| ItemsResponse { items: words(items), tasks: vec![], length, version };
    let archived = || List { archived: true, ..list("rice", 9) };
    service
        .example(
            "Make a list",
            CreateRequest { name: "Shop".into(), items: words("milk") },
            WholeResponse { list: list("milk", 1) },
        )
        .example("Read it", ReadRequest { id: id() }, WholeResponse { list: list("milk", 1) })
        .example(
            "List all",
            ListRequest::default(),
            ListResponse { lists: vec![list("milk", 1)], cursor: String::new() },
        )
        .example("Add at the end", PushRequest { id: id(), items: words("eggs"), front: false }, told("", 2, 2))
        .stream_example(
            "Follow it from a known position on",
            EventsRequest { id: id(), after: "1".into() },
            vec![EventsResponse { event: "update".into(), list: list("milk eggs", 2), position: "2".into() }],
        )
        .example("Add in between", InsertRequest { id: id(), index: 1, item: "tea".into(), version: 0 }, told("", 3, 3))
        .example("Move the third to the front", MoveRequest { id: id(), from: 2, to: 0, version: 3 }, told("", 3, 4))
        .example("Read a part", RangeRequest { id: id(), offset: 1, limit: 2 }, told("milk tea", 3, 4))
        .example("Take the first", PopRequest { id: id(), count: 1, front: true }, told("eggs", 2, 5))
        .example(
            "Take one out",
            RemoveRequest { id: id(), item: Some("tea".into()), ..Default::default() },
            told("tea", 1, 6),
        )
        .example(
            "Tick the first off",
            MarkRequest { id: id(), task: Task { done: true, ..Task::default() }, ..Default::default() },
            told("", 1, 7),
        )
        .example(
            "Replace it, unless somebody changed it meanwhile",
            UpdateRequest { list: list("rice", 0), version: 7 },
            WholeResponse { list: list("rice", 8) },
        )
        .example("Put it away", ArchiveRequest { id: id(), restore: false }, WholeResponse { list: archived() })
        .example("Delete it", DeleteRequest { id: id() }, DeleteResponse { list: Some(archived()) })
}
