// The whole app. The rules in commons.toml, and not this code, decide who may see and change what.

/**
 * @typedef {object} Photo
 * @property {string} id
 * @property {string} owner The user's id.
 * @property {string} author
 * @property {string} title
 * @property {boolean} public
 * @property {string} picture The picture's name in the `image` service.
 * @property {number} created
 */

/** @type {{ nodes: string[], token: string }} */
const { nodes, token } = await (await fetch("commons.json")).json();
// With one address, this is `import { Commons } from "http://localhost:8080/client.js"`.
const { Commons } = await Promise.any(nodes.map((node) => import(`${node}/client.js`)));
const commons = new Commons({ url: nodes, token });
const table = "gallery/photos";

/** @type {(selector: string, within?: ParentNode) => any} */
const $ = (selector, within = document) => within.querySelector(selector);
/** @type {Map<string, HTMLElement>} */
const cards = new Map();
let watching = new AbortController();
let searching = new AbortController();

/** @param {Error} error */
function report(error) {
  if (error.name !== "AbortError") $("#error").textContent = error.message;
}

/** Keeps the gallery equal to the records that the user may read. The client reconnects by itself. */
async function watch() {
  const changes = await commons.db.watch({ table, existing: true }, { signal: watching.signal });
  for await (const { op, id, record } of changes) {
    if (op === "truncate") [...cards.keys()].forEach(removeCard);
    if (op === "delete" || op === "update") removeCard(id);
    if (op === "create" || op === "update") addCard(record);
    if (op === "sync") $("#gallery").ariaBusy = null;
    if (!$("#gallery").ariaBusy) search().catch(report);
  }
}

/** Hides the cards that do not match the search box. */
async function search() {
  searching.abort();
  const { signal } = (searching = new AbortController());
  const words = $("#search").value.match(/[\p{L}\p{N}]+/gu);
  const found = new Set();
  if (words) {
    const request = { table, text: `${words.join(" ")}*` };
    for await (const photo of commons.db.search.items(request, { signal })) found.add(photo.id);
  }
  for (const [id, card] of cards) card.hidden = Boolean(words) && !found.has(id);
}

/** @param {Photo} photo */
function addCard(photo) {
  const card = $("#card").content.firstElementChild.cloneNode(true);
  $("h2", card).textContent = $("img", card).alt = String(photo.title);
  $(".author", card).textContent = String(photo.author);
  $(".badge", card).hidden = photo.public;
  $("button", card).hidden = photo.owner !== commons.auth.user?.id;
  // The gallery closes up under the pointer, so the second click of a double click would delete the next photo.
  $("button", card).onclick = (/** @type {MouseEvent} */ click) => click.detail < 2 && deletePhoto(photo, $("a", card).href).catch(report);
  card.dataset.created = photo.created;
  const older = [...$("#gallery").children].find((other) => other.dataset.created < photo.created);
  $("#gallery").insertBefore(card, older ?? null);
  cards.set(photo.id, card);

  const showPicture = async () => {
    const { url } = await commons.image.link({ name: photo.picture });
    $("a", card).href = url;
    $("img", card).src = `${url}&w=480&h=360&fit=cover`;
  };
  // A link leads to one node. If that node has just failed, another one gives a new link.
  $("img", card).addEventListener("error", () => showPicture().catch(console.warn), { once: true });
  showPicture().catch(console.warn);
}

/** @param {string} id */
function removeCard(id) {
  cards.get(id)?.remove();
  cards.delete(id);
}

/** @param {FormData} form */
async function uploadPhoto(form) {
  const { id: owner, email } = commons.auth.user;
  const isPublic = form.has("public");
  const picture = `${isPublic ? "public" : "private"}/${owner}/${crypto.getRandomValues(new BigUint64Array(1))}`;
  await commons.image.upload({ name: picture, file: form.get("file"), variants: true });
  const [author, title] = [email.split("@")[0], form.get("title")];
  await commons.db.create({ table, record: { owner, author, title, public: isPublic, picture, created: Date.now() } });
}

/** @type {(photo: Photo, url: string) => Promise<void>} */
async function deletePhoto(photo, url) {
  if (url) await commons.image.delete({ url });
  await commons.db.delete({ table, id: photo.id });
}

/** @type {(form: HTMLFormElement, action: (data: FormData, button: string) => Promise<unknown>) => void} */
function onSubmit(form, action) {
  form.onsubmit = async (event) => {
    event.preventDefault();
    $("#error").textContent = "";
    form.inert = true;
    const button = event.submitter?.getAttribute("value") ?? "";
    await action(new FormData(form), button).then(() => form.reset(), report);
    form.inert = false;
  };
}

/** Starts again as whoever is signed in now. */
function start() {
  const { user } = commons.auth;
  $("#name").textContent = user?.email.split("@")[0];
  $("#sign-in").hidden = Boolean(user);
  $("#account").hidden = $("#upload").hidden = !user;
  $("#gallery").ariaBusy = "true";
  [...cards.keys()].forEach(removeCard);
  watching.abort();
  watching = new AbortController();
  watch().catch((error) => error.reason === "signed_out" || report(error));
}

onSubmit($("#sign-in"), (form, method) => commons.auth[method](Object.fromEntries(form)));
onSubmit($("#upload"), uploadPhoto);
$("#sign-out").onclick = () => commons.auth.signOut().catch(report);
$("#search").oninput = () => search().catch(report);
commons.auth.onChange(start);
start();

// This tells type checkers that the file is a module.
export {};
