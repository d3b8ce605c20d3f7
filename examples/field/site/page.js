// The page. The rules in commons.toml, and not this code, decide what a user may see and do.

import { checks, commons, jobs, members, signOut, store } from "./device.js";
import { $, act, button, element, fill, report, span } from "./dom.js";

/** @import { Row } from "./dom.js" */

/** The office's work needs a connection. @type {Row[]} */
const [db, api] = [commons.db, commons.service("field-api")];
const table = "field/jobs";

const openJob = () => decodeURIComponent(location.hash.slice(1));
/** Closes the stream that has each name. @type {Map<string, AbortController>} */
const streams = new Map();
/** The user's membership. @type {Row | undefined} */
let me;
/** The links to the files of the open job, by their ids. @type {Map<string, string>} */
let links = new Map();

/** @param {string} name @param {Row[]} rows */
function offer(name, rows) {
  const select = $(`select[name=${name}]`);
  select.replaceChildren(...rows.map(({ id, name }) => element("option", { value: id, selected: id === select.value }, name)));
}

/**
 * Calls `show` with a page of records whenever it changes, while there is a connection. The stream replaces an earlier one of the same name.
 * @param {string} name @param {Row} request @param {(records: Row[]) => unknown} show
 */
function follow(name, request, show) {
  const stream = new AbortController();
  streams.get(name)?.abort();
  streams.set(name, stream);
  const run = async () => {
    for await (const { records } of await db.watchPage({ limit: 100, ...request }, { signal: stream.signal })) await show(records);
  };
  /** @type {() => Promise<void>} */
  const keepRunning = () => run().catch((error) => (error.reason === "no_answer" ? keepRunning() : report(error)));
  void keepRunning();
}

function showJobs() {
  const own = jobs.toArray.filter(({ org }) => org === me?.org).sort((one, other) => other.number.localeCompare(one.number, "en", { numeric: true }));
  $("#total").textContent = own.length;
  fill("#jobs", own, ({ id, number, title }) => [
    element("a", { href: `#${encodeURIComponent(id)}` }, `${number} ${title}`),
    me?.role === "office" && button("Delete", title, () => db.delete({ table, id })),
  ]);
  showJob();
}

/** The history also has the deletions that have been undone, so only the latest change of each job counts. */
async function showDeletedJobs() {
  /** @type {{ changes: Row[] }} */
  const { changes } = me?.role === "office" ? await db.history({ table }) : { changes: [] };
  const deletions = changes.filter((change) => change.op === "delete" && change === changes.find(({ id }) => id === change.id));
  fill("#deleted", deletions, ({ id, old }) => [span(`${old.number} ${old.title}`), button("Restore", old.title, () => db.undelete({ table, id }))]);
}

/** A photo that has not been sent is shown from the device. @param {Row & { id: string }} photo */
function thumbnail({ id, name }) {
  const [url, blob] = [links.get(id), store.blob({ id })];
  if (url) return element("a", { href: url }, element("img", { src: `${url}&w=200&h=200&fit=cover`, alt: name }));
  if (!blob) return span(`${name} `);
  const src = URL.createObjectURL(blob);
  return element("img", { src, alt: `${name} (unsent)`, onload: () => URL.revokeObjectURL(src) });
}

function showJob() {
  const job = me && jobs.get(openJob());
  $("#job").hidden = !job;
  const { id, number, title, photos = [], report: pdf } = /** @type {Row} */ (job ?? {});
  $("#title").textContent = job ? `${number} ${title}` : "Job";
  $("#photos").replaceChildren(...photos.map(thumbnail));
  const send = () => api.sendReport({ id }).then(() => ($("#message").textContent = "The report is on its way."));
  $("#report").replaceChildren(...(links.has(pdf?.id) ? [element("a", { href: links.get(pdf.id) }, pdf.name), " ", button("Mail", pdf.name, send)] : []));
  showChecks();
}

/** Shows the parts of the open job that need a connection. @param {Row[]} page */
async function showLinksAndHistory([job]) {
  links = new Map([job?.photos ?? [], job?.report ?? []].flat().map(({ id, url }) => [id, url]));
  showJob();
  if (!job || me?.role !== "office") return;
  /** @type {{ changes: Row[] }} */
  const { changes } = await db.history({ table, id: job.id });
  fill("#history", changes, ({ op, user, at, old, new: now }) => {
    const author = members.toArray.find((member) => member.user === user)?.name ?? "A former member";
    const what = op === "update" ? `changed ${Object.keys({ ...old, ...now }).sort().join(", ")}` : `${op}d the job`;
    return [span(`${author} ${what}`), element("small", {}, new Date(at).toLocaleString())];
  });
}

function showChecks() {
  const own = checks.toArray.filter(({ job }) => job === openJob()).sort((one, other) => one.position - other.position);
  fill("#checks", own, ({ id, text, done, _unsent }) => {
    const onchange = () => checks.update(String(id), (check) => void (check.done = !done));
    return [element("label", {}, element("input", { type: "checkbox", checked: done, onchange }), ` ${text}`), _unsent && element("small", {}, "unsent")];
  });
}

/** @param {Row} customer */
async function exportCustomer({ id, name }) {
  const lines = [];
  for await (const item of await api.exportCustomer({ id })) lines.push(`${JSON.stringify(item)}\n`);
  const href = URL.createObjectURL(new Blob(lines));
  element("a", { href, download: `${name}.jsonl` }).click();
  URL.revokeObjectURL(href);
}

