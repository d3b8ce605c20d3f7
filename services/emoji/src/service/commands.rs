//! The endpoints of `emoji`. They depend only on the request and Unicode's table.

use super::{names, text};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::prose;

pub fn find(_: &NodeContext, req: FindRequest) -> Result<FindResponse> {
    let emoji = by_alias(&req.alias)?;
    Ok(FindResponse { emoji: names::toned(emoji, req.tone as usize).unwrap_or(emoji).to_string() })
}

pub fn flag(_: &NodeContext, req: FlagRequest) -> Result<FlagResponse> {
    let invalid = || INVALID_CODE.because(format!("not valid country code: {:?}", req.code));
    Ok(FlagResponse { flag: names::flag(&req.code).ok_or_else(invalid)?.to_string() })
}

pub fn print(_: &NodeContext, req: PrintRequest) -> Result<TextResponse> {
    Ok(TextResponse { text: text::print(&req.text) })
}

pub async fn demojize(cx: Cx, req: DemojizeRequest) -> Result<TextResponse> {
    fn alias(emoji: &emojis::Emoji) -> String {
        names::aliases(emoji).first().map_or_else(|| emoji.to_string(), |alias| format!(":{alias}:"))
    }
    cx.compute(move || TextResponse { text: text::replace(&req.text, alias) }).await
}

pub async fn strip(cx: Cx, req: StripRequest) -> Result<TextResponse> {
    cx.compute(move || TextResponse { text: text::replace(&req.text, |_| String::new()) }).await
}

pub fn describe(_: &NodeContext, req: DescribeRequest) -> Result<DescribeResponse> {
    let emoji = emojis::get(&req.emoji).map_or_else(|| by_alias(&req.emoji), Ok)?;
    Ok(DescribeResponse { emoji: to_api(emoji) })
}

pub fn search(_: &NodeContext, req: SearchRequest) -> Result<SearchResponse> {
    let asked: Vec<String> = prose::words(&req.query).collect();
    let exact = names::find(&asked.join("_"));
    let mut found: Vec<_> = names::KEYWORDS.iter().filter(|(_, known)| prose::finds(&asked, known)).collect();
    // An exact alias ranks first. Whole words rank before prefixes, and names before keywords.
    found.sort_by_cached_key(|(emoji, known)| {
        let is_whole = asked.iter().all(|word| known.contains(word));
        (Some(*emoji) != exact, !is_whole, !asked.iter().all(|word| emoji.name().contains(word)))
    });
    let limit = if req.limit > 0 { req.limit as usize } else { 20 };
    Ok(SearchResponse { emojis: found.iter().take(limit).map(|(emoji, _)| to_api(emoji)).collect() })
}

pub fn random(here: &NodeContext, req: RandomRequest) -> Result<FindResponse> {
    let all = of_group(&req.group)?;
    Ok(FindResponse { emoji: all[here.below(all.len() as u64) as usize].to_string() })
}

pub fn list(_: &NodeContext, req: ListRequest) -> Result<ListResponse> {
    let all = of_group(&req.group)?;
    // The cursor is the next emoji, not its index, because indexes change with each version of Unicode.
    let from = all.iter().position(|emoji| req.cursor.is_empty() || emoji.as_str() == req.cursor);
    let rest = &all[from.ok_or_else(|| INVALID_CURSOR.because("cursor is not from a page of this list"))?..];
    let limit = if req.limit > 0 { req.limit as usize } else { 100 };
    let cursor = rest.get(limit).map(ToString::to_string).unwrap_or_default();
    Ok(ListResponse { emojis: rest.iter().copied().take(limit).map(to_api).collect(), cursor })
}

fn by_alias(alias: &str) -> Result<&'static emojis::Emoji> {
    names::find(alias.trim_matches(':')).ok_or_else(|| NOT_FOUND.because(format!("{alias} not found")))
}

/// Returns the emoji of a group. The result is never empty.
fn of_group(name: &str) -> Result<Vec<&'static emojis::Emoji>> {
    let all: Vec<_> = emojis::iter().filter(|emoji| name.is_empty() || names::group(emoji.group()) == name).collect();
    if all.is_empty() {
        let known: Vec<_> = emojis::Group::iter().map(names::group).collect();
        return Err(UNKNOWN_GROUP.because(format!("group must be one of {}", known.join(", "))));
    }
    Ok(all)
}

fn to_api(emoji: &emojis::Emoji) -> Emoji {
    let version = emoji.emoji_version();
    Emoji {
        emoji: emoji.to_string(),
        name: emoji.name().into(),
        aliases: names::aliases(emoji),
        group: names::group(emoji.group()).into(),
        version: format!("{}.{}", version.major(), version.minor()),
    }
}
