//! A declared trigger pays for each new order in two records, and sometimes fails after that. Every change of the
//! field `order` must be paid once, and no other change or event at all.

use super::functions::{context, paid_orders};
use super::transactions::typed;
use super::{must_succeed, violation};
use crate::guests::PAY;
use crate::run::Run;
use serde_json::json;
use services::{db, event, function, wallet};

const TOPIC: &str = "commons:changes/shop/carts";
const RECORDS: usize = 2;

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let credit = wallet::CreditRequest { amount: 10_000, reference: "seed".into(), ..Default::default() };
    must_succeed("a credit", client.call(credit).await)?;
    let deploy = function::DeployRequest::default().name(PAY.into()).runtime("js".into()).source(PAY.into());
    let deploy = deploy.entrypoint("commons:endpoints".into()).topic(TOPIC.into()).context(context(PAY));
    must_succeed("a deploy", client.call(deploy.concurrency(4)).await)?;
    let triggers = json!({PAY: {"changed": ["order"]}, "other": {}});
    let schema =
        typed::<db::SetSchemaRequest>(json!({"database": "shop", "tables": {"carts": {"triggers": triggers}}}));
    must_succeed("the schema", client.call(schema).await)?;
    let invented = json!({"topic": TOPIC, "message": {"triggers": [PAY], "record": {"order": "invented"}}});
    must_succeed("an event", client.call(typed::<event::PublishRequest>(invented)).await)?;

    let mut orders: Vec<String> = vec![];
    while run.goes_on() || orders.is_empty() {
        let (id, order) = (format!("cart{}", orders.len() % RECORDS), format!("order {:04}", orders.len()));
        let op = if orders.len() < RECORDS { "create" } else { "update" };
        for (op, record) in [(op, json!({"order": order})), ("update", json!({"note": order}))] {
            let writes = json!([{"op": op, "table": "carts", "id": id, "record": record}]);
            let request = typed::<db::TransactRequest>(json!({"database": "shop", "writes": writes}));
            must_succeed("a write", client.call(request).await)?;
        }
        orders.push(order);
        run.pause(2000).await;
    }
    loop {
        let paid = paid_orders(&client).await?;
        if paid.windows(2).any(|pair| pair[0] == pair[1]) || paid.iter().any(|order| !orders.contains(order)) {
            return violation(format!("{} orders have led to the payments {paid:?}", orders.len()));
        }
        // If an order is never paid, the workload exceeds its time limit.
        if paid == orders || run.leapt() {
            return Ok(());
        }
        run.pause(2000).await;
    }
}
