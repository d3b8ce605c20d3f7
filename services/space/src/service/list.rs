//! Lists objects and folders.
//!
//! A folder is only the common start of some names. When a batch of names ends inside a folder, the next batch starts
//! after that folder, so the work does not grow with the number of objects in it.

use super::handlers::as_own;
use super::links;
use crate::api::*;
use sdk::prelude::*;
use sdk::runtime::cursor;

const DEFAULT_LIMIT: i64 = 100;
/// A page ends after this many batches of names, even if it is short.
const BATCHES_MAX: usize = 100;

/// The page's cursor consists of the cursor of the inner `NamesRequest`, a slash and the last folder returned, so that
/// the next page does not repeat that folder.
pub async fn list(cx: Cx, req: ListRequest) -> Result<ListResponse> {
    let (start, last_folder) = req.cursor.split_once('/').unwrap_or((&req.cursor, ""));
    let mut room = if req.limit <= 0 { DEFAULT_LIMIT } else { req.limit };
    let mut next =
        NamesRequest { prefix: req.prefix.clone(), without: last_folder.into(), limit: room, cursor: start.into() };
    let mut page = ListResponse::default();
    for _ in 0..BATCHES_MAX {
        let batch = cx.call(next.clone()).await.map_err(as_own)?;
        if batch.cursor.is_empty() {
            add(&cx, &req, batch.objects, &mut page);
            return Ok(page);
        }
        let last = batch.objects.last();
        next.cursor = last.and_then(|object| cursor_after_folder(&req, &object.name)).unwrap_or(batch.cursor);
        let added = add(&cx, &req, batch.objects, &mut page);
        if let Some(folder) = page.folders.last() {
            next.without.clone_from(folder);
        }
        room -= added;
        if added == 0 || room == 0 {
            break;
        }
        // Among large folders, a batch adds one entry whatever its size.
        next.limit = room.min(2 * added);
    }
    page.cursor = format!("{}/{}", next.cursor, next.without);
    Ok(page)
}

/// Adds each object or its folder to the page, and returns the number of new entries.
fn add(cx: &Cx, req: &ListRequest, objects: Vec<ListObject>, page: &mut ListResponse) -> i64 {
    let (links, mut added) = (cx.links(), 0);
    for mut object in objects {
        match folder_of(req, &object.name) {
            Some(folder) if page.folders.last().is_some_and(|last| last == folder) => continue,
            Some(folder) => page.folders.push(folder.into()),
            None => {
                object.url = links::permanent(&links, &object.name, &object.visibility);
                page.objects.push(object);
            }
        }
        added += 1;
    }
    added
}

fn folder_of<'n>(req: &ListRequest, name: &'n str) -> Option<&'n str> {
    let at = name[req.prefix.len()..].find(&req.delimiter).filter(|_| !req.delimiter.is_empty())?;
    Some(&name[..req.prefix.len() + at + req.delimiter.len()])
}

/// Returns the cursor that skips the rest of this object's folder. It misses the names that continue with the highest
/// character of Unicode, and `NamesRequest::without` leaves those out.
fn cursor_after_folder(req: &ListRequest, name: &str) -> Option<String> {
    let end = format!("{}{}", folder_of(req, name)?, char::MAX);
    (name < end.as_str()).then(|| cursor::write(end.as_bytes()))
}
