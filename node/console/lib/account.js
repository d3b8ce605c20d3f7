// Lets an operator work in another account, with a short-lived token of that account. The choice lasts for this tab.

import { call, send, session } from "./api.js";
import { h, href } from "./dom.js";
import { dialog, field, notice, select } from "./widgets.js";

/**
 * @typedef {object} Choice
 * @property {string} account
 * @property {{ id: string, secret: string, created: number }[]} tokens Those that were made for it, the newest first.
 */

const KEY = "commons.account";
const LIFETIME_MS = 15 * 60_000;
const RENEW_AFTER_MS = 10 * 60_000;
/** The cluster and its accounts are always managed with the operator's own token. */
const SERVICE_PATH = /^\/v1\/(?!account\/|_\/)|^\/console\/installations$/;

/** @type {Promise<string> | undefined} */
let renewing;
let isSwitching = false;

/** @returns {Choice | null} */
const stored = () => JSON.parse(sessionStorage.getItem(KEY) ?? "null");
/** @param {Choice} choice */
const store = (choice) => sessionStorage.setItem(KEY, JSON.stringify(choice));
/** @param {Choice | null} choice */
const unexpired = (choice) => choice?.tokens.filter(({ created }) => Date.now() - created < LIFETIME_MS) ?? [];

/** Returns the account that the operator has switched to, if any. */
export const chosenAccount = () => stored()?.account;

/** @param {string | null} secret */
export const isChosenToken = (secret) => Boolean(stored()?.tokens.some((token) => token.secret === secret));

/**
 * Returns the token for a request. If the chosen account cannot get one, this fails: a call that is meant for that
 * account must never run in the operator's own.
 * @param {string} path
 * @returns {Promise<string | null>}
 */
export async function tokenFor(path) {
  if (!SERVICE_PATH.test(path)) return session.token;
  if (isSwitching) return new Promise(() => {});
  const choice = stored();
  if (!choice) return session.token;
  const [newest] = choice.tokens;
  if (newest && Date.now() - newest.created < RENEW_AFTER_MS) return newest.secret;
  return (renewing ??= renew(choice.account).finally(() => (renewing = undefined)));
}

/** @param {string} account */
async function renew(account) {
  const token = await createToken(account);
  if (chosenAccount() !== account) throw new Error(`The console has left the account ${account}.`);
  // The previous token is left to expire, because a request or a stream may still use it.
  store({ account, tokens: [token, ...unexpired(stored())] });
  return token.secret;
}

/** @param {string} account */
async function createToken(account) {
  const request = { account, description: "An operator in the console", scopes: ["*"], ttl: LIFETIME_MS / 1000 };
  const { secret, token } = await call("account/CreateToken", request);
  return { id: token.id, secret, created: Date.now() };
}

/**
 * Forgets a token that the node has refused, so that the next request gets a new one.
 * @param {string} secret
 */
export function forgetToken(secret) {
  const choice = stored();
  if (choice) store({ ...choice, tokens: choice.tokens.filter((token) => token.secret !== secret) });
}

/**
 * Revokes the tokens of a choice. If that fails, they still expire within minutes.
 * @param {Choice | null} choice
 */
function revoke(choice) {
  return Promise.allSettled(unexpired(choice).map(({ id }) => {
    const options = { body: { account: choice?.account, id }, token: session.token, signal: AbortSignal.timeout(5000) };
    return send("/v1/account/RevokeToken", options);
  }));
}

/** Forgets the choice and revokes its tokens. Call it before the operator's own token is forgotten. */
export function leaveAccount() {
  const choice = stored();
  sessionStorage.removeItem(KEY);
  return revoke(choice);
}

/**
 * @param {string} account
 * @param {string} page The page to show afterwards.
 */
export async function switchAccount(account, page) {
  const own = (await call("account/Whoami")).account;
  const choice = account === own ? null : { account, tokens: [await createToken(account)] };
  // Nothing that the page has begun in one account may continue in another, so the page is loaded again, and its
  // requests are held back until then.
  const previous = stored();
  isSwitching = true;
  if (choice) store(choice);
  else sessionStorage.removeItem(KEY);
  await revoke(previous);
  history.replaceState(null, "", href(page));
  location.reload();
}

/**
 * @param {string} current
 * @param {string} page
 */
export async function switchDialog(current, page) {
  const title = "Switch account";
  const [names, problem] = await accountNames("").then((names) => [names], (error) => [[], error]);
  const content = problem ? notice("bad", problem.message, problem.body?.hint) : [
    field("Account", select(names.map((/** @type {string} */ name) => [name, name]), { name: "account", value: current })),
    h("p.muted", "The console creates a token of that account, which the audit log records, and revokes it when you leave."),
  ];
  const submit = (/** @type {{ account: string }} */ { account }) => switchAccount(account, page);
  dialog({ title, content, action: "Switch", danger: false, submit: !problem && submit });
}

/**
 * @param {string} after
 * @returns {Promise<string[]>}
 */
async function accountNames(after) {
  /** @type {{ accounts: { account: string, deleted: boolean }[], cursor: string }} */
  const { accounts, cursor } = await call("account/List", { limit: 1000, cursor: after });
  const names = accounts.filter((row) => !row.deleted).map((row) => row.account);
  return cursor ? names.concat(await accountNames(cursor)) : names;
}
