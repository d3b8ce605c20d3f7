//! The definition of the `youtube` service: its endpoints, providers, errors and examples.

mod embed;
mod search;

use crate::api::*;
use sdk::Service;

/// Returns the `youtube` service.
pub fn service() -> Service {
    let url = || "https://www.youtube.com/watch?v=GWRWZu7XsJ0".to_string();
    let result = SearchResult {
        id: "aaaaaaaaaaa".into(),
        kind: "video".into(),
        title: "Donuts & coffee".into(),
        description: "How to make both.".into(),
        channel_id: "UCaaaaaaaaaaaaaaaaaaaaaa".into(),
        channel_title: "Example".into(),
        published_at: "2024-01-01T00:00:00Z".into(),
        broadcasting: "none".into(),
        url: "https://www.youtube.com/watch?v=aaaaaaaaaaa".into(),
    };
    let embedded = EmbedResponse {
        long_url: url(),
        short_url: "https://youtu.be/GWRWZu7XsJ0".into(),
        embed_url: "https://www.youtube.com/embed/GWRWZu7XsJ0".into(),
        html_script: "<iframe width=\"560\" height=\"315\" src=\"https://www.youtube.com/embed/GWRWZu7XsJ0\" \
                      title=\"YouTube video player\" frameborder=\"0\" allow=\"accelerometer; autoplay; clipboard-write; \
                      encrypted-media; gyroscope; picture-in-picture\" \
                      referrerpolicy=\"strict-origin-when-cross-origin\" allowfullscreen></iframe>"
            .into(),
    };
    Service::new("youtube", "Search for videos and get the HTML that embeds one")
        .category("social")
        .display_name("YouTube")
        .setting(&search::PROVIDER)
        .provider(&search::YOUTUBE)
        .provider(&search::INVIDIOUS)
        .handler(search::search)
        .local(embed::embed)
        .allowance(&search::DAILY)
        .provider_check(search::check)
        .refuses::<SearchRequest>(&[MISSING_QUERY])
        .refuses::<EmbedRequest>(&[MISSING_URL, INVALID_URL])
        .example("Embed a video", EmbedRequest { url: url() }, embedded)
        .example(
            "Search for videos",
            SearchRequest { query: "donuts".into() },
            SearchResponse::default().results(vec![result]).source("youtube".into()),
        )
}