/** @param {Row} customer */
async function eraseCustomer({ id, name }) {
  if (!confirm(`Erase ${name} with all their jobs and files? This cannot be undone.`)) return;
  await api.eraseCustomer({ id });
  await showDeletedJobs();
}

/** @param {Row[]} customers */
function showCustomers(customers) {
  offer("customer", customers);
  fill("#customers", customers, (one) => [span(one.name), button("Export", one.name, () => exportCustomer(one)), button("Erase", one.name, () => eraseCustomer(one))]);
}

function showMembers() {
  const own = members.toArray.filter(({ org }) => org === me?.org).sort((one, other) => one.name.localeCompare(other.name));
  offer("assignee", own.filter(({ role }) => role === "technician"));
  fill("#members", own, ({ id, name, role }) => [
    span(`${name} (${role})`),
    role === "applicant" && button("Admit", name, () => db.update({ table: "field/members", id, record: { role: "technician" } })),
    role !== "office" && button("Remove", name, () => db.delete({ table: "field/members", id })),
  ]);
}

function followJob() {
  streams.get("job")?.abort();
  $("#history").replaceChildren();
  showJob();
  if (me && openJob()) follow("job", { table, id: openJob(), links: ["photos", "report"] }, showLinksAndHistory);
}

/** Shows the firm of whoever is signed in now. */
function showFirm() {
  const [{ user }, before] = [commons.auth, me];
  me = members.toArray.find((member) => member.user === user?.id);
  [$("#sign-in").hidden, $("#sign-out").hidden, $("#join").hidden] = [Boolean(user), !user, !user || Boolean(me)];
  $("#waiting").hidden = me?.role !== "applicant";
  $("#firm").hidden = !me || me.role === "applicant";
  $("#code").textContent = me?.org ?? "";
  document.body.classList.toggle("in-office", me?.role === "office");
  showMembers();
  if (me?.id === before?.id && me?.role === before?.role) return;
  for (const stream of streams.values()) stream.abort();
  for (const form of document.forms) form.reset();
  showCustomers([]);
  $("#deleted").replaceChildren();
  showJobs();
  followJob();
  if (me?.role !== "office") return;
  const ofFirm = { query: "org == $org", params: { org: me.org } };
  follow("deleted", { table, ...ofFirm, fields: ["id"], total: true }, showDeletedJobs);
  follow("customers", { table: "field/customers", ...ofFirm, orderBy: "name" }, showCustomers);
}

/** @param {Row} fields @param {string} choice */
function join({ name, firm }, choice) {
  if (choice === "apply") return db.create({ table: "field/members", record: { org: firm.trim(), name, role: "applicant" } });
  const org = crypto.getRandomValues(new BigUint64Array(2)).join("");
  return commons.transaction("field", (/** @type {Row} */ tx) => {
    tx.create("orgs", { id: org, name: firm });
    tx.create("members", { org, name, role: "office" });
  });
}

/** The photos wait on the device until there is a connection. Each is an edit of its own, so that one that is refused takes no other along. */
async function addPhotos() {
  for (const photo of [...$("[name=photos]").files].map((file) => store.attach(file))) {
    await jobs.update(openJob(), (job) => void (job.photos = [...(job.photos ?? []), photo])).isPersisted.promise;
  }
}

async function uploadReport() {
  const [[report], bar] = [$("[name=report]").files, $("progress")];
  /** @param {{ loaded: number, total: number }} progress */
  const onProgress = ({ loaded, total }) => Object.assign(bar, { hidden: false, max: total, value: loaded });
  await db.update({ table, id: openJob(), record: { report } }, { onProgress }).finally(() => (bar.hidden = true));
}

/** What each form does. @type {Record<string, (fields: Row, choice: string) => Promise<unknown>>} */
const FORMS = {
  "sign-in": (fields, choice) => commons.auth[choice === "signUp" ? "signUp" : "signIn"]({ email: fields.email, password: fields.password }),
  "new-customer": (fields) => db.create({ table: "field/customers", record: { ...fields, org: me?.org } }),
  "new-job": (fields) => db.create({ table, record: { ...fields, org: me?.org } }),
  "new-check": ({ text }) => checks.insert({ id: crypto.randomUUID(), text, done: false, position: Date.now(), org: me?.org, job: openJob() }).isPersisted.promise,
  "new-photos": addPhotos,
  "new-report": uploadReport,
  join,
};

document.onsubmit = (event) => {
  event.preventDefault();
  const form = /** @type {HTMLFormElement} */ (event.target);
  const [fields, choice] = [Object.fromEntries(new FormData(form)), event.submitter?.getAttribute("value") ?? ""];
  form.inert = true;
  act(() => FORMS[form.id](fields, choice).then(() => form.reset()).finally(() => (form.inert = false)));
};
$("#sign-out").onclick = () => act(signOut);
onhashchange = followJob;
commons.auth.onChange(showFirm);
members.subscribeChanges(showFirm, { includeInitialState: true });
jobs.subscribeChanges(showJobs, { includeInitialState: true });
checks.subscribeChanges(showChecks, { includeInitialState: true });
showFirm();
