//! The public API of the `gifs` service: its endpoint, error reasons, request and response.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { gifs [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Search(SearchRequest) -> SearchResponse;
}

/// The query is empty.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");
/// The query is too long, or the rating or the language is not valid. The detail names the field.
pub const INVALID_FIELD: Reason = Reason::bad_request("invalid_field");

api_types! {
    /// Search for animated GIFs.
    pub struct SearchRequest {
        /// The words to search for: at most 50 characters, not counting surrounding whitespace.
        #[schemars(transform = Bound::chars(1, 200).missing(MISSING_QUERY, "Missing query field").on())]
        pub query: String,
        /// The most GIFs to return, 25 by default.
        #[schemars(transform = Bound::up_to(50).on())]
        pub limit: i32,
        /// The number of GIFs to skip.
        #[schemars(transform = Bound::up_to(4999).on())]
        pub offset: i32,
        /// The highest content rating: `g` (the default), `pg`, `pg-13` or `r`. Only Giphy rates its GIFs.
        #[schemars(transform = Bound::bytes(0, 16).on())]
        pub rating: String,
        /// The language of the query as two letters, `zh-CN` or `zh-TW`. The default is `en`. Only Giphy uses it.
        #[schemars(transform = Bound::bytes(0, 16).on())]
        pub lang: String,
    }

    /// A page of GIFs.
    pub struct SearchResponse {
        /// The GIFs, best match first.
        pub data: Vec<Gif>,
        /// The position of this page.
        pub pagination: Pagination,
        /// The provider: `commons` for Wikimedia Commons, or `giphy`.
        pub source: String,
        /// When the provider sent the results.
        pub updated: Rfc3339,
        /// Whether these are expired results that are served because the provider has failed.
        pub stale: bool,
    }

    /// The position of a page among all results.
    pub struct Pagination {
        /// The number of results before this page.
        pub offset: i32,
        /// The number of all results.
        pub total_count: i32,
        /// The number of GIFs on this page.
        pub count: i32,
    }

    /// An animated picture.
    pub struct Gif {
        /// The provider's id.
        pub id: String,
        /// The name that identifies the GIF in its URL.
        pub slug: String,
        /// The URL of its page at the provider. At Wikimedia Commons, that page names the author and the licence.
        pub url: String,
        /// A short form of that URL.
        pub short_url: String,
        /// A URL for embedding it.
        pub embed_url: String,
        /// The page on which it was found.
        pub source: String,
        /// Its content rating, or `unrated`.
        pub rating: String,
        /// Its title.
        pub title: String,
        /// Its renditions.
        pub images: ImageFormats,
    }

    /// The renditions of a GIF. One that the provider does not have is empty.
    pub struct ImageFormats {
        /// The original.
        pub original: ImageFormat,
        /// Smaller than 2 MB.
        pub downsized: ImageFormat,
        /// 200 pixels high.
        pub fixed_height: ImageFormat,
        /// One frame, 200 pixels high.
        pub fixed_height_still: ImageFormat,
        /// Six frames, 200 pixels high.
        pub fixed_height_downsampled: ImageFormat,
        /// 200 pixels wide.
        pub fixed_width: ImageFormat,
        /// One frame, 200 pixels wide.
        pub fixed_width_still: ImageFormat,
        /// Six frames, 200 pixels wide.
        pub fixed_width_downsampled: ImageFormat,
        /// 100 pixels high.
        pub fixed_height_small: ImageFormat,
        /// One frame, 100 pixels high.
        pub fixed_height_small_still: ImageFormat,
        /// 100 pixels wide.
        pub fixed_width_small: ImageFormat,
        /// One frame, 100 pixels wide.
        pub fixed_width_small_still: ImageFormat,
        /// One frame of `downsized`.
        pub downsized_still: ImageFormat,
        /// Smaller than 8 MB.
        pub downsized_large: ImageFormat,
        /// Smaller than 5 MB.
        pub downsized_medium: ImageFormat,
        /// Smaller than 200 kB.
        pub downsized_small: ImageFormat,
        /// One frame of the original.
        pub original_still: ImageFormat,
        /// An MP4 video that loops for 15 seconds.
        pub looping: ImageFormat,
        /// The first seconds as an MP4 video of less than 50 kB.
        pub preview: ImageFormat,
        /// The first seconds as a GIF of less than 50 kB.
        pub preview_gif: ImageFormat,
    }

    /// One rendition of a GIF. A number that the provider does not give is 0.
    pub struct ImageFormat {
        /// The height in pixels.
        pub height: i32,
        /// The width in pixels.
        pub width: i32,
        /// The size of the GIF in bytes.
        pub size: i32,
        /// The URL of the GIF.
        pub url: String,
        /// The URL of the MP4 version.
        pub mp4_url: String,
        /// The size of the MP4 version in bytes.
        pub mp4_size: i32,
        /// The URL of the WebP version.
        pub webp_url: String,
        /// The size of the WebP version in bytes.
        pub webp_size: i32,
    }
}
