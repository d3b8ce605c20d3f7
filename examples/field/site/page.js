// The page. The rules in commons.toml, and not this code, decide what a user may see and do.

/** @typedef {Record<string, any>} Row */

// `commons push` adds this module to the site.
const { commons } = await import(new URL("commons.js", import.meta.url).href);
const [db, api] = [commons.db, commons.service("field-api")];
const table = "field/jobs";

/** @type {(selector: string) => any} */
const $ = (selector) => document.querySelector(selector);
const openJob = () => decodeURIComponent(location.hash.slice(1));
/** Closes the stream that has each name. @type {Map<string, AbortController>} */
const streams = new Map();
/** The user's membership. @type {Row | undefined} */
let me;

/** @param {Error & { reason?: string }} error */
function report(error) {
  if (error.name !== "AbortError" && error.reason !== "signed_out") $("#message").textContent = error.message;
}

/** @param {() => Promise<unknown>} action */
function act(action) {
  $("#message").textContent = "";
  action().catch(report);
}

/** @type {(tag: string, properties: Row, ...children: any[]) => HTMLElement} */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children.filter(Boolean));
  return made;
}

/** @type {(text: string, subject: string, action: () => Promise<unknown>) => HTMLElement} */
const button = (text, subject, action) => element("button", { ariaLabel: `${text} ${subject}`, onclick: () => act(action) }, text);
/** @type {(list: string, rows: Row[], parts: (row: Row) => any[]) => void} */
const fill = (list, rows, parts) => $(list).replaceChildren(...rows.map((row) => element("li", {}, ...parts(row))));
const span = (/** @type {string} */ text) => element("span", {}, text);

/** @param {string} name @param {Row[]} rows */
function offer(name, rows) {
  const select = $(`select[name=${name}]`);
  select.replaceChildren(...rows.map(({ id, name }) => element("option", { value: id, selected: id === select.value }, name)));
}

/**
 * Calls `show` with a page of records whenever it changes. The stream replaces an earlier one of the same name.
 * @param {string} name @param {Row} request @param {(records: Row[], total: number) => unknown} show
 */
function follow(name, request, show) {
  const stream = new AbortController();
  streams.get(name)?.abort();
  streams.set(name, stream);
  const run = async () => {
    for await (const { records, total } of await db.watchPage({ limit: 100, ...request }, { signal: stream.signal })) await show(records, total);
  };
  run().catch(report);
}

/** @param {Row[]} jobs @param {number} total */
async function showJobs(jobs, total) {
  $("#total").textContent = total;
  fill("#jobs", jobs, ({ id, number, title }) => [
    element("a", { href: `#${encodeURIComponent(id)}` }, `${number} ${title}`),
    me?.role === "office" && button("Delete", title, () => db.delete({ table, id })),
  ]);
  await showDeletedJobs();
}

/** The history also has the deletions that have been undone, so only the latest change of each job counts. */
async function showDeletedJobs() {
  /** @type {{ changes: Row[] }} */
  const { changes } = me?.role === "office" ? await db.history({ table }) : { changes: [] };
  const deletions = changes.filter((change) => change.op === "delete" && change === changes.find(({ id }) => id === change.id));
  fill("#deleted", deletions, ({ id, old }) => [span(`${old.number} ${old.title}`), button("Restore", old.title, () => db.undelete({ table, id }))]);
}

/** @param {Row[]} jobs */
async function showJob([job]) {
  $("#job").hidden = !job;
  if (!job) return;
  const { id, number, title, photos = [], report: pdf } = job;
  $("#title").textContent = `${number} ${title}`;
  /** @param {Row} photo */
  const thumbnail = ({ url, name }) => element("a", { href: url }, element("img", { src: `${url}&w=200&h=200&fit=cover`, alt: name }));
  $("#photos").replaceChildren(...photos.map(thumbnail));
  const send = () => api.sendReport({ id }).then(() => ($("#message").textContent = "The report is on its way."));
  $("#report").replaceChildren(...(pdf ? [element("a", { href: pdf.url }, pdf.name), " ", button("Mail", pdf.name, send)] : []));
  if (me?.role !== "office") return;
  const [{ changes }, { records: members }] = await Promise.all([db.history({ table, id }), db.read({ table: "field/members" })]);
  fill("#history", changes, ({ op, user, at, old, new: now }) => {
    const author = members.find((/** @type {Row} */ member) => member.user === user)?.name ?? "A former member";
    const what = op === "update" ? `changed ${Object.keys({ ...old, ...now }).sort().join(", ")}` : `${op}d the job`;
    return [span(`${author} ${what}`), element("small", {}, new Date(at).toLocaleString())];
  });
}

