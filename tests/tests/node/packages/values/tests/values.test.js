import { BYTES, CALLS, KINDS, NOT_JSON, holding, mail, outcomeOf } from "../kinds.mjs";

export async function aCallInATestLosesNoValue(t) {
  for (const [kind, [, json]] of Object.entries(KINDS)) {
    const { arrived, refused } = await outcomeOf(() => CALLS.create(t.owner, kind, holding(kind)));
    if (kind in NOT_JSON || kind in BYTES) t.ok(refused?.includes("record.outer[0].inner"), kind);
    else t.equal(arrived, { outer: [{ inner: json }] }, kind);
  }
  for (const kind in BYTES) await mail(t.owner, "ann@example.com", kind);
}
