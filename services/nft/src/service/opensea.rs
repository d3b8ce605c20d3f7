//! Requests to OpenSea.

use super::records::{Described, Nft, Sold, Stats};
use crate::api::*;
use futures::future::try_join3;
use sdk::provider::{Auth, PROVIDER_NOT_FOUND, Provider, ProviderRequest, Reply};
use sdk::settings::Setting;
use sdk::{Cx, JsonObject, Result};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use service_support_markets::{DAY, MINUTE, sourced};
use std::time::Duration;

static API: Setting =
    Setting::url("nft.api", "The base URL of version 2 of OpenSea's API.").default("https://api.opensea.io/api/v2");
static KEY: Setting = Setting::text("nft.key", "The key for OpenSea.").secret();
pub static OPENSEA: Provider =
    Provider::new("opensea", &API).auth(Auth::Header("x-api-key", &KEY)).public_rate(4, Duration::from_secs(1));

/// The number of collections or sales that one call asks for.
const PAGE: usize = 50;

async fn load<T: DeserializeOwned>(cx: &Cx, request: ProviderRequest) -> Result<Reply<T>> {
    let reply = request.cache(5 * MINUTE, DAY).json(cx).await;
    reply.map_err(|error| if error.is(&PROVIDER_NOT_FOUND) { NOT_FOUND.because("not found") } else { error })
}

#[derive(Deserialize)]
struct NftPage {
    nfts: Vec<Nft>,
    next: Option<String>,
}

/// Lists the assets of an owner, or else of the collection.
pub async fn assets(cx: &Cx, owner: Option<String>, slug: &str, limit: usize, cursor: &str) -> Result<AssetsResponse> {
    let request = match &owner {
        Some(owner) => {
            let request = OPENSEA.get("/chain/ethereum/account").segment(owner).segment("nfts").per_account();
            request.query_if("collection", Some(slug).filter(|slug| !slug.is_empty()))
        }
        None => OPENSEA.get("/collection").segment(slug).segment("nfts"),
    };
    let request = request.query("limit", limit).query_if("next", Some(cursor).filter(|cursor| !cursor.is_empty()));
    let reply = load::<NftPage>(cx, request).await?;
    let owner = User::default().address(owner.unwrap_or_default());
    let assets = reply.value.nfts.into_iter().map(|nft| Asset::from(nft).owner(owner.clone()));
    Ok(sourced!(reply, AssetsResponse::default().assets(assets.collect()).next(reply.value.next.unwrap_or_default())))
}

#[derive(Deserialize)]
struct CollectionPage {
    collections: Vec<Described>,
    next: Option<String>,
}

/// OpenSea has cursors and no offsets, so this reads pages from the start.
pub async fn collections(cx: &Cx, owner: Option<String>, offset: usize, limit: usize) -> Result<CollectionsResponse> {
    let (start, cursor_name) = match owner {
        Some(owner) => (
            OPENSEA.get("/account").segment(owner).segment("collections").query("chains", "ethereum").per_account(),
            "after",
        ),
        None => (OPENSEA.get("/collections").query("chain", "ethereum"), "next"),
    };
    let (mut all, mut cursor, mut response) = (vec![], None, CollectionsResponse::default());
    loop {
        let request = start.clone().query("limit", PAGE).query_if(cursor_name, cursor);
        let page = load::<CollectionPage>(cx, request).await?;
        cursor = page.value.next.filter(|next| !next.is_empty() && !page.value.collections.is_empty());
        all.extend(page.value.collections);
        let stale = response.stale || page.stale;
        response = sourced!(page, response).stale(stale);
        if cursor.is_none() || all.len() >= offset + limit {
            return Ok(response.collections(all.into_iter().skip(offset).take(limit).map(Collection::from).collect()));
        }
    }
}

#[derive(Deserialize)]
struct Traits {
    counts: Option<JsonObject>,
}

pub async fn collection(cx: &Cx, slug: &str) -> Result<CollectionResponse> {
    let (described, stats, traits) = try_join3(
        load::<Described>(cx, OPENSEA.get("/collections").segment(slug)),
        load::<Stats>(cx, OPENSEA.get("/collections").segment(slug).segment("stats")),
        load::<Traits>(cx, OPENSEA.get("/traits").segment(slug)),
    )
    .await?;
    let mut collection = Collection::from(described.value).traits(traits.value.counts.unwrap_or_default());
    collection.stats.0.extend(stats.value.flattened());
    let response = sourced!(described, CollectionResponse::default().collection(collection));
    Ok(response.stale(described.stale || stats.stale || traits.stale))
}

#[derive(Deserialize)]
struct One {
    nft: Nft,
}

#[derive(Deserialize)]
struct Sales {
    asset_events: Vec<Sold>,
}

pub async fn asset(cx: &Cx, contract: &str, token_id: &str) -> Result<AssetResponse> {
    let at = |path: &'static str| OPENSEA.get(path).segment(contract).segment("nfts").segment(token_id);
    let reply = load::<One>(cx, at("/chain/ethereum/contract")).await?;
    let (mut asset, mut stale) = (Asset::from(reply.value.nft), reply.stale);
    if !asset.collection.slug.is_empty() {
        let described = load::<Described>(cx, OPENSEA.get("/collections").segment(&asset.collection.slug)).await?;
        asset.collection = described.value.into();
        let mut contracts = asset.collection.primary_asset_contracts.iter();
        if let Some(known) = contracts.find(|known| known.address.eq_ignore_ascii_case(contract)) {
            asset.contract = known.clone().r#type(asset.contract.r#type).schema(asset.contract.schema);
        }
        stale |= described.stale;
    }
    let sales = at("/events/chain/ethereum/contract").query("event_type", "sale").query("limit", PAGE);
    let sales = load::<Sales>(cx, sales).await?;
    asset.sales = sales.value.asset_events.len() as i32;
    if let Some(last) = sales.value.asset_events.into_iter().max_by_key(|sold| sold.event_timestamp) {
        asset.last_sale = Sale::from(last).asset_token_id(token_id.into());
    }
    Ok(sourced!(reply, AssetResponse::default().asset(asset)).stale(stale || sales.stale))
}

pub async fn check(cx: &Cx) -> Result<String> {
    OPENSEA.get("/collections").query("limit", 1).json::<CollectionPage>(cx).await?;
    Ok("opensea accepted the key".into())
}
