//! The request that buys an offset from Ecologi.

use crate::api::{OffsetResponse, Project};
use sdk::provider::{Allowance, Auth, Provider, ProviderRequest};
use sdk::settings::Setting;
use sdk::{Cx, Result};
use serde::Deserialize;
use serde_json::json;
use service_support_markets::amount::Exact;
use std::time::Duration;

static API: Setting =
    Setting::url("carbon.api_address", "The base URL of Ecologi's Impact API.").default("https://public.ecologi.com");
pub static KEY: Setting = Setting::text("carbon.api_key", "The key for Ecologi.").secret();
pub static TEST: Setting =
    Setting::flag("carbon.test", "Whether Ecologi only tests each purchase. Set it to false to spend real money.")
        .default("true");
static MAX_PER_DAY: Setting =
    Setting::number("carbon.max_per_day", "The most kilograms that one account may order in a UTC day.").default("100");
pub static ECOLOGI: Provider = Provider::new("ecologi", &API).auth(Auth::Bearer(&KEY)).timeout(Duration::from_secs(30));
pub static KILOGRAMS: Allowance = Allowance::daily("carbon", &MAX_PER_DAY);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Receipt {
    number: i32,
    units: String,
    number_in_tonnes: f64,
    amount: Option<Exact>,
    currency: Option<String>,
    #[serde(default)]
    project_details: Vec<Share>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Share {
    name: String,
    split_percentage: f64,
    split_amount_tonnes: f64,
}

fn order(kilograms: i32, test: bool) -> ProviderRequest {
    ECOLOGI
        .post("/impact/carbon")
        .json_body(&json!({"number": kilograms, "units": "KG", "test": test}))
        .max_body(32 << 10)
}

/// Sends one order. `key` is an idempotency key, which lets the provider detect a request that a proxy has duplicated.
pub async fn buy(cx: &Cx, kilograms: i32, key: &str) -> Result<OffsetResponse> {
    let test = cx.settings().flag(&TEST)?;
    let request =
        order(kilograms, test).header("idempotency-key", key).costs(&KILOGRAMS, kilograms.unsigned_abs().into());
    let receipt = request.json::<Receipt>(cx).await?.value;
    let project = |share: Share| Project {
        name: share.name,
        percentage: share.split_percentage,
        tonnes: share.split_amount_tonnes,
    };
    Ok(OffsetResponse {
        units: receipt.number,
        metric: receipt.units,
        tonnes: receipt.number_in_tonnes,
        projects: receipt.project_details.into_iter().map(project).collect(),
        purchase_id: 0,
        cost: receipt.amount.map(Exact::text).unwrap_or_default(),
        currency: receipt.currency.unwrap_or_default(),
        test,
    })
}

pub async fn check(cx: Cx) -> Result<String> {
    order(1, true).json::<Receipt>(&cx).await?;
    Ok("ecologi accepted a test purchase".into())
}
