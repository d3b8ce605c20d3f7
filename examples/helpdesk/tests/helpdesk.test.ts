// `commons test` has a stand-in for the model, to which texts are near if they share words.

import type { Test } from "commons-client";

const table = "desk/passages";

/** Creates a team with one member, who writes a passage under each title. */
async function createTeam(t: Test, team: string, passages: Record<string, string>) {
  const user = await t.createUser(`member-of-${team}`);
  await t.owner.db.create({ table: "desk/teams", record: { id: team } });
  await t.owner.db.create({ table: "desk/members", record: { id: user.id, team, user: user.id } });
  for (const [title, text] of Object.entries(passages)) await t.as(user).db.create({ table, record: { id: title, team, title, text } });
  return user;
}

/** A stream is not retried, so no faults are injected while it is read. */
async function ask(t: Test, user: { id: string }, question: string) {
  const reply = { titles: [] as string[], answer: "" };
  await t.withoutFaults(async () => {
    await t.advance("5m");
    for await (const { sources = [], text = "" } of await t.as(user).service("desk-api").ask({ question })) {
      reply.titles.push(...sources.map(({ title }) => title));
      reply.answer += text;
    }
  });
  return reply;
}

export async function anAnswerUsesOnlyThePassagesOfTheCallersTeam(t: Test) {
  const ann = await createTeam(t, "red", { Holidays: "Everybody has thirty days of leave.", Printer: "The printer needs paper on Mondays." });
  await createTeam(t, "blue", { Secret: "When does the printer need paper?" });

  const { titles, answer } = await ask(t, ann, "When does the printer need paper?");
  t.equal(titles, ["Printer", "Holidays"]);
  t.ok(answer, "the model has answered");

  await t.owner.db.delete({ table: "desk/members", id: ann.id });
  t.equal(await ask(t, ann, "When does the printer need paper?"), { titles: [], answer: "" });
}

export async function anEditedPassageIsFoundByItsNewText(t: Test) {
  const ann = await createTeam(t, "red", { First: "Bicycles go into the yard.", Second: "Lunch is at noon." });
  await t.owner.db.update({ table, id: "First", record: { text: "Coffee is free." } });
  await t.owner.db.update({ table, id: "Second", record: { text: "Bicycles go into the cellar." } });

  t.equal((await ask(t, ann, "Where do bicycles go?")).titles, ["Second", "First"]);
}
