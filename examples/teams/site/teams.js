// The whole app. The rules in commons.toml, and not this code, decide who may see and change what.

// @ts-expect-error: `commons push` adds this file to the site.
import { commons } from "./commons.js";

/** @typedef {Record<string, any>} Row */

/** @type {(selector: string) => any} */
const $ = (selector) => document.querySelector(selector);
/** @type {Record<string, Map<string, Row>>} The records that the user may read, by table and id. */
const data = { teams: new Map(), members: new Map(), tasks: new Map(), comments: new Map(), attachments: new Map() };
let [ofUser, ofTeam] = [new AbortController(), new AbortController()];

/** The page's address names the open team and task, as in `#TEAM/TASK`. */
function opened() {
  const [team, task] = location.hash.slice(1).split("/").map(decodeURIComponent);
  return { team, task };
}
const address = (/** @type {string[]} */ ...ids) => `#${ids.map(encodeURIComponent).join("/")}`;
const newId = () => crypto.getRandomValues(new BigUint64Array(2)).join("");

/** @type {(table: string, record: Row) => Promise<unknown>} */
const create = (table, record) => commons.db.create({ table: `app/${table}`, record });
/** @type {(table: string, id: string, record: Row) => Promise<unknown>} */
const update = (table, id, record) => commons.db.update({ table: `app/${table}`, id, record });
/** @type {(table: string, id: string) => Promise<unknown>} */
const remove = (table, id) => commons.db.delete({ table: `app/${table}`, id });

/** @param {any} error */
function report(error) {
  if (error.name !== "AbortError" && error.reason !== "signed_out") $("#error").textContent = error.message;
}

/**
 * Keeps `data[table]` equal to the result of a query. The client reconnects by itself, to another node if it must.
 * @type {(table: string, query: Row, signal: AbortSignal) => Promise<void>}
 */
async function follow(table, query, signal) {
  const records = (data[table] = new Map());
  let isComplete = false;
  for await (const { op, id, record } of await commons.db.watch({ table: `app/${table}`, existing: true, ...query }, { signal })) {
    if (op === "truncate") records.clear();
    if (op === "delete") records.delete(id);
    if (op === "create" || op === "update") records.set(id, record);
    if (op === "truncate" || op === "sync") isComplete = op === "sync";
    if (isComplete) render();
  }
}

/** @type {(tag: string, properties: Row, ...children: any[]) => HTMLElement} */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children.filter(Boolean));
  return made;
}

/**
 * A list closes up under the pointer, so the second click of a double click would act on the next entry.
 * @type {(text: string, subject: string, action: () => Promise<unknown>) => HTMLElement}
 */
const button = (text, subject, action) =>
  element("button", { className: "quiet", ariaLabel: `${text} ${subject}`, onclick: (/** @type {MouseEvent} */ click) => click.detail < 2 && action().catch(report) }, text);

/** @type {(list: string, records: Row[], order: string, content: (record: Row) => unknown[]) => void} */
function show(list, records, order, content) {
  const focused = document.activeElement?.ariaLabel;
  const sorted = records.sort((a, b) => a[order].localeCompare(b[order]));
  $(list).replaceChildren(...sorted.map((record) => element("li", {}, ...content(record))));
  if (focused) [...$(list).querySelectorAll("[aria-label]")].find((control) => control.ariaLabel === focused)?.focus();
}

/** @type {(table: string, field: string, value: unknown) => Row[]} */
const where = (table, field, value) => [...data[table].values()].filter((record) => record[field] === value);

