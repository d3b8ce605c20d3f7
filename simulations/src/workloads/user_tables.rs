//! Users are deleted and their ids are used again as soon as possible, while leaders are lost.
//!
//! No user may find a record of the id's previous user, or lose a record of their own. In the end, a deleted user
//! creates their record with a token that has outlived them, and that record must go too.

use super::transactions::typed;
use super::{must_succeed, violation};
use crate::run::{Client, Run};
use serde_json::json;
use services::{db, user};

const DATABASES: [&str; 2] = ["shop", "forum"];
const HASH: &str = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";

pub async fn run(run: Run) -> Result<(), String> {
    // With small steps, most cascades go on in the background.
    service_support_common::test_limits::lower();
    let client = run.client(run.account());
    for database in DATABASES {
        let of_users = json!({"ids": "users", "rules": {"create": "id == $user"}});
        let posts = json!({"references": {"author": "profiles cascade"}});
        let schema =
            json!({"database": database, "tables": {"profiles": of_users, "drafts": of_users, "posts": posts}});
        must_succeed("a schema", client.call(typed::<db::SetSchemaRequest>(schema)).await)?;
    }
    futures::future::try_join(reuse(&run, "ann"), reuse(&run, "bob")).await.map(drop)
}

async fn reuse(run: &Run, id: &str) -> Result<(), String> {
    let (client, mut round) = (run.client(run.account()), 0);
    while run.goes_on() || round < 2 {
        sign_up(run, &client, id).await?;
        if count(&client, id).await? > 0 {
            return violation(format!("{id} has inherited records in round {round}"));
        }
        let mut written = 0;
        for database in DATABASES {
            let create = |table, id| json!({"op": "create", "table": table, "id": id, "record": {"author": id}});
            let mut writes = vec![create("profiles", id), create("drafts", id)];
            let post = json!({"op": "create", "table": "posts", "record": {"author": id}});
            writes.extend(vec![post; run.between(0, 30) as usize]);
            written += writes.len();
            let request = typed::<db::TransactRequest>(json!({"database": database, "writes": writes}));
            must_succeed("the records", client.call(request).await)?;
        }
        run.pause(1500).await;
        if count(&client, id).await? != written {
            return violation(format!("{id} has lost records in round {round}"));
        }
        must_succeed("a deletion", client.call(user::DeleteRequest { id: id.into() }).await)?;
        round += 1;
    }
    wait_until_empty(run, &client, id).await?;
    let late = typed::<db::CreateRequest>(json!({"table": "shop/profiles", "record": {"author": id}}));
    let deleted = sdk::EndUser::default().id(id.into());
    must_succeed("a late record", client.call_as_user(&db::service(), &deleted, id, late).await)?;
    wait_until_empty(run, &client, id).await
}

async fn sign_up(run: &Run, client: &Client, id: &str) -> Result<(), String> {
    let request = json!({"id": id, "username": id, "email": format!("{id}@example.com"), "password_hash": HASH});
    loop {
        match client.call(typed::<user::CreateRequest>(request.clone())).await {
            Err(error) if error.is(&user::IN_FLIGHT) => run.pause(300).await,
            reply => return must_succeed("a sign-up", reply).map(drop),
        }
    }
}

/// The time limit of the workload ends the wait for a record that stays.
async fn wait_until_empty(run: &Run, client: &Client, id: &str) -> Result<(), String> {
    while count(client, id).await? > 0 {
        run.pause(500).await;
    }
    Ok(())
}

async fn count(client: &Client, id: &str) -> Result<usize, String> {
    let mut total = 0;
    for database in DATABASES {
        for table in ["profiles", "drafts", "posts"] {
            let request = json!({"table": format!("{database}/{table}"), "query": format!("author == '{id}'")});
            total += must_succeed("a count", client.call(typed::<db::CountRequest>(request)).await)?.count as usize;
        }
    }
    Ok(total)
}
