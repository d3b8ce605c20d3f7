// Run these with `commons test` in the project's folder.

const table = "gallery/photos";
/** A picture of one pixel, as PNG. */
const PIXEL = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==", "base64");

const titles = ({ records }) => records.map((photo) => photo.title).sort();

export async function othersSeeOnlyPublicPhotos(t) {
  const [ann, bob] = [t.as(await t.createUser("ann")), t.as(await t.createUser("bob"))];
  const add = (title, isPublic) => ann.db.create({ table, record: { owner: "ann", author: "ann", title, public: isPublic } });

  const [shown] = await Promise.all([add("Lake at noon", true), add("Lake at night", false)]);

  t.equal(titles(await ann.db.read({ table })), ["Lake at night", "Lake at noon"]);
  t.equal(titles(await bob.db.search({ table, text: "lake" })), ["Lake at noon"]);
  t.equal(titles(await t.as(null).db.read({ table })), ["Lake at noon"]);
  await t.rejects(bob.db.delete({ table, id: shown.id }), "not_allowed");
  await t.rejects(bob.db.create({ table, record: { owner: "ann", title: "Forged", public: true } }), "not_allowed");
}

export async function onlyTheOwnerGetsALinkToAPrivatePicture(t) {
  const [ann, bob] = [t.as(await t.createUser("ann")), t.as(await t.createUser("bob"))];

  await ann.image.upload({ name: "private/ann/1", file: PIXEL });

  t.ok((await ann.image.link({ name: "private/ann/1" })).url);
  await t.rejects(bob.image.link({ name: "private/ann/1" }), "not_allowed");
  await t.rejects(bob.image.upload({ name: "public/ann/2", file: PIXEL }), "not_allowed");
}