function render() {
  const [user, ids] = [commons.auth.user, opened()];
  if (!user) return;
  const team = data.teams.get(ids.team);
  const task = team && data.tasks.get(ids.task);
  const members = where("members", "team", team?.id);
  const [isOwner, isEditor] = [team?.owner === user.id, members.some((one) => one.user === user.id && one.role === "editor")];
  const author = (/** @type {Row} */ record) => members.find((one) => one.user === record.author)?.email ?? "A former member";
  /** @type {(text: string, href: string, isOpen: boolean) => HTMLElement} */
  const link = (text, href, isOpen) => element("a", { href, ariaLabel: text, ariaCurrent: isOpen ? "true" : null }, text);

  $("#board").hidden = $("#people").hidden = !team;
  $("#task").hidden = !task;
  $("#invite").hidden = $("#delete-team").hidden = !isOwner;
  $("#new-task").hidden = $("#attach").hidden = !isEditor;
  $("#team-name").textContent = team?.name;
  $("#task-title").textContent = task?.title;

  show("#teams", [...data.teams.values()], "name", (one) => [link(one.name, address(one.id), one === team)]);
  const invitations = [...data.members.values()].filter((one) => !one.user && one.email.toLowerCase() === user.email.toLowerCase());
  show("#invitations", invitations, "team_name", (one) => [
    element("span", {}, `Invitation to ${one.team_name}`),
    button("Accept", one.team_name, () => update("members", one.id, { user: user.id }).then(() => (location.hash = address(one.team)))),
    button("Decline", one.team_name, () => remove("members", one.id)),
  ]);
  show("#members", members, "email", (one) => {
    const [owns, otherRole] = [one.user === team?.owner, one.role === "editor" ? "viewer" : "editor"];
    return [
      element("span", {}, one.email, element("small", {}, owns ? "owner" : one.user ? one.role : `invited as ${one.role}`)),
      isOwner && !owns && button(`Make ${otherRole}`, one.email, () => update("members", one.id, { role: otherRole })),
      !owns && (isOwner || one.user === user.id) && button(isOwner ? "Remove" : "Leave", one.email, () => remove("members", one.id)),
    ];
  });
  show("#tasks", where("tasks", "team", team?.id), "created", (one) => {
    const onchange = () => update("tasks", one.id, { done: !one.done }).catch(report).finally(render);
    return [
      element("input", { type: "checkbox", ariaLabel: `Done: ${one.title}`, checked: one.done, disabled: !isEditor, onchange }),
      link(one.title, address(one.team, one.id), one === task),
      (isOwner || (isEditor && one.author === user.id)) && button("Delete", one.title, () => deleteTask(one)),
    ];
  });
  show("#comments", where("comments", "task", task?.id), "created", (one) => [
    element("span", {}, one.text, element("small", {}, author(one))),
    (isOwner || one.author === user.id) && button("Delete", one.text, () => remove("comments", one.id)),
  ]);
  show("#attachments", where("attachments", "task", task?.id), "created", (one) => [
    element("span", {}, one.name, element("small", {}, author(one))),
    button("Download", one.name, () => download(one)),
    isEditor && button("Delete", one.name, () => remove("attachments", one.id).then(() => deleteFile(one))),
  ]);
}

/**
 * The team and its owner's membership are one transaction, in which the second write's rule sees the first.
 * @param {Row} form
 */
async function createTeam({ name }) {
  const [id, { id: user, email }] = [newId(), commons.auth.user];
  const writes = [
    { op: "create", table: "teams", record: { id, name } },
    { op: "create", table: "members", record: { team: id, team_name: name, email, user, role: "editor" } },
  ];
  await commons.db.transact({ database: "app", writes });
  location.hash = address(id);
}

/** @param {Row} form */
async function attach({ file }) {
  const { team, task } = opened();
  const name = `teams/${team}/${newId()}`;
  await commons.space.create({ name, object: file });
  await create("attachments", { team, task, name: file.name, file: name });
}