/** @param {Row[]} checks */
function showChecks(checks) {
  fill("#checks", checks, ({ id, text, done }) => {
    const onchange = () => act(() => db.update({ table: "field/checks", id, record: { done: !done } }));
    return [element("label", {}, element("input", { type: "checkbox", checked: done, onchange }), ` ${text}`)];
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

/** @param {Row[]} members */
function showMembers(members) {
  offer("assignee", members.filter(({ role }) => role === "technician"));
  fill("#members", members, ({ id, name, role }) => [
    span(`${name} (${role})`),
    role === "applicant" && button("Admit", name, () => db.update({ table: "field/members", id, record: { role: "technician" } })),
    role !== "office" && button("Remove", name, () => db.delete({ table: "field/members", id })),
  ]);
}

function followJob() {
  $("#job").hidden = true;
  for (const name of ["job", "checks"]) streams.get(name)?.abort();
  if (!me || !openJob()) return;
  follow("job", { table, id: openJob(), links: ["photos", "report"] }, showJob);
  follow("checks", { table: "field/checks", query: "job == $job", params: { job: openJob() } }, showChecks);
}

/** @param {Row[]} memberships */
function showFirm(memberships) {
  [me] = memberships;
  $("#join").hidden = Boolean(me);
  $("#waiting").hidden = me?.role !== "applicant";
  $("#firm").hidden = !me || me.role === "applicant";
  document.body.classList.toggle("in-office", me?.role === "office");
  if (!me) return;
  $("#code").textContent = me.org;
  const ofFirm = { query: "org == $org", params: { org: me.org } };
  follow("jobs", { table, ...ofFirm, orderBy: "number desc", total: true }, showJobs);
  follow("customers", { table: "field/customers", ...ofFirm, orderBy: "name" }, showCustomers);
  follow("members", { table: "field/members", ...ofFirm, orderBy: "name" }, showMembers);
  followJob();
}

/** Starts again as whoever is signed in now. */
function start() {
  const { user } = commons.auth;
  for (const stream of streams.values()) stream.abort();
  for (const list of document.querySelectorAll("ul")) list.replaceChildren();
  showFirm([]);
  [$("#sign-in").hidden, $("#sign-out").hidden, $("#join").hidden] = [Boolean(user), !user, true];
  if (user) follow("me", { table: "field/members", query: "user == $id", params: { id: user.id } }, showFirm);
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

async function upload() {
  const [photos, [report], bar] = [[...$("[name=photos]").files], $("[name=report]").files, $("progress")];
  /** @param {{ loaded: number, total: number }} progress */
  const onProgress = ({ loaded, total }) => Object.assign(bar, { hidden: false, max: total, value: loaded });
  await db.update({ table, id: openJob(), record: { report }, add: { photos } }, { onProgress }).finally(() => (bar.hidden = true));
}

/** What each form does. @type {Record<string, (fields: Row, choice: string) => Promise<unknown>>} */
const FORMS = {
  "sign-in": (fields, choice) => commons.auth[choice](fields),
  "new-customer": (fields) => db.create({ table: "field/customers", record: { ...fields, org: me?.org } }),
  "new-job": (fields) => db.create({ table, record: { ...fields, org: me?.org } }),
  "new-check": (fields) => db.create({ table: "field/checks", record: { ...fields, org: me?.org, job: openJob() } }),
  join,
  upload,
};

document.onsubmit = (event) => {
  event.preventDefault();
  const form = /** @type {HTMLFormElement} */ (event.target);
  const [fields, choice] = [Object.fromEntries(new FormData(form)), event.submitter?.getAttribute("value") ?? ""];
  form.inert = true;
  act(() => FORMS[form.id](fields, choice).then(() => form.reset()).finally(() => (form.inert = false)));
};
$("#sign-out").onclick = () => act(() => commons.auth.signOut());
onhashchange = followJob;
commons.auth.onChange(start);
start();

// This tells type checkers that the file is a module.
export {};
