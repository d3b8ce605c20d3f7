//! The query behind `Search` with `near`. It applies the read rule and makes the whole page in one snapshot.

use super::{expand, linked};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::reads;
use crate::service::database::rules::conditions;
use crate::service::database::rules::conditions::Asked;
use crate::service::database::rules::permissions::Visibility;
use crate::service::database::vectors::vector_records;
use crate::service::query::merge::PAGE_BYTES;
use crate::service::query::relations::Relations;
use crate::service::query::{NEVER, Query, hybrid, nearest};
use crate::service::record::{stored, upgrades};
use crate::service::vector::models::{self, REBUILD, Rebuild};
use crate::service::vector::{STATE, State, values};
use sdk::prelude::*;

pub fn find(view: &View, FindNearestRequest { step, bindings, vector, model }: FindNearestRequest) -> Result<Nearest> {
    let reader = bindings.reader.as_ref();
    let (schema, name) = reads::open(view, &step.part, reader)?;
    let mut written_fields = step.fields.clone();
    let step = schema.request(&name, step);
    let mut seen = Visibility::new(&schema, reader);
    let Asked { query, warnings, .. } = conditions::of_read(view, &name, &step, &bindings, &mut seen)?;
    let mut expansions = expand::resolve(view, &name, &bindings, &mut seen)?;
    let linked = linked::resolve(&schema, &name, &bindings.links, &mut expansions)?;
    linked.widen(schema.declared(&name), &mut written_fields);
    let section = view.read_section(&name);
    let Some((table, state)) = schema.tables.get(&name).zip(section.get(&STATE)?.filter(|state| state.is_declared))
    else {
        return Err(NO_SEARCH.because("near: the table has no vectors: declare `vector` in its definition"));
    };
    let text = bindings.text.as_str();
    if !text.is_empty() && table.search.is_empty() {
        return Err(NO_SEARCH.because("text: the table has no search index: declare `search` in its definition"));
    }
    let mut reply = Nearest::default().warnings(warnings);
    if reader.is_none() {
        reply.waiting = (state.expected() + state.refused) as i32;
        reply.warnings.extend(failures(&state));
    }

    let vector = values::from_bytes(&vector);
    let is_of_text = vector.is_empty() || model.is_some();
    if is_of_text && !state.is_embedded {
        let why = "near: the table is given its vectors, so their model is unknown: pass a vector, and not a text";
        return Err(BAD_VECTOR.because(why));
    }
    // A caller's own vector could be from either model.
    if section.get(&REBUILD)?.is_some_and(|rebuild| rebuild == Rebuild::Moving || !is_of_text) {
        return Err(rebuilding());
    }
    if !is_of_text && state.dimensions != 0 {
        values::check_dimensions(vector.len(), state.dimensions)
            .map_err(|why| BAD_VECTOR.because(format!("near: {why}")))?;
    }
    if query == NEVER {
        return Ok(reply);
    }
    if vector.is_empty() && state.count > 0 {
        reply.other_model = Some(models::searched(&section, &state)?);
        return Ok(reply.needs_vector(true).limits(table.search_limits.clone()));
    }
    if let Some(model) = model.filter(|_| state.count > 0) {
        reply.is_new_model = models::wanted(&section, &state)?.as_ref() != Some(&model);
        reply.other_model = Some(models::searched(&section, &state)?).filter(|searched| *searched != model);
        if reply.other_model.is_some() {
            return Ok(reply);
        }
    }

    let found = rank(&section, &state, &query, &vector, (&table.search, text), step.want as usize)?;
    let upgrades = upgrades::of(&section)?;
    let relations = Relations::new(view, expand::BUDGET);
    let mut bytes = 0;
    for (score, position) in found.page {
        let record = stored::row_at(&section, position)?.upgraded(&upgrades)?;
        let mut document = record.document()?;
        if let Some(field) = vector_records::asked(table, &step.fields) {
            vector_records::add(&section, field, position, &mut document.data)?;
        }
        linked.add(view, &record.id, &mut document.data)?;
        let mut json = table.declared.shown(document, &written_fields).to_string();
        if !bindings.expand.is_empty() {
            json = expand::added(&relations, &expansions, &record, &json)?;
        }
        let json = wire::exact::print(json);
        bytes += json.len();
        if bytes > PAGE_BYTES {
            return Err(
                BAD_PAGE.because("limit: the records would have over 4 MiB: ask for fewer, or for fewer fields")
            );
        }
        reply.records.push(json);
        reply.versions.push(record.version);
        // The vectors have about seven digits.
        reply.scores.push((score * 1e6).round() / 1e6);
    }
    Ok(reply.examined(found.examined as i32))
}

/// Ranks the records by `vector`, and also by the words of `text` in the search index `index` if there is a text.
fn rank(
    rows: &impl Read,
    state: &State,
    query: &Query,
    vector: &[f32],
    (index, text): (&str, &str),
    limit: usize,
) -> Result<nearest::Nearest> {
    let by_meaning = |limit| match state.count {
        0 => Ok(nearest::Nearest::default()),
        _ => nearest::find(rows, state, query, vector, limit),
    };
    if text.is_empty() {
        return by_meaning(limit);
    }
    let depth = limit.max(hybrid::DEPTH_MIN);
    let near = by_meaning(depth)?;
    let (by_words, examined) = hybrid::by_words(rows, index, query, text, depth)?;
    let rankings = [near.page.into_iter().map(|(_, position)| position).collect(), by_words];
    Ok(nearest::Nearest { page: hybrid::fuse(rankings, limit), examined: near.examined + examined })
}

pub fn rebuilding() -> Error {
    let why = "near: the model has changed, and the table cannot be searched until its vectors are rebuilt";
    MODEL_UNAVAILABLE.because(why).retry_after_ms(1000)
}

fn failures(state: &State) -> impl Iterator<Item = String> {
    let paused = state.pause.as_ref().filter(|_| state.waiting > 0).map(|pause| {
        format!("near: embedding is paused with {} waiting, because the model fails with {}", state.waiting, pause.why)
    });
    let refused = (state.refused > 0)
        .then(|| format!("near: records that could not get a vector: {}. DescribeDatabase shows why", state.refused));
    paused.into_iter().chain(refused)
}
