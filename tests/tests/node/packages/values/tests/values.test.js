import { BYTES, CALLS, KINDS, NOT_JSON, holding, mail, outcomeOf } from "../kinds.mjs";

export async function aCallInATestLosesNoValue(t) {
  for (const [kind, [, json]] of Object.entries(KINDS)) {
    const { arrived, refused } = await outcomeOf(() => CALLS.create(t.owner, kind, holding(kind)));
    if (kind in NOT_JSON || kind in BYTES) t.ok(refused?.includes("record.outer[0].inner"), kind);
    else t.equal(arrived, { outer: [{ inner: json }] }, kind);
  }
  for (const kind in BYTES) await mail(t.owner, "ann@example.com", kind);
}

export async function aRetriedEndpointStoresEachFileOnce(t) {
  const table = "app/jobs";
  await t.owner.db.create({ table, record: { id: "a", report: new File(["A report"], "report.txt") } });
  const ann = t.as(await t.createUser("ann"));
  for (const request of [{}, { key: "note", isAsUser: true }]) {
    t.equal(await ann.service("values-api").attach({ id: "a", ...request }), { name: "note.txt", text: "A note", exported: ["a"] });
  }
  const { record } = await t.owner.db.get({ table, id: "a", links: ["report"] });
  t.equal([record.photos.length, await (await t.fetch(record.report.url)).text()], [4, "A report"]);

  const { refused } = await outcomeOf(() => t.owner.db.create({ table, record: { report: new Blob([new Uint8Array(9 << 20)]) } }));
  t.ok(/report has 9437184 bytes.* at most 8 MiB/.test(refused), refused);
}
