//! From matches to an answer: their order, a page of them, facets and highlights.

use super::api::*;
use super::commands::{RECORDS, head, size_bytes};
use super::matcher::{Matcher, Scores};
use super::query;
use super::terms::{FieldId, flatten, folded, words};
use sdk::prelude::*;
use service_support_query::sort_key::{Direction, SortKey, Span};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::error::reasons::STORAGE;

const LIMIT_DEFAULT: usize = 10;
const PAGE_BYTES: usize = 4 << 20;
const FACET_VALUES: usize = 20;
const FACET_BYTES: usize = 512;
/// An excerpt begins so far before the first word that was found, and is so long, but for a word that it would cut.
const LEAD_BYTES: usize = 60;
const EXCERPT_BYTES: usize = 240;

pub fn search(view: &View, req: SearchRequest) -> Result<SearchResponse> {
    let (query, direction) = (query::parse(&req.query)?, Direction::named(&req.order)?);
    let after = SortKey::behind(&req.cursor, &req.sort, direction)?;
    head(view)?;
    let mut matcher = Matcher::new(view);
    let scores = matcher.matches(&query)?;
    let mut reply = SearchResponse { total: scores.len() as i32, ..Default::default() };
    for field in &req.facets {
        reply.facets.extend(facets(view, &mut matcher, &scores, field)?);
    }
    let mut ranked = ranked(&mut matcher, &scores, &req.sort, direction)?;
    ranked.retain(|(key, _)| *key > after);
    ranked.sort_unstable();
    let (limit, mut bytes) = (if req.limit == 0 { LIMIT_DEFAULT } else { req.limit as usize }, 0);
    for (at, &(_, id)) in ranked.iter().enumerate() {
        if at == limit || bytes > PAGE_BYTES {
            reply.cursor = ranked[at - 1].0.cursor(&req.sort, direction);
            break;
        }
        let data = record(view, id)?;
        let highlights = highlights(&data, &req.highlight, &matcher.sought)?;
        bytes += size_bytes(&data) + highlights.values().map(String::len).sum::<usize>();
        reply.matches.push(Match { score: scores[id], highlights });
        reply.records.push(Record { id: id.clone(), data });
    }
    Ok(reply)
}

fn record(view: &View, id: &String) -> Result<JsonObject> {
    view.get_at(&RECORDS, id)?.ok_or_else(|| STORAGE.refuse("the index names a record that is not there"))
}

/// Each match with its place in the order. Of several values in the field, the one that comes first counts.
fn ranked<'s>(
    matcher: &mut Matcher,
    scores: &'s Scores,
    sort: &str,
    direction: Direction,
) -> Result<Vec<(SortKey, &'s String)>> {
    let mut values: BTreeMap<&String, SortKey> = BTreeMap::new();
    if !sort.is_empty() {
        let field = FieldId::of(sort).values();
        matcher.postings(Span::values().within(&field), &mut |term, id, _| {
            if let Some((id, _)) = scores.get_key_value(id)
                && (direction == Direction::Descending || !values.contains_key(id))
            {
                values.insert(id, SortKey(term[field.0.len()..].to_vec()).directed(direction));
            }
        })?;
    }
    let place = |(id, score): (&'s String, &f64)| {
        let first = match sort {
            "" => SortKey::of(Some(&(-score).into())),
            // No value's key begins so, either way round.
            _ => values.remove(id).unwrap_or_else(|| SortKey(vec![0xff])),
        };
        (first.then(&SortKey::text(id)), id)
    };
    Ok(scores.iter().map(place).collect())
}

fn facets(view: &View, matcher: &mut Matcher, scores: &Scores, name: &str) -> Result<Vec<Facet>> {
    let field = FieldId::of(name);
    // Term, count, and a record to read the value from: keys do not turn back into values.
    let mut counted: Vec<(Vec<u8>, i32, &String)> = vec![];
    matcher.postings(Span::values().within(&field.values()), &mut |term, id, _| {
        let Some((id, _)) = scores.get_key_value(id) else { return };
        match counted.last_mut() {
            Some((last, count, _)) if last == term => *count += 1,
            _ => counted.push((term.to_vec(), 1, id)),
        }
    })?;
    counted.sort_by_key(|(_, count, _)| Reverse(*count));
    let mut facets = vec![];
    for (term, count, id) in counted.into_iter().take(FACET_VALUES) {
        let data = record(view, id)?;
        let found = flatten(&data)?.into_iter().find(|(of, value)| *of == field && field.value(value).0 == term);
        facets.extend(found.map(|(_, value)| {
            let text = value.as_str().map_or_else(|| value.to_string(), String::from);
            Facet { field: name.into(), value: text[..text.floor_char_boundary(FACET_BYTES)].into(), count }
        }));
    }
    Ok(facets)
}

fn highlights(data: &JsonObject, names: &[String], sought: &BTreeSet<SortKey>) -> Result<BTreeMap<String, String>> {
    let values = if names.is_empty() { vec![] } else { flatten(data)? };
    let highlight = |name: &String| {
        let field = FieldId::of(name);
        let mut texts = values.iter().filter(|(of, _)| *of == field).filter_map(|(_, value)| value.as_str());
        Some((name.clone(), texts.find_map(|text| excerpt(text, |word| sought.contains(&field.word(&folded(word)))))?))
    };
    Ok(names.iter().filter_map(highlight).collect())
}

fn excerpt(text: &str, is_sought: impl Fn(&str) -> bool) -> Option<String> {
    let (first, _) = words(text).find(|(_, word)| is_sought(word))?;
    let start = if first <= LEAD_BYTES { 0 } else { words(text).find(|(at, _)| at + LEAD_BYTES >= first)?.0 };
    let end = text.floor_char_boundary(start + EXCERPT_BYTES);
    let (mut html, mut done) = (String::new(), start);
    for (at, word) in words(text).skip_while(|(at, _)| *at < start).take_while(|(at, _)| *at < end) {
        let (open, close) = if is_sought(word) { ("<em>", "</em>") } else { ("", "") };
        html.extend([&escaped(&text[done..at]), open, &escaped(word), close]);
        done = at + word.len();
    }
    Some(html + &escaped(&text[done..end.max(done)]))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;").replace('\'', "&#39;")
}