/** @param {Row} attachment */
async function download({ name, file }) {
  const { url } = await commons.space.download({ name: file });
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${name} cannot be downloaded.`);
  const href = URL.createObjectURL(await response.blob());
  element("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/**
 * An editor of one team could name the file of another team in a record, so only this team's files are deleted.
 * @param {Row} attachment
 */
async function deleteFile({ team, file }) {
  if (file.startsWith(`teams/${team}/`)) await commons.space.delete({ name: file });
}

/**
 * The references delete the task's comments and attachment records, but not the files.
 * @param {Row} task
 */
async function deleteTask(task) {
  if (!confirm(`Delete “${task.title}” with its comments and attachments?`)) return;
  const attachments = where("attachments", "task", task.id);
  await remove("tasks", task.id);
  await Promise.all(attachments.map(deleteFile));
}

/** The files go first, because nobody has access to them once the team is gone. */
async function deleteTeam() {
  const { team } = opened();
  if (!confirm(`Delete “${data.teams.get(team)?.name}” with all its tasks and files?`)) return;
  for (;;) {
    /** @type {{ objects: Row[] }} */
    const { objects } = await commons.space.list({ prefix: `teams/${team}/` });
    if (!objects.length) break;
    await commons.space.deleteMany({ names: objects.map(({ name }) => name) });
  }
  await remove("teams", team);
  location.hash = "";
}

function followTeam() {
  ofTeam.abort();
  ofTeam = new AbortController();
  const query = { query: "team == $team", params: { team: opened().team } };
  const signal = AbortSignal.any([ofUser.signal, ofTeam.signal]);
  if (query.params.team) for (const table of ["tasks", "comments", "attachments"]) follow(table, query, signal).catch(report);
}

/** The token of the confirmation mail proves the address only if the user presents it while signed in. */
async function confirmAddress() {
  const token = new URLSearchParams(location.search).get("token");
  if (!token) return;
  await commons.user.verifyEmail({ token });
  history.replaceState(null, "", location.pathname);
  // Rules see the address within two seconds, and a stream keeps the address that it began with.
  await new Promise((resolve) => setTimeout(resolve, 2000));
}

/** Starts again as whoever is signed in now. */
async function start() {
  const { user } = commons.auth;
  ofUser.abort();
  const { signal } = (ofUser = new AbortController());
  for (const table of Object.keys(data)) data[table] = new Map();
  $("#email").textContent = user?.email;
  $("#sign-in").hidden = Boolean(user);
  $("#account").hidden = !user;
  $("#app").hidden = $("#confirm").hidden = true;
  if (!user) return;
  await confirmAddress().catch(report);
  const { account } = await commons.user.read({ id: user.id }, { signal });
  $(account.verified ? "#app" : "#confirm").hidden = false;
  if (!account.verified) return;
  for (const table of ["teams", "members"]) follow(table, {}, signal).catch(report);
  followTeam();
  render();
}

/** @type {(selector: string, action: (form: Row, button: string) => Promise<unknown>) => void} */
function onSubmit(selector, action) {
  const form = $(selector);
  form.onsubmit = async (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    $("#error").textContent = "";
    form.ariaBusy = "true";
    await action(Object.fromEntries(new FormData(form)), event.submitter?.getAttribute("value") ?? "").then(() => form.reset(), report);
    form.ariaBusy = null;
  };
}

onSubmit("#sign-in", async (credentials, method) => {
  await commons.auth[method](credentials);
  if (method === "signUp") await commons.user.sendVerificationEmail({});
});
onSubmit("#confirm", () => commons.user.sendVerificationEmail({}));
onSubmit("#new-team", createTeam);
onSubmit("#invite", (form) => create("members", { ...form, team: opened().team, team_name: data.teams.get(opened().team)?.name }));
onSubmit("#new-task", (form) => create("tasks", { ...form, team: opened().team }));
onSubmit("#new-comment", (form) => create("comments", { ...form, ...opened() }));
onSubmit("#attach", attach);
$("#delete-team").onclick = () => deleteTeam().catch(report);
$("#sign-out").onclick = () => commons.auth.signOut().catch(report);
addEventListener("hashchange", ({ oldURL }) => {
  if (new URL(oldURL).hash.split("/")[0] !== location.hash.split("/")[0] && commons.auth.user) followTeam();
  render();
});
commons.auth.onChange(() => start().catch(report));
start().catch(report);
