//! Full-text search with the MediaWiki Action API, which Wikipedia, Wikimedia Commons and Wikidata share.

use crate::{collapse, unexpected};
use sdk::provider::{
    PROVIDER_FAILED, PROVIDER_LIMITED, PROVIDER_REFUSED, PROVIDER_UNAUTHORIZED, Provider, ProviderRequest,
};
use sdk::{Error, Result};
use serde::Deserialize;

/// Wikimedia refuses a search of more than 300 characters, and the request must fit into a URL.
const TERMS_BYTES_MAX: usize = 270;

/// Removes the search operators from a caller's text, so that it cannot run a regular expression or undo a filter. Of a
/// long text, only the first words are kept.
pub fn terms(text: &str) -> String {
    let text = text.to_lowercase().replace([':', '"', '*', '?', '~', '\\'], " ");
    let words: Vec<&str> = text.split_whitespace().map(|word| word.trim_start_matches(['-', '!'])).collect();
    let terms = collapse(&words.join(" "));
    if terms.len() <= TERMS_BYTES_MAX {
        return terms;
    }
    let start = &terms[..terms.floor_char_boundary(TERMS_BYTES_MAX)];
    start.rsplit_once(' ').map_or(start, |(words, _)| words).into()
}

/// Starts a search. The provider's base URL is that of `api.php`, and the reply is a [`Found`].
pub fn search(provider: &'static Provider, terms: &str, limit: i32) -> ProviderRequest {
    let request = provider.get("").query("action", "query").query("format", "json").query("formatversion", 2);
    request.query("generator", "search").query("gsrsearch", terms).query("gsrlimit", limit)
}

/// The reply to a search. `P` holds the properties of a page that the request asked for.
#[derive(Deserialize)]
pub struct Found<P> {
    error: Option<Fault>,
    /// The only field in the reply to a search that has no results.
    batchcomplete: Option<bool>,
    query: Option<Query<P>>,
}

#[derive(Deserialize)]
struct Fault {
    code: String,
}

#[derive(Deserialize)]
struct Query<P> {
    searchinfo: Option<SearchInfo>,
    pages: Option<Vec<Ranked<P>>>,
}

#[derive(Deserialize)]
struct SearchInfo {
    totalhits: Option<i64>,
}

#[derive(Deserialize)]
struct Ranked<P> {
    index: Option<u32>,
    #[serde(flatten)]
    page: P,
}

impl<P> Found<P> {
    /// Returns the number of matches in the whole wiki, if the reply has it.
    pub fn total(&self) -> Option<i64> {
        self.query.as_ref()?.searchinfo.as_ref()?.totalhits
    }

    /// Returns the pages, best match first. MediaWiki sends them in a different order, and reports errors with status
    /// 200.
    pub fn pages(self, provider: &str) -> Result<Vec<P>> {
        if let Some(fault) = self.error {
            return Err(fault.into_error(provider));
        }
        if self.query.is_none() && self.batchcomplete.is_none() {
            return Err(unexpected(provider));
        }
        let mut pages = self.query.and_then(|query| query.pages).unwrap_or_default();
        pages.sort_by_key(|page| page.index.unwrap_or(u32::MAX));
        Ok(pages.into_iter().map(|ranked| ranked.page).collect())
    }
}

impl Fault {
    fn into_error(self, provider: &str) -> Error {
        match self.code.as_str() {
            "ratelimited" | "maxlag" | "cirrussearch-too-busy-error" => {
                PROVIDER_LIMITED.refuse(format!("{provider} is too busy to search")).retry_after_ms(5000)
            }
            "readapidenied" => PROVIDER_UNAUTHORIZED.refuse(format!("{provider} can only be read after a login")),
            code if code.contains("too-long") || code.contains("too_long") => {
                PROVIDER_REFUSED.refuse(format!("the query is too long for {provider}"))
            }
            _ => PROVIDER_FAILED.refuse(format!("{provider} reported an error in place of search results")),
        }
    }
}
