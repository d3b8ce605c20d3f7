//! The files of teams whose records a restore has lost.

use super::*;

#[tokio::test]
async fn nobody_inherits_the_files_of_a_team_that_a_restore_has_lost() -> Result<()> {
    let site = Site::start().await?;
    let (operator, shop) = (site.node.caller(), &site.shop);
    let with_token = |token: &Value| Http::new(shop.at, token.as_str().map(String::from));
    let teams = json!({"rules": {"create": "true", "delete": "true"}, "fields": {"owner": "creator"}});
    let lookups = json!({"owned": "teams.id where owner == $user"});
    call(shop, "db/SetSchema", json!({"database": "app", "lookups": lookups, "tables": {"teams": teams}})).await?;
    let rule = json!({"prefix": "teams/$app.owned/", "read": "members", "write": "members"});
    call(shop, "space/SetRules", json!({"rules": [rule]})).await?;
    let page = operator.call_account("CreatePublishableToken", json!({"account": "shop", "scopes": ["*"]})).await?;
    let sign_in = async |name: &str| {
        let (email, password) = (format!("{name}@example.com"), "correct horse battery");
        call(shop, "user/Create", json!({"username": name, "email": email, "password": password})).await?;
        let reply =
            call(&with_token(&page["secret"]), "user/SignIn", json!({"email": email, "password": password})).await?;
        anyhow::Ok(with_token(&reply["access_token"]))
    };
    let (olga, max) = (sign_in("olga").await?, sign_in("max").await?);
    let create = async |user: &Http, team: &str| {
        user.call("/v1/db/Create", &json!({"table": "app/teams", "record": {"id": team}})).await?.json()
    };
    let file = |team: &str| json!({"name": format!("teams/{team}/plan.txt")});
    create(&olga, "early").await?;
    site.back_up()?;
    for team in ["early", "late", "deleted"] {
        create(&olga, team).await?;
        call(&olga, "space/Create", json!({"name": file(team)["name"], "object": "aGk="})).await?;
    }
    call(&olga, "db/Delete", json!({"table": "app/teams", "id": "deleted"})).await?;
    // This is what a restore leaves that is interrupted at once.
    let request = json!({"database": "app", "replace": true});
    let begin = json!({"account": "shop", "endpoint": "db.BeginDatabaseRestore", "request": request});
    call(&operator, "_/RestoreStep", begin).await?;

    site.restore("--account shop --database app --replace")?;
    call(&olga, "space/Read", file("early")).await?;
    for team in ["late", "deleted"] {
        assert_eq!(create(&max, team).await?["reason"], "already_exists", "{team}");
        assert_eq!(create(&olga, team).await?["id"], team);
        call(&olga, "space/Read", file(team)).await?;
    }
    site.node.check_no_panic()
}
