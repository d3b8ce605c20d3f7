//! Addresses, hashes, and JSON-RPC calls to the operator's Ethereum node.

use crate::{bad_reply, uint256};
use data_encoding::HEXLOWER_PERMISSIVE;
use sdk::provider::{PROVIDER_LIMITED, Provider, ProviderRequest, from_json};
use sdk::settings::Setting;
use sdk::{Cx, Fetched, Result};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sha3::{Digest, Keccak256};
use std::time::Duration;
use wire::Outcome;

/// The URL is a secret, because hosted Ethereum nodes take their API key in its path.
pub static RPC_URL: Setting =
    Setting::url("ethereum.rpc_url", "The URL of an Ethereum node's JSON-RPC interface, for ethereum and nft.")
        .secret();
/// The timeout is short, so that a call still has time to look up a transaction whose broadcast timed out.
pub static NODE: Provider = Provider::new("ethereum", &RPC_URL).timeout(Duration::from_secs(4));

/// The error with which the Ethereum node rejected a call.
#[derive(Deserialize)]
pub struct Refusal {
    pub code: i64,
    /// The node's error message, which may contain the node's secret URL.
    #[serde(default)]
    pub message: String,
}

/// Builds a JSON-RPC request. It is neither retried nor cached unless the caller enables that.
pub fn call(method: &str, params: Value) -> ProviderRequest {
    // Some servers send refusals with status 400.
    NODE.post("").json_body(&json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})).accept(&[400])
}

/// Decodes a JSON-RPC reply. The outer error means that the Ethereum node failed, and the inner error that it rejected
/// the call.
pub fn answer<T: DeserializeOwned>(response: &Fetched) -> Result<Result<T, Refusal>> {
    let fault = |fault: &str| bad_reply(NODE.name(), fault).with_outcome(Outcome::Unknown);
    let mut body: serde_json::Map<String, Value> = from_json(NODE.name(), &response.body)?;
    let Some(error) = body.remove("error").filter(|error| !error.is_null()) else {
        let result = body.remove("result").ok_or_else(|| fault("has no result"))?;
        return serde_json::from_value(result).map(Ok).map_err(|_| fault("has an unexpected shape"));
    };
    let refusal: Refusal = serde_json::from_value(error).map_err(|_| fault("has an unexpected shape"))?;
    match refusal.code {
        // EIP-1474 defines -32005 as "limit exceeded". Some hosted nodes use the HTTP status 429 as the code instead.
        -32005 | 429 => Err(PROVIDER_LIMITED.refuse("the Ethereum node's rate limit was hit").retry_after_ms(1000)),
        // An internal error or a timeout does not say whether the call had its effect.
        -32603 | -32002 if !refusal.is_revert() => Err(fault(&format!("is the error {}", refusal.code))),
        _ => Ok(Err(refusal)),
    }
}

/// Decodes the reply to a call that a working Ethereum node never rejects, so a rejection counts as a failure.
pub fn result<T: DeserializeOwned>(response: &Fetched) -> Result<T> {
    answer(response)?.map_err(Refusal::unexpected)
}

impl Refusal {
    /// Returns whether a contract has rejected the call.
    pub fn is_revert(&self) -> bool {
        // tidy: text because the message is that of an Ethereum node
        self.code == 3 || self.message.to_ascii_lowercase().contains("revert")
    }

    /// Converts the refusal to a failure of the node.
    pub fn unexpected(self) -> sdk::Error {
        bad_reply(NODE.name(), &format!("is the error {}", self.code))
    }
}

/// Converts a hex quantity of a reply to decimal digits.
pub fn quantity(hex: &str) -> Result<String> {
    hex.strip_prefix("0x").and_then(uint256::to_decimal).ok_or_else(|| bad_reply(NODE.name(), "has an invalid number"))
}

/// Tests the connection to the Ethereum node, for [`sdk::Service::provider_check`].
pub async fn check(cx: Cx) -> Result<String> {
    let chain = call("eth_chainId", json!([])).decode(&cx, |response| quantity(&result::<String>(response)?)).await?;
    Ok(format!("the Ethereum node reports chain id {}", chain.value))
}

/// Decodes `0x` and pairs of hex digits.
pub fn bytes(typed: &str) -> Option<Vec<u8>> {
    let typed = typed.trim();
    HEXLOWER_PERMISSIVE.decode(typed.strip_prefix("0x").or(typed.strip_prefix("0X"))?.as_bytes()).ok()
}

/// Encodes bytes as `0x` and lower-case hex digits.
pub fn hex(bytes: &[u8]) -> String {
    format!("0x{}", HEXLOWER_PERMISSIVE.encode(bytes))
}

/// Returns the Keccak-256 hash, which identifies a signed transaction.
pub fn hash(bytes: &[u8]) -> String {
    hex(&Keccak256::digest(bytes))
}

/// Checks an address and returns it in lower case. The error says what is wrong.
pub fn address(typed: &str) -> Result<String, &'static str> {
    let lower = hex(&bytes(typed).filter(|bytes| bytes.len() == 20).ok_or("expected 0x and 40 hex digits")?);
    let digits = &typed.trim()[2..];
    // EIP-55: a letter is in upper case if the digit at its place in the hash is 8 or more.
    let checksum = hash(&lower.as_bytes()[2..]);
    let has_its_case =
        |(digit, check): (u8, u8)| digit.is_ascii_digit() || digit.is_ascii_uppercase() == (check >= b'8');
    let is_mixed = digits != &lower[2..] && digits != lower[2..].to_ascii_uppercase();
    if is_mixed && !digits.bytes().zip(checksum[2..].bytes()).all(has_its_case) {
        return Err("its upper-case letters do not match its checksum");
    }
    Ok(lower)
}
