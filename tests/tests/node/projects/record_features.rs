//! File fields, numbers, histories and `same` through pushes, renames, pulls and rollbacks.

use super::*;

const PLAIN: &str = r#"name = "field"
[databases.field.tables.customers]
schema.properties.org = {}
[databases.field.tables.jobs]
schema.properties = { org = {}, number = {}, photos = {} }
references.customer = "customers"
"#;
const DECLARED: &str = r#"name = "field"
[databases.field.tables.customers]
schema.properties.org = {}
[databases.field.tables.jobs]
schema.properties.org = {}
references.customer = { table = "customers", same = ["org"] }
files.photos = { max = 3, types = ["text/*"] }
numbers.number = { format = "WO-{n:02}", per = ["org"] }
history = { keep = "30d", read = "org == $user" }
limits.upload = "10/d per user"
"#;

impl Project {
    async fn save(&self, endpoint: &str, table: &str, record: Value) -> Result<()> {
        self.call(endpoint, json!({"table": format!("field/{table}"), "record": record})).await.map(drop)
    }

    async fn job(&self, id: &str) -> Result<Value> {
        Ok(self.call("db.Read", json!({"table": "field/jobs", "id": id})).await?["records"][0].take())
    }

    async fn jobs_definition(&self) -> Result<Value> {
        Ok(self.call("db.DescribeDatabase", json!({"database": "field"})).await?["tables"]["jobs"].take())
    }
}

#[tokio::test]
async fn files_numbers_and_histories_are_reviewed_renamed_pulled_and_rolled_back() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "field").await?;
    project.write("commons.toml", PLAIN)?;
    project.done("push")?;
    project.save("db.Create", "customers", json!({"id": "ann", "org": "a"})).await?;
    for (id, org, photos) in [("good", "a", json!([])), ("foreign", "b", json!([])), ("twin", "a", json!(["a.jpg"]))] {
        let job = json!({"id": id, "org": org, "customer": "ann", "number": "WO-07", "photos": photos});
        project.save("db.Create", "jobs", job).await?;
    }

    project.write("commons.toml", DECLARED)?;
    let found = ["foreign (another org)", "twin (not a file)", "twin (the same as good)", "Nothing was changed"];
    assert_has(&project.refused("push")?, &found);
    project.call("db.Delete", json!({"table": "field/jobs", "id": "foreign"})).await?;
    let repair = "export const table = 'field/jobs', convert = (job) =>
        (job.id === 'twin' ? { number: 'WO-08', photos: [] } : {})";
    project.write("migrations/1-repair.js", repair)?;
    assert_has(&project.done("push --dry-run")?, &["who may read the history of jobs: no end user -> callers"]);
    project.done("push")?;
    let upload = json!({"table": "field/jobs", "field": "photos", "name": "a.txt", "content": "aGk="});
    let file = project.call("db.StoreFile", upload).await?["file"].take();
    project.save("db.Create", "jobs", json!({"id": "new", "org": "a", "photos": [file]})).await?;
    let (job, declared) = (project.job("new").await?, project.jobs_definition().await?);
    assert_eq!(job["number"], "WO-09");

    let pulled = project.with_folder("pulled");
    pulled.done("pull")?;
    pulled.write("migrations/1-repair.js", repair)?;
    assert_eq!(pulled.done("push")?, "");

    // Without `renamed`, the new code would miss the files and the numbers.
    let renamed = DECLARED.replace("files.photos", "files.pictures").replace("numbers.number", "numbers.code");
    project.write("commons.toml", &renamed)?;
    assert_has(&project.refused("push")?, &["may hold photos", "may hold number"]);
    let renamed =
        renamed.replace("org = {}\n[", "org = {}\nrenamed.org = 'firm'\n[").replace(".org = {}", ".firm = {}");
    let renamed = renamed.replace("30d", "7y") + "renamed = { org = 'firm', photos = 'pictures', number = 'code' }";
    project.write("commons.toml", &renamed)?;
    project.done("push")?;
    project.save("db.Create", "jobs", json!({"id": "later", "firm": "a", "customer": "ann"})).await?;
    assert_eq!(project.job("later").await?["code"], "WO-10");
    assert!(project.save("db.Create", "jobs", json!({"firm": "b", "customer": "ann"})).await.is_err());

    assert_has(&project.run("rollback")?.err, &["history.keep stays 7y", "rolled back"]);
    let back = project.jobs_definition().await?;
    for key in ["files", "numbers", "references", "limits"] {
        assert_eq!(back[key], declared[key], "{key}");
    }
    assert_eq!(back["history"], json!({"keep": "7y", "read": "org == $user"}));
    assert_eq!(project.job("new").await?["photos"], job["photos"]);
    let read = project.call("db.ReadFile", json!({"table": "field/jobs", "id": "new", "file": file["id"]})).await?;
    assert_eq!(read["content"], "aGk=");
    project.save("db.Create", "jobs", json!({"id": "last", "org": "a"})).await?;
    assert_eq!(project.job("last").await?["number"], "WO-11");

    project.write("commons.toml", DECLARED)?;
    assert_has(&project.refused("push")?, &["history of field/jobs that are older than 30d", "--force"]);
    assert_has(&project.done("push --dry-run --force")?, &["drops: the history of jobs loses the entries"]);
    assert_eq!(project.jobs_definition().await?["history"]["keep"], "7y");

    project.write("commons.toml", "name = 'field'")?;
    project.done("push")?;
    assert_eq!(project.jobs_definition().await?["history"], json!({"keep": "7y"}));
    node.check_no_panic()
}
