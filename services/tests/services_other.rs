//! The tests of the remaining services and of the shared crates, linked into one program.

#[path = "../address/tests/address.rs"]
mod address;
#[path = "../ai/tests/ai/main.rs"]
mod ai;
#[path = "../analytics/tests/analytics.rs"]
mod analytics;
#[path = "../answer/tests/answer.rs"]
mod answer;
#[path = "../avatar/tests/avatar.rs"]
mod avatar;
#[path = "../bitcoin/tests/bitcoin.rs"]
mod bitcoin;
#[path = "../carbon/tests/carbon.rs"]
mod carbon;
#[path = "../chat/tests/chat.rs"]
mod chat;
#[path = "../comments/tests/comments.rs"]
mod comments;
#[path = "../contact/tests/contact/main.rs"]
mod contact;
#[path = "../crypto/tests/crypto.rs"]
mod crypto;
#[path = "../currency/tests/currency.rs"]
mod currency;
#[path = "../dns/tests/dns.rs"]
mod dns;
#[path = "../emoji/tests/emoji.rs"]
mod emoji;
#[path = "../ethereum/tests/ethereum.rs"]
mod ethereum;
#[path = "../evchargers/tests/evchargers.rs"]
mod evchargers;
#[path = "../forex/tests/forex.rs"]
mod forex;
#[path = "../geocoding/tests/geocoding.rs"]
mod geocoding;
#[path = "../gifs/tests/gifs.rs"]
mod gifs;
#[path = "../github/tests/github.rs"]
mod github;
#[path = "../google/tests/google.rs"]
mod google;
#[path = "../helloworld/tests/helloworld.rs"]
mod helloworld;
#[path = "../holidays/tests/holidays.rs"]
mod holidays;
#[path = "../id/tests/id/main.rs"]
mod id;
#[path = "../image/tests/image/main.rs"]
mod image;
#[path = "../ip/tests/ip.rs"]
mod ip;
#[path = "../joke/tests/joke.rs"]
mod joke;
#[path = "../lists/tests/lists.rs"]
mod lists;
#[path = "../location/tests/location.rs"]
mod location;
#[path = "../memegen/tests/memegen.rs"]
mod memegen;
#[path = "../minecraft/tests/minecraft.rs"]
mod minecraft;
#[path = "../movie/tests/movie.rs"]
mod movie;
#[path = "../news/tests/news.rs"]
mod news;
#[path = "../nft/tests/nft.rs"]
mod nft;
#[path = "../notes/tests/notes.rs"]
mod notes;
#[path = "../ping/tests/ping.rs"]
mod ping;
#[path = "../place/tests/place.rs"]
mod place;
#[path = "../postcode/tests/postcode.rs"]
mod postcode;
#[path = "../prayer/tests/prayer.rs"]
mod prayer;
#[path = "../price/tests/price.rs"]
mod price;
#[path = "../qr/tests/qr.rs"]
mod qr;
#[path = "../quran/tests/quran.rs"]
mod quran;
#[path = "../routing/tests/routing.rs"]
mod routing;
#[path = "../rss/tests/rss.rs"]
mod rss;
#[path = "../sentiment/tests/sentiment.rs"]
mod sentiment;
#[path = "../spam/tests/spam.rs"]
mod spam;
#[path = "../stock/tests/stock.rs"]
mod stock;
#[path = "../sunnah/tests/sunnah.rs"]
mod sunnah;
#[path = "../support/common/tests/common/main.rs"]
mod support_common;
#[path = "../support/data/tests/data.rs"]
mod support_data;
#[path = "../support/markets/tests/markets.rs"]
mod support_markets;
#[path = "../support/network/tests/network/main.rs"]
mod support_network;
#[path = "../support/query/tests/query.rs"]
mod support_query;
#[path = "../support/query/tests/type_changes.rs"]
mod support_query_type_changes;
#[path = "../support/rules/tests/rules.rs"]
mod support_rules;
#[path = "../support/smtp/tests/smtp.rs"]
mod support_smtp;
#[path = "../support/source/tests/source.rs"]
mod support_source;
#[path = "../support/text/tests/text.rs"]
mod support_text;
#[path = "../thumbnail/tests/thumbnail.rs"]
mod thumbnail;
#[path = "../time/tests/time/main.rs"]
mod time;
#[path = "../translate/tests/translate.rs"]
mod translate;
#[path = "../tunnel/tests/tunnel.rs"]
mod tunnel;
#[path = "../twitter/tests/twitter.rs"]
mod twitter;
#[path = "../url/tests/url.rs"]
mod url;
#[path = "../vehicle/tests/vehicle.rs"]
mod vehicle;
#[path = "../weather/tests/weather.rs"]
mod weather;
#[path = "../wordle/tests/wordle.rs"]
mod wordle;
#[path = "../youtube/tests/youtube.rs"]
mod youtube;
