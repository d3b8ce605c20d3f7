use client::service::Endpoint;
use prices::{QuoteRequest, QuoteResponse};

impl Endpoint for QuoteRequest {
    const NAME: &str = "Quote";
    type Reply = QuoteResponse;
}

pub async fn offer(client: &client::Client, item: &str) -> Result<String, client::Error> {
    match client.service("shop-prices").call(QuoteRequest { item: item.into(), count: None }).await {
        Ok(quote) => Ok(format!("{} cents", quote.cents)),
        Err(refused) if refused.reason() == Some("unknown_item") => Ok(format!("try {}", refused.data["instead"])),
        Err(failed) => Err(failed.error),
    }
}
