//! The public API of the `movie` service: its endpoint, error reasons, request and response.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { movie [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Search(SearchRequest) -> SearchResponse;
}

/// The query is empty.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");
/// The language or the region is not a valid code. The detail names the field.
pub const INVALID_FIELD: Reason = Reason::bad_request("invalid_field");

const CODE: Bound = Bound::bytes(0, 16);
const YEAR: Bound = Bound::range(1870, 2100).or_zero("any year");

api_types! {
    /// Search for films by title. Adult films are left out.
    pub struct SearchRequest {
        /// The language of titles and overviews, such as `de` or `pt-BR`. The default is `en-US`.
        #[schemars(transform = CODE.on())]
        pub language: String,
        /// The title, or a part of it.
        #[schemars(transform = Bound::chars(1, 200).missing(MISSING_QUERY, "missing query").on())]
        pub query: String,
        /// The number of the page. A page has 20 films.
        #[schemars(transform = Bound::range(1, 500).or_zero("the first page").on())]
        pub page: i32,
        /// The country whose release dates are wanted, such as `US`. Only TMDB uses it.
        #[schemars(transform = CODE.on())]
        pub region: String,
        /// Only films that had a release in this year.
        #[schemars(transform = YEAR.on())]
        pub year: i32,
        /// Only films that were first released in this year.
        #[schemars(transform = YEAR.on())]
        pub primary_release_year: i32,
    }

    /// A page of films.
    pub struct SearchResponse {
        /// The number of films on all pages.
        pub total_results: i32,
        /// The number of pages.
        pub total_pages: i32,
        /// The number of this page.
        pub page: i32,
        /// The films, best match first.
        pub results: Vec<MovieInfo>,
        /// The provider: `wikidata` or `tmdb`.
        pub source: String,
        /// When the provider sent the results.
        pub updated: Rfc3339,
        /// Whether these are expired results that are served because the provider has failed.
        pub stale: bool,
    }

    /// A film. Wikidata has no pictures, popularity or votes, so these fields are empty or 0 in its results.
    pub struct MovieInfo {
        /// The path of the poster, to be appended to a base such as `https://image.tmdb.org/t/p/w500`.
        pub poster_path: String,
        /// Whether this is an adult film.
        pub adult: bool,
        /// A summary of the film.
        pub overview: String,
        /// The date of release as YYYY-MM-DD, if the day is known.
        pub release_date: String,
        /// TMDB's ids of the film's genres.
        pub genre_ids: Vec<i32>,
        /// TMDB's id of the film.
        pub id: i32,
        /// The title in the original language.
        pub original_title: String,
        /// The code of the original language.
        pub original_language: String,
        /// The title in the requested language.
        pub title: String,
        /// The path of a background picture, in the form of `poster_path`.
        pub backdrop_path: String,
        /// TMDB's measure of current interest.
        pub popularity: f64,
        /// The number of votes at TMDB.
        pub vote_count: i32,
        /// Whether TMDB lists this as a video, such as a concert, and not as a film.
        pub video: bool,
        /// The average vote at TMDB, from 0 to 10.
        pub vote_average: f64,
    }
}
