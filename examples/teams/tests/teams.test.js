// Run these with `commons test` in the project's folder.

const create = (client, table, record) => client.db.create({ table: `app/${table}`, record });
const count = async (client, table) => (await client.db.count({ table: `app/${table}` })).count;

/** Signs a user up, and creates a team as the page does. It returns the user's client. */
async function found(t, name, team) {
  const user = await t.createUser(name);
  const writes = [
    { op: "create", table: "teams", record: { id: team, name: team } },
    { op: "create", table: "members", record: { team, team_name: team, email: user.email, user: user.id, role: "editor" } },
  ];
  await t.as(user).db.transact({ database: "app", writes });
  return t.as(user);
}

export async function anInvitationIsMailedOnceAndEndsWithTheMembership(t) {
  const [olga, bob] = [await found(t, "olga", "red"), t.as(await t.createUser("bob"))];
  const { id } = await create(olga, "members", { team: "red", team_name: "red", email: "bob@example.com", role: "editor" });
  const accept = () => bob.db.update({ table: "app/members", id, record: { user: "bob" } });
  await t.advance("5m");
  const { messages } = await t.owner.email.messages();
  t.equal(messages.length, 1, "the number of mails");
  // If a node dies while it hands the mail over, the mail may be lost.
  if (messages[0].status !== "unknown") t.equal((await t.owner.email.outbox()).mails.length, 1, "the mails in the outbox");

  await accept();
  const task = await create(bob, "tasks", { team: "red", title: "Plan" });
  await olga.db.delete({ table: "app/members", id });

  t.equal(await count(bob, "tasks"), 0);
  await t.rejects(accept(), "not_allowed");
  await t.rejects(bob.db.update({ table: "app/tasks", id: task.id, record: { done: true } }), "not_allowed");
  await t.rejects(bob.db.delete({ table: "app/tasks", id: task.id }), "not_allowed");
}

export async function aCommentStaysWithinTheTeamOfItsTask(t) {
  const [olga, eve] = [await found(t, "olga", "red"), await found(t, "eve", "blue")];
  const task = await create(olga, "tasks", { team: "red", title: "Plan" });
  await create(olga, "comments", { team: "red", task: task.id, text: "Soon" });
  await create(olga, "attachments", { team: "red", task: task.id, name: "plan.txt", file: "teams/red/1" });
  const crossing = { team: "blue", task: task.id, text: "Spam" };
  await t.rejects(create(eve, "comments", crossing), "missing_reference");
  // As a member of both teams, Eve can read the task, but still cannot name it in the other team.
  await create(t.owner, "members", { team: "red", team_name: "red", email: "eve@example.com", user: "eve", role: "viewer" });
  await t.rejects(create(eve, "comments", crossing), "invalid_record");
  await t.rejects(create(eve, "attachments", { team: "blue", task: task.id, name: "spam.txt", file: "teams/blue/1" }), "invalid_record");
  t.equal(await count(olga, "comments"), 1);
  // Nor can she keep the task from being deleted with more comments than one transaction can delete.
  const writes = Array(100).fill({ op: "create", table: "comments", record: { ...crossing, team: "red" } });
  for (let n = 0; n < 6; n++) await eve.db.transact({ database: "app", writes });

  await olga.db.delete({ table: "app/tasks", id: task.id });

  for (const table of ["tasks", "comments", "attachments"]) t.equal(await count(t.owner, table), 0, table);
}

export async function onlyTheOwnerDeletesATeamAndNobodyInheritsItsFiles(t) {
  const [olga, eve] = [await found(t, "olga", "red"), await found(t, "eve", "blue")];
  await create(olga, "tasks", { team: "red", title: "Plan" });
  await olga.space.create({ name: "teams/red/plan", object: btoa("secret") });
  await t.rejects(eve.db.delete({ table: "app/teams", id: "red" }), "not_allowed");

  await olga.db.delete({ table: "app/teams", id: "red" });

  t.equal([await count(t.owner, "tasks"), await count(t.owner, "members")], [0, 1]);
  await t.rejects(create(eve, "teams", { id: "red", name: "Mine" }), "already_exists");
}

export async function aFormLearnsOfEveryBadField(t) {
  const olga = await found(t, "olga", "red");
  const error = await create(olga, "tasks", { team: "red", title: "", done: "no" }).catch((error) => error);
  t.equal(error.failedAt.fields.map(({ field }) => field).sort(), ["done", "title"]);
}
