//! The endpoints of the `nft` service, which check a request and choose its source.

use super::chain;
use super::opensea::{self, OPENSEA};
use crate::api::*;
use sdk::settings::NOT_CONFIGURED;
use sdk::{Cx, Result};
use service_support_markets::ethereum::{self, NODE};
use service_support_markets::uint256;

fn parse_address(field: &str, typed: &str) -> Result<String> {
    ethereum::address(typed).map_err(|why| INVALID_ADDRESS.because(format!("invalid {field}: {why}")))
}

fn parse_owner(typed: &str) -> Result<Option<String>> {
    (!typed.trim().is_empty()).then(|| parse_address("owner", typed)).transpose()
}

fn page_size(limit: i32) -> usize {
    if limit > 0 { limit as usize } else { 20 }
}

/// Returns whether to ask OpenSea, and not the Ethereum node.
fn uses_opensea(cx: &Cx) -> Result<bool> {
    match (OPENSEA.is_configured(cx)?, NODE.is_configured(cx)?) {
        (false, false) => Err(NOT_CONFIGURED
            .refuse("no data source: an operator can add nft.key or ethereum.rpc_url with `commons config set`")),
        (has_key, _) => Ok(has_key),
    }
}

pub async fn assets(cx: Cx, request: AssetsRequest) -> Result<AssetsResponse> {
    let (owner, slug) = (parse_owner(&request.owner)?, request.collection.trim());
    if owner.is_none() && slug.is_empty() {
        return Err(MISSING_FILTER.because("give a collection or an owner: OpenSea has no list of all assets"));
    }
    opensea::assets(&cx, owner, slug, page_size(request.limit), &request.cursor).await
}

pub async fn collections(cx: Cx, request: CollectionsRequest) -> Result<CollectionsResponse> {
    let offset = request.offset.max(0) as usize;
    opensea::collections(&cx, parse_owner(&request.owner)?, offset, page_size(request.limit)).await
}

pub async fn asset(cx: Cx, request: AssetRequest) -> Result<AssetResponse> {
    let contract = parse_address("contract address", &request.contract_address)?;
    let word = uint256::to_word(request.token_id.trim());
    let (token_id, word) = word
        .and_then(|word| Some((uint256::to_decimal(&word)?, word)))
        .ok_or_else(|| INVALID_TOKEN_ID.because("the token id must be a decimal number below 2^256"))?;
    match uses_opensea(&cx)? {
        true => opensea::asset(&cx, &contract, &token_id).await,
        false => chain::asset(&cx, &contract, &token_id, &word).await,
    }
}

pub async fn collection(cx: Cx, request: CollectionRequest) -> Result<CollectionResponse> {
    match request.slug.trim() {
        "" => Err(MISSING_FILTER.because("Missing slug param")),
        slug => opensea::collection(&cx, slug).await,
    }
}

pub async fn check(cx: Cx) -> Result<String> {
    if uses_opensea(&cx)? { opensea::check(&cx).await } else { ethereum::check(cx).await }
}
