//! The records of version 2 of OpenSea's API, and their conversion to our types.

use crate::api::{Asset, Collection, Contract, Sale, Token, Transaction, User};
use sdk::{JsonObject, Time};
use serde::Deserialize;
use serde_json::Value;
use service_support_markets::amount::{self, Decimal, Exact};
use service_support_markets::shortened;

/// The recipient of OpenSea's own fee, which is listed among the creator's fees.
const OPENSEA_WALLET: &str = "0x0000a26b00c1f0df003000390027140000faa719";

fn text(text: Option<String>) -> String {
    shortened(&text.unwrap_or_default())
}

#[derive(Deserialize)]
pub struct Nft {
    identifier: String,
    contract: String,
    collection: Option<String>,
    token_standard: Option<String>,
    name: Option<String>,
    description: Option<String>,
    image_url: Option<String>,
    metadata_url: Option<String>,
    opensea_url: Option<String>,
    creator: Option<String>,
    owners: Option<Vec<Addressed>>,
    traits: Option<Vec<JsonObject>>,
}

#[derive(Deserialize)]
struct Addressed {
    address: String,
}

impl From<Nft> for Asset {
    fn from(nft: Nft) -> Asset {
        let schema = text(nft.token_standard).to_ascii_uppercase();
        let kind = if schema == "ERC1155" { "semi-fungible" } else { "non-fungible" };
        let owner = nft.owners.into_iter().flatten().next().map(|owner| owner.address);
        Asset {
            token_id: nft.identifier,
            name: text(nft.name),
            description: text(nft.description),
            image_url: nft.image_url.unwrap_or_default(),
            permalink: text(nft.opensea_url),
            contract: Contract::default().address(nft.contract).r#type(kind.into()).schema(schema),
            collection: Collection::default().slug(text(nft.collection)),
            creator: User::default().address(text(nft.creator)),
            owner: User::default().address(text(owner)),
            traits: nft.traits.unwrap_or_default(),
            metadata_url: nft.metadata_url.filter(|url| !url.starts_with("data:")).unwrap_or_default(),
            ..Default::default()
        }
    }
}

/// A collection. In a list of collections, OpenSea omits `created_date` and the fields after it.
#[derive(Deserialize)]
pub struct Described {
    collection: String,
    name: Option<String>,
    description: Option<String>,
    image_url: Option<String>,
    banner_image_url: Option<String>,
    owner: Option<String>,
    safelist_status: Option<String>,
    project_url: Option<String>,
    contracts: Option<Vec<Addressed>>,
    created_date: Option<String>,
    editors: Option<Vec<String>>,
    fees: Option<Vec<Fee>>,
    total_supply: Option<u64>,
    pricing_currencies: Option<Currencies>,
}

#[derive(Deserialize)]
struct Fee {
    /// The fee in percent.
    fee: Exact,
    recipient: String,
}

#[derive(Deserialize)]
struct Currencies {
    listing_currency: Option<Currency>,
    offer_currency: Option<Currency>,
}

#[derive(Deserialize)]
struct Currency {
    name: Option<String>,
    symbol: Option<String>,
    #[serde(alias = "token_address")]
    address: Option<String>,
    image: Option<String>,
    decimals: i32,
    eth_price: Option<String>,
    usd_price: Option<String>,
    /// The amount, if this is the payment of a sale.
    quantity: Option<String>,
}

impl From<Currency> for Token {
    fn from(currency: Currency) -> Token {
        Token {
            id: 0,
            name: text(currency.name),
            symbol: text(currency.symbol),
            address: text(currency.address),
            image_url: text(currency.image),
            decimals: currency.decimals,
            eth_price: text(currency.eth_price),
            usd_price: text(currency.usd_price),
        }
    }
}

impl From<Described> for Collection {
    fn from(found: Described) -> Collection {
        let creators = || found.fees.iter().flatten().filter(|fee| !fee.recipient.eq_ignore_ascii_case(OPENSEA_WALLET));
        let percent =
            found.fees.as_ref().and(creators().try_fold(Decimal::ZERO, |sum, fee| sum.checked_add(fee.fee.0)));
        let basis_points = percent.and_then(|percent| percent.checked_mul(Decimal::ONE_HUNDRED));
        let shared = Contract::default()
            .payout_address(text(creators().next().map(|fee| fee.recipient.clone())))
            .seller_fees(text(basis_points.map(amount::text)))
            .name(text(found.name))
            .description(text(found.description))
            .owner(text(found.owner));
        let contracts = found.contracts.into_iter().flatten().map(|contract| shared.clone().address(contract.address));
        let currencies =
            found.pricing_currencies.into_iter().flat_map(|all| [all.listing_currency, all.offer_currency]);
        let mut payment_tokens: Vec<Token> = currencies.flatten().map(Token::from).collect();
        payment_tokens.dedup();
        let supply = found.total_supply.map(|supply| ("total_supply".to_string(), Value::from(supply)));
        Collection {
            primary_asset_contracts: contracts.collect(),
            name: shared.name,
            description: shared.description,
            slug: found.collection,
            image_url: text(found.image_url),
            created_at: text(found.created_date),
            payout_address: shared.payout_address,
            external_link: text(found.project_url),
            banner_image_url: text(found.banner_image_url),
            seller_fees: shared.seller_fees,
            safelist_request_status: text(found.safelist_status),
            traits: JsonObject::default(),
            payment_tokens,
            editors: found.editors.unwrap_or_default(),
            stats: JsonObject(supply.into_iter().collect()),
        }
    }
}

#[derive(Deserialize)]
pub struct Stats {
    total: JsonObject,
    #[serde(default)]
    intervals: Vec<JsonObject>,
}

impl Stats {
    /// Returns the figures under flat names, such as `total_volume` and `one_day_sales`.
    pub fn flattened(self) -> Vec<(String, Value)> {
        let is_sum = |name: &str| matches!(name, "volume" | "sales");
        let totals = self.total.0.into_iter();
        let mut all: Vec<_> =
            totals.map(|(name, value)| (if is_sum(&name) { format!("total_{name}") } else { name }, value)).collect();
        for JsonObject(mut figures) in self.intervals {
            if let Some(Value::String(period)) = figures.remove("interval") {
                all.extend(figures.into_iter().map(|(name, value)| (format!("{period}_{name}"), value)));
            }
        }
        all
    }
}

#[derive(Deserialize)]
pub struct Sold {
    pub event_timestamp: u32,
    transaction: Option<String>,
    payment: Option<Currency>,
    seller: Option<String>,
    buyer: Option<String>,
    quantity: Option<Exact>,
}

impl From<Sold> for Sale {
    fn from(sold: Sold) -> Sale {
        let time = Time(i64::from(sold.event_timestamp) * 1_000_000_000).to_string();
        Sale {
            event_type: "sale".into(),
            total_price: text(sold.payment.as_ref().and_then(|payment| payment.quantity.clone())),
            quantity: text(sold.quantity.map(Exact::text)),
            transaction: Transaction::default()
                .timestamp(time.clone())
                .from_account(User::default().address(text(sold.seller)))
                .to_account(User::default().address(text(sold.buyer)))
                .transaction_hash(text(sold.transaction)),
            payment_token: sold.payment.map(Token::from).unwrap_or_default(),
            created_at: time.clone(),
            event_timestamp: time,
            ..Default::default()
        }
    }
}
