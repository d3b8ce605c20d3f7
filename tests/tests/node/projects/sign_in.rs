//! `[sign_in]` in pushes, and the options that need a node's gateway or ingress.

use super::*;

const SITE: &str = "apps.site = { folder = 'site', publishable = ['user'] }\n";
const API: &str = "api = { name = 'club-api', main = 'api.js', scopes = ['cache'] }
endpoints.Check = { end_users = true, errors = { uninvited = 403 }, request.properties.proof.type = 'string' }
";
const CHECK: &str = "export async function Check({ proof }) {
  if (proof === 'crash') throw new Error('a secret');
  if (proof !== 'invited') throw new Refusal('uninvited', 'Ask a member.');
  await commons.cache.increment({ key: 'admitted', value: 1 });
  return { allow: true };
}";

impl Project {
    async fn club_with_api(node: &Node) -> Result<Project> {
        let mut project = Project::new(node, "club").await?;
        project.http = node.caller().new_token("club", &["*", "account", "package"]).await?;
        project.write("api.js", CHECK)?;
        Ok(project)
    }

    async fn admits_guests(&self) -> Result<Value> {
        let options = self.call("user.GetSignInOptions", json!({})).await?["options"].take();
        Ok(options["guests"].clone())
    }
}

fn ada(proof: &str) -> Value {
    json!({"email": "ada@example.com", "password": "a long password", "proof": proof})
}

#[tokio::test]
async fn a_project_with_users_keeps_the_options_that_were_set_by_hand() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "club").await?;
    project.write("site/index.html", "hello")?;
    project.call("user.SetSignInOptions", json!({"options": {"guests": true}})).await?;
    let listed = "[sign_in]\nguests = true\ngrowing_waits = false\nmax_session_seconds = 3600";
    for (more, command, expected) in
        [("", "push --prune", true), (listed, "push", true), ("", "push", false), ("", "rollback", true)]
    {
        project.write("commons.toml", format!("{SITE}{more}"))?;
        project.done(command)?;
        assert_eq!(project.admits_guests().await?, expected, "{more} {command}");
    }
    let copy = project.with_folder("copy");
    copy.done("pull")?;
    assert_has(&std::fs::read_to_string(copy.folder.join("commons.toml"))?, &Vec::from_iter(listed.lines()));
    assert!(!copy.done("push")?.contains("sign_in"));
    Ok(())
}

#[tokio::test]
async fn a_project_with_users_refuses_common_passwords_from_servers_too() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "club").await?;
    let user = |name: &str| json!({"username": name, "email": format!("{name}@example.com"), "password": "password1"});
    project.call("user.Create", user("early")).await?;
    project.write("site/index.html", "hello")?;
    project.write("commons.toml", SITE)?;
    assert_has(&project.done("push")?, &["renew sign_in"]);
    assert_eq!(project.http.call("/v1/user/Create", &user("late")).await?.json()?["reason"], "weak_password");
    assert_eq!(project.done("push")?, "");
    Ok(())
}

#[tokio::test]
async fn an_endpoint_decides_who_signs_up_and_a_retry_does_not_repeat_its_writes() -> Result<()> {
    let node = node().await?;
    let project = Project::club_with_api(&node).await?;
    project.write("commons.toml", format!("{API}sign_in.before_sign_up = 'club-api.Other'"))?;
    assert_has(&project.refused("push")?, &["before_sign_up", "no [endpoints.Other]"]);
    project.write("commons.toml", format!("{API}sign_in.before_sign_up = 'club-api.Check'"))?;
    project.done("push")?;
    for (proof, detail) in [("", "Ask a member."), ("crash", "before_sign_up failed: the request log has the details")]
    {
        assert_eq!(project.http.call("/v1/user/SignUp", &ada(proof)).await?.json()?["detail"], detail);
    }
    for _ in 0..2 {
        project.http.call_with_id("/v1/user/SignUp", &ada("invited"), "once").await?.done()?;
    }
    assert_eq!(project.call("cache.Get", json!({"key": "admitted"})).await?["value"], "1");
    Ok(())
}

#[tokio::test]
async fn a_restricted_session_reaches_no_data_and_no_code() -> Result<()> {
    let node = node().await?;
    let project = Project::club_with_api(&node).await?;
    project.write("site/app.toml", "module = 'app.js'")?;
    project.write(
        "site/app.js",
        "export default { fetch: (request) => Response.json({ known: request.headers.has('commons-user') }) }",
    )?;
    project.write("commons.toml", format!("{API}{SITE}sign_in.require_second_factor = true"))?;
    let pushed = project.run("push")?;
    assert!(pushed.code == Some(0) && pushed.err.contains("$verification_token"), "{pushed:#?}");
    let mut user = project.http.clone();
    user.token = project.call("user.SignUp", ada("")).await?["access_token"].as_str().map(String::from);
    user.call("/v1/user/Read", &json!({})).await?.done()?;
    for (path, request) in [
        ("/v1/db/Read", json!({"table": "club/notes"})),
        ("/v1/function/Call", json!({"name": "any"})),
        ("/v1/club-api/Check", json!({})),
    ] {
        assert_eq!(user.call(path, &request).await?.json()?["reason"], "second_factor_required", "{path}");
    }
    assert_eq!(user.call("/apps/site/who", &json!({})).await?.json()?, json!({"known": false}));
    Ok(())
}
