//! Runs a search and builds its response: it sorts the matches, cuts out a page, and adds facets and highlights.

use super::commands::size_bytes;
use super::highlight::highlights;
use super::matcher::{Matcher, Scores, ids};
use super::rows::{LENGTHS, head, record};
use super::terms::{FieldId, flatten};
use super::{query, reindex, rules};
use crate::api::{inner::*, *};
use sdk::end_user::EndUser;
use sdk::prelude::*;
use service_support_common::inner::call;
use service_support_query::sort_key::{Direction, SortKey, Span};
use service_support_query::syntax::Expr;
use std::cmp::Reverse;
use std::collections::BTreeMap;

const LIMIT_DEFAULT: usize = 10;
const PAGE_BYTES: usize = 4 << 20;
const FACET_VALUES: usize = 20;
const FACET_BYTES: usize = 512;
/// The most fields that a `text` query searches when it names none.
const TEXT_FIELDS_MAX: usize = 1000;

pub fn search(view: &View, req: SearchRequest) -> Result<SearchResponse> {
    run(view, req, &mut Matcher::new(view)?)
}

pub async fn search_as_user(cx: Cx, user: EndUser, req: SearchRequest) -> Result<SearchResponse> {
    call(&cx, FindRequest { search: req, user: user.id }).await
}

pub fn find(view: &View, req: FindRequest) -> Result<SearchResponse> {
    let mut matcher = Matcher::new(view)?;
    if let Some(rule) = rules::for_user(view, &req.user)? {
        matcher.restrict(&rule)?;
    }
    run(view, req.search, &mut matcher)
}

pub fn run(view: &View, req: SearchRequest, matcher: &mut Matcher) -> Result<SearchResponse> {
    if req.query.is_empty() && req.text.is_empty() {
        return Err(MISSING.because("Missing query param"));
    }
    let written = (!req.query.is_empty()).then(|| query::parse(&req.query, &req.params.0)).transpose()?;
    let direction = Direction::named(&req.order)?;
    let after = SortKey::from_cursor(&req.cursor, &req.sort, direction)?;
    head(view)?;
    let analyzers = reindex::analyzers(view)?;
    let mut conditions = vec![];
    if !req.text.is_empty() {
        conditions.push(query::compile_text(&req.text, &text_fields(view, &req.fields)?, &analyzers));
    }
    conditions.extend(written.map(|written| query::compile(&written, &analyzers)));
    let query = Expr::All(conditions);
    let scores = matcher.matches(&query)?;
    let mut reply = SearchResponse { total: scores.len() as i32, ..Default::default() };
    for field in &req.facets {
        reply.facets.extend(facets(view, matcher, &scores, field)?);
    }
    let mut ranked = ranked(matcher, &scores, &req.sort, direction)?;
    ranked.retain(|(key, _)| *key > after);
    ranked.sort_unstable();
    let (limit, mut bytes) = (if req.limit == 0 { LIMIT_DEFAULT } else { req.limit as usize }, 0);
    for (at, &(_, id)) in ranked.iter().enumerate() {
        if at == limit || bytes > PAGE_BYTES {
            reply.cursor = ranked[at - 1].0.cursor(&req.sort, direction);
            break;
        }
        let data = record(view, id)?;
        let highlights = highlights(&data, &req.highlight, &analyzers, &matcher.sought)?;
        bytes += size_bytes(&data) + highlights.values().map(String::len).sum::<usize>();
        reply.matches.push(Match { score: scores[id], highlights });
        reply.records.push(Record { id: id.clone(), data });
    }
    Ok(reply)
}

/// Returns the fields that a `text` query searches: the fields in `names` or, if it is empty, all fields that contain
/// words.
fn text_fields(view: &View, names: &[String]) -> Result<Vec<FieldId>> {
    if !names.is_empty() {
        return Ok(names.iter().map(|name| FieldId::of(name)).collect());
    }
    let fields = view.scan(&LENGTHS).take(TEXT_FIELDS_MAX + 1)?;
    if fields.len() > TEXT_FIELDS_MAX {
        let detail =
            format!("text: the index has over {TEXT_FIELDS_MAX} text fields; name those to search in `fields`");
        return Err(TOO_BROAD.because(detail));
    }
    Ok(fields.into_iter().map(|(field, _)| FieldId(field)).collect())
}

/// Returns the sort key and id of each match. If the field has several values, the one that sorts first is used.
fn ranked<'s>(
    matcher: &mut Matcher,
    scores: &'s Scores,
    sort: &str,
    direction: Direction,
) -> Result<Vec<(SortKey, &'s String)>> {
    let mut values: BTreeMap<&String, SortKey> = BTreeMap::new();
    if !sort.is_empty() {
        let field = FieldId::of(sort).values();
        matcher.terms(Span::values().within(&field), Some(&ids(scores)), &mut |term, id| {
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
            // A record without a value sorts last: no value's key begins with this byte, in either direction.
            _ => values.remove(id).unwrap_or_else(|| SortKey(vec![0xff])),
        };
        (first.then(&SortKey::text(id)), id)
    };
    Ok(scores.iter().map(place).collect())
}

fn facets(view: &View, matcher: &mut Matcher, scores: &Scores, name: &str) -> Result<Vec<Facet>> {
    let field = FieldId::of(name);
    // Each entry holds a term, its count, and the id of a record to read the value from, because a key cannot be
    // decoded into its value.
    let mut counted: Vec<(Vec<u8>, i32, &String)> = vec![];
    matcher.terms(Span::values().within(&field.values()), Some(&ids(scores)), &mut |term, id| {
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
            let text =
                value.as_str().or_else(|| wire::exact::digits(value)).map_or_else(|| value.to_string(), String::from);
            Facet { field: name.into(), value: text[..text.floor_char_boundary(FACET_BYTES)].into(), count }
        }));
    }
    Ok(facets)
}
