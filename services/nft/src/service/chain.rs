//! Reads an ERC-721 token from its contract, through the operator's Ethereum node.

use super::metadata;
use crate::api::*;
use futures::future::try_join3;
use sdk::provider::Reply;
use sdk::{Cx, Fetched, Result};
use serde_json::json;
use service_support_markets::ethereum::{self, answer, call};
use service_support_markets::{MINUTE, bad_reply, shortened, sourced};

// The selectors of `ownerOf(uint256)`, `tokenURI(uint256)`, `name()` and `symbol()`.
const OWNER_OF: &str = "0x6352211e";
const TOKEN_URI: &str = "0xc87b56dd";
const NAME: &str = "0x06fdde03";
const SYMBOL: &str = "0x95d89b41";

/// `word` is the token id as 64 hex digits.
pub async fn asset(cx: &Cx, contract: &str, token_id: &str, word: &str) -> Result<AssetResponse> {
    let owner = view(cx, contract, format!("{OWNER_OF}{word}")).await?;
    let address = owner.value.get(12..32).filter(|address| address.iter().any(|byte| *byte != 0));
    let address =
        address.ok_or_else(|| NOT_FOUND.because("not found: the address has no ERC-721 token with this id"))?;
    // These three are optional in ERC-721.
    let (uri, name, symbol) = try_join3(
        view(cx, contract, format!("{TOKEN_URI}{word}")),
        view(cx, contract, NAME.into()),
        view(cx, contract, SYMBOL.into()),
    )
    .await?;
    let [uri, name, symbol] = [uri, name, symbol].map(|reply| string(&reply.value).unwrap_or_default());
    let contract = Contract::default().address(contract.into()).name(shortened(&name)).symbol(shortened(&symbol));
    let mut asset = Asset {
        token_id: token_id.into(),
        contract: contract.r#type("non-fungible".into()).schema("ERC721".into()),
        collection: Collection::default().name(shortened(&name)),
        owner: User::default().address(ethereum::hex(address)),
        metadata_url: if uri.starts_with("data:") { String::new() } else { shortened(&uri) },
        ..Default::default()
    };
    let failure = metadata::add(cx, uri.trim(), &mut asset).await.err();
    let response = AssetResponse::default().metadata_error(failure.map(|error| error.detail).unwrap_or_default());
    Ok(sourced!(owner, response.asset(asset)))
}

/// Calls a function of a contract. The result is empty if the call reverts or the address has no code.
async fn view(cx: &Cx, contract: &str, data: String) -> Result<Reply<Vec<u8>>> {
    let read = |response: &Fetched| match answer::<String>(response)? {
        Ok(hex) => ethereum::bytes(&hex).ok_or_else(|| bad_reply("ethereum", "is not hex")),
        // A contract can also fail with an invalid instruction, or run out of gas.
        Err(refusal) if refusal.is_revert() || is_of_contract(&refusal.message) => Ok(vec![]),
        Err(refusal) => Err(refusal.unexpected()),
    };
    let request = call("eth_call", json!([{"to": contract, "data": data}, "latest"]));
    request.cache(MINUTE / 4, 10 * MINUTE).decode(cx, read).await
}

fn is_of_contract(message: &str) -> bool {
    // tidy: text because the message is that of an Ethereum node
    ["opcode", "gas", "jump"].iter().any(|word| message.to_ascii_lowercase().contains(word))
}

/// Decodes a string in the contract ABI. The first word holds an offset, at which there is a word with the length,
/// followed by the bytes.
fn string(data: &[u8]) -> Option<String> {
    let number = |at: usize| {
        let (high, low) = data.get(at..)?.get(..32)?.split_at(28);
        high.iter().all(|byte| *byte == 0).then_some(u32::from_be_bytes(low.try_into().ok()?) as usize)
    };
    let offset = number(0)?;
    Some(String::from_utf8_lossy(data.get(offset + 32..)?.get(..number(offset)?)?).into())
}
