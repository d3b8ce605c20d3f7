//! The endpoints, types, limits and errors of the `nft` service.

use wire::limits::Bound;
use wire::{Bytes, JsonObject, Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { nft [BuiltIn]:
    [Grantable, SpendsMoney] reads Handler Assets(AssetsRequest) -> AssetsResponse;
    [Grantable] Handler Create(CreateRequest) -> CreateResponse;
    [Grantable, SpendsMoney] reads Handler Collections(CollectionsRequest) -> CollectionsResponse;
    [Grantable, SpendsMoney] reads Handler Asset(AssetRequest) -> AssetResponse;
    [Grantable, SpendsMoney] reads Handler Collection(CollectionRequest) -> CollectionResponse;
}

/// An address is missing, malformed, or has a wrong checksum.
pub const INVALID_ADDRESS: Reason = Reason::bad_request("invalid_address");
/// The token id is missing, or is not a decimal number below 2^256.
pub const INVALID_TOKEN_ID: Reason = Reason::bad_request("invalid_token_id");
/// The slug is missing, or a listing has neither a collection nor an owner.
pub const MISSING_FILTER: Reason = Reason::bad_request("missing_filter");
/// There is no such asset or collection.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

const TEXT: Bound = Bound::bytes(0, 256);
const LIMIT: Bound = Bound::up_to(50);
const CONTENT: Bound = Bound::bytes(0, 256 << 10);
const CONTRACT: Bound = Bound::bytes(1, 128).missing(INVALID_ADDRESS, "Missing contract address param");
const TOKEN_ID: Bound = Bound::bytes(1, 128).missing(INVALID_TOKEN_ID, "Missing token id param");
const SLUG: Bound = Bound::bytes(1, 256).missing(MISSING_FILTER, "Missing slug param");

api_types! {
    /// List the assets of a collection or an owner.
    pub struct AssetsRequest {
        /// The most assets to return. The default is 20.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
        /// Ignored. Use `cursor`.
        #[schemars(transform = Bound::up_to(i32::MAX as i64).on())]
        pub offset: i32,
        /// Ignored, because OpenSea supports only one sort order.
        #[schemars(transform = TEXT.on())]
        pub order: String,
        /// Ignored, because OpenSea supports only one sort order.
        #[schemars(transform = TEXT.on())]
        pub order_by: String,
        /// The slug of a collection.
        #[schemars(transform = TEXT.on())]
        pub collection: String,
        /// The `next` of the previous page.
        #[schemars(transform = Bound::bytes(0, 1024).on())]
        pub cursor: String,
        /// The address of a wallet.
        #[schemars(transform = TEXT.on())]
        pub owner: String,
    }

    /// A page of assets, without their creators and sales.
    pub struct AssetsResponse {
        /// The assets.
        pub assets: Vec<Asset>,
        /// The cursor of the next page, or empty on the last one.
        pub next: String,
        /// Always empty, because no data source provides it.
        pub previous: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Create an NFT. This is not supported.
    pub struct CreateRequest {
        /// Its name.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// Its description.
        #[schemars(transform = Bound::chars(0, 2048).on())]
        pub description: String,
        /// Its picture.
        #[schemars(transform = CONTENT.on())]
        pub image: Bytes,
        /// Its content.
        #[schemars(transform = CONTENT.on())]
        pub data: Bytes,
    }

    /// The new NFT.
    pub struct CreateResponse {
        /// The asset.
        pub asset: Asset,
    }

    /// List collections.
    pub struct CollectionsRequest {
        /// The most collections to return. The default is 20.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
        /// How many collections to skip.
        #[schemars(transform = Bound::up_to(500).on())]
        pub offset: i32,
        /// Lists only the collections of which this wallet holds an asset.
        #[schemars(transform = TEXT.on())]
        pub owner: String,
    }

    /// A page of collections, without their fees, traits and statistics.
    pub struct CollectionsResponse {
        /// The collections.
        pub collections: Vec<Collection>,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get an asset.
    pub struct AssetRequest {
        /// The address of its contract.
        #[schemars(transform = CONTRACT.on())]
        pub contract_address: String,
        /// Its id in the contract, as a decimal number.
        #[schemars(transform = TOKEN_ID.on())]
        pub token_id: String,
    }

    /// An asset.
    pub struct AssetResponse {
        /// The asset.
        pub asset: Asset,
        /// Why the name, picture and traits could not be read, if they could not.
        pub metadata_error: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get a collection.
    pub struct CollectionRequest {
        /// The collection's name in OpenSea's URLs, such as `doodles-official`.
        #[schemars(transform = SLUG.on())]
        pub slug: String,
    }

    /// A collection.
    pub struct CollectionResponse {
        /// The collection.
        pub collection: Collection,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// An NFT. Fields that the data source does not provide are empty.
    pub struct Asset {
        /// Always 0, because no data source provides it.
        pub id: i32,
        /// Its id in the contract.
        pub token_id: String,
        /// Its name.
        pub name: String,
        /// Its description.
        pub description: String,
        /// The URL of its picture.
        pub image_url: String,
        /// The number of its sales, counted up to 50.
        pub sales: i32,
        /// Its page on OpenSea.
        pub permalink: String,
        /// Its contract.
        pub contract: Contract,
        /// Its collection.
        pub collection: Collection,
        /// Who created it.
        pub creator: User,
        /// Who owns it. This is the first owner if there are several.
        pub owner: User,
        /// Always false.
        pub presale: bool,
        /// Its latest sale.
        pub last_sale: Sale,
        /// Always empty, because no data source provides it.
        pub listing_date: String,
        /// Its traits, each with `trait_type` and `value`.
        pub traits: Vec<JsonObject>,
        /// The URL of its metadata. It is empty if the contract itself holds the metadata.
        pub metadata_url: String,
    }

    /// A token contract.
    pub struct Contract {
        /// Its name.
        pub name: String,
        /// Its address.
        pub address: String,
        /// `non-fungible` or `semi-fungible`.
        pub r#type: String,
        /// Always empty, because no data source provides it.
        pub created_at: String,
        /// The address of its collection's owner.
        pub owner: String,
        /// Its standard, such as `ERC721`.
        pub schema: String,
        /// Its symbol.
        pub symbol: String,
        /// The description of its collection.
        pub description: String,
        /// The address that receives the creator's fee.
        pub payout_address: String,
        /// The creator's fee, in hundredths of a percent.
        pub seller_fees: String,
    }

    /// A collection of NFTs.
    pub struct Collection {
        /// Its name.
        pub name: String,
        /// Its description.
        pub description: String,
        /// Its name in OpenSea's URLs.
        pub slug: String,
        /// The URL of its picture.
        pub image_url: String,
        /// The day on which it was created.
        pub created_at: String,
        /// The address that receives the creator's fee.
        pub payout_address: String,
        /// Its website.
        pub external_link: String,
        /// The URL of its banner.
        pub banner_image_url: String,
        /// The creator's fee, in hundredths of a percent.
        pub seller_fees: String,
        /// Whether OpenSea has verified it.
        pub safelist_request_status: String,
        /// Its contracts.
        pub primary_asset_contracts: Vec<Contract>,
        /// For each trait, how many assets have each value.
        pub traits: JsonObject,
        /// The currencies in which it is traded.
        pub payment_tokens: Vec<Token>,
        /// The addresses that may edit it.
        pub editors: Vec<String>,
        /// Figures such as `floor_price`, `num_owners`, `total_volume` and `one_day_sales`.
        pub stats: JsonObject,
    }

    /// A wallet.
    pub struct User {
        /// Always empty, because no data source provides it.
        pub username: String,
        /// Always empty, because no data source provides it.
        pub profile_url: String,
        /// Its address.
        pub address: String,
    }

    /// A sale of an asset.
    pub struct Sale {
        /// The asset's id in its contract.
        pub asset_token_id: String,
        /// Always 0.
        pub asset_decimals: i32,
        /// The type of the event, which is `sale`.
        pub event_type: String,
        /// When it happened, in RFC 3339.
        pub event_timestamp: String,
        /// The exact price, in the smallest unit of the payment token.
        pub total_price: String,
        /// How many were sold.
        pub quantity: String,
        /// The same as `event_timestamp`.
        pub created_at: String,
        /// Its transaction.
        pub transaction: Transaction,
        /// The currency of the price.
        pub payment_token: Token,
    }

    /// The transaction of a sale. `ethereum.Transaction` has the details.
    pub struct Transaction {
        /// Always 0, because no data source provides it.
        pub id: i32,
        /// When it happened, in RFC 3339.
        pub timestamp: String,
        /// Always empty, because no data source provides it.
        pub block_hash: String,
        /// Always empty, because no data source provides it.
        pub block_number: String,
        /// The seller.
        pub from_account: User,
        /// The buyer.
        pub to_account: User,
        /// Its hash.
        pub transaction_hash: String,
        /// Always empty, because no data source provides it.
        pub transaction_index: String,
    }

    /// A currency on Ethereum.
    pub struct Token {
        /// Always 0, because no data source provides it.
        pub id: i32,
        /// Its name.
        pub name: String,
        /// Its symbol.
        pub symbol: String,
        /// The address of its contract.
        pub address: String,
        /// The address of its logo.
        pub image_url: String,
        /// The number of its decimal places.
        pub decimals: i32,
        /// Its price in ether.
        pub eth_price: String,
        /// Its price in US dollars.
        pub usd_price: String,
    }
}
