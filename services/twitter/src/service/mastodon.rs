//! Mastodon's entities, and their conversion to ours.

use crate::api::{Profile, Trend, Tweet};
use jiff::Timestamp;
use sdk::prelude::*;
use service_support_web::digest;
use service_support_web::html::{lines, plain};

#[derive(Deserialize)]
pub struct Account {
    pub id: String,
    acct: String,
    created_at: Time,
    followers_count: i64,
    pub locked: bool,
    display_name: Option<String>,
    note: Option<String>,
    avatar: Option<String>,
    fields: Option<Vec<Field>>,
}

#[derive(Deserialize)]
struct Field {
    name: String,
    value: String,
    verified_at: Option<String>,
}

#[derive(Deserialize)]
pub struct Status {
    pub id: String,
    uri: String,
    created_at: Time,
    visibility: String,
    account: Author,
    reblogs_count: i64,
    favourites_count: i64,
    content: Option<String>,
    spoiler_text: Option<String>,
    reblog: Option<Box<Status>>,
}

#[derive(Deserialize)]
struct Author {
    acct: String,
}

/// A list of posts, which a search wraps in an object.
#[derive(Deserialize)]
#[serde(untagged)]
pub enum Statuses {
    Timeline(Vec<Status>),
    Search { statuses: Vec<Status> },
}

#[derive(Deserialize)]
pub struct Tag {
    name: String,
    url: String,
    /// One entry for each day, newest first.
    #[serde(default)]
    history: Vec<Usage>,
}

#[derive(Deserialize)]
struct Usage {
    uses: String,
}

impl Account {
    pub fn into_profile(self) -> Profile {
        let fields = self.fields.unwrap_or_default();
        let location = fields.iter().find(|field| field.name.trim().eq_ignore_ascii_case("location"));
        Profile {
            id: number(&self.id),
            name: self.display_name.unwrap_or_default(),
            username: self.acct,
            description: lines(&self.note.unwrap_or_default()),
            created_at: twitter_time(self.created_at),
            location: location.map(|field| plain(&field.value)).unwrap_or_default(),
            followers: self.followers_count,
            private: self.locked,
            verified: fields.iter().any(|field| field.verified_at.is_some()),
            image_url: self.avatar.unwrap_or_default(),
        }
    }
}

impl Status {
    /// Converts a post that anyone may read. With a token, the server also returns the private posts and direct messages
    /// that the operator's account can see.
    pub fn into_public_tweet(self) -> Option<Tweet> {
        let original = self.reblog.as_deref().unwrap_or(&self);
        if ![&self, original].iter().all(|status| matches!(status.visibility.as_str(), "public" | "unlisted")) {
            return None;
        }
        let repost = self.reblog.as_ref().map(|original| format!("RT @{}: ", original.account.acct));
        let warning = original.spoiler_text.as_ref().filter(|text| !text.is_empty()).map(|text| format!("{text}\n\n"));
        let text = lines(original.content.as_deref().unwrap_or_default());
        Some(Tweet {
            id: number(&self.id),
            text: [repost.unwrap_or_default(), warning.unwrap_or_default(), text].concat(),
            created_at: twitter_time(self.created_at),
            retweeted_count: original.reblogs_count,
            favourited_count: original.favourites_count,
            created: self.created_at,
            username: self.account.acct,
            uri: self.uri,
        })
    }
}

impl Tag {
    pub fn into_trend(self) -> Trend {
        let tweet_volume = self.history.first().and_then(|day| day.uses.parse().ok()).unwrap_or(0);
        Trend { name: format!("#{}", self.name), url: self.url, tweet_volume }
    }
}

/// Other servers with Mastodon's API, such as GoToSocial, have ids that are not numbers.
fn number(id: &str) -> i64 {
    id.parse().unwrap_or_else(|_| digest(id) as i64 & i64::MAX)
}

fn twitter_time(time: Time) -> String {
    let time = Timestamp::from_nanosecond(time.0.into()).unwrap_or_default();
    time.strftime("%a %b %d %H:%M:%S +0000 %Y").to_string()
}
