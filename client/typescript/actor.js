// Makes the object that stands for one actor. Functions use this file too, so it imports nothing.

/**
 * @typedef {(endpoint: "Call" | "Send", request: object, options?: object) => Promise<any>} ActorCall
 */

/** JavaScript itself asks any object for these, for example in `await` and `JSON.stringify`. */
const NOT_METHODS = ["then", "toJSON"];

/**
 * Returns an object with `call`, `send` and `more`. Any other property calls the actor's method of that name.
 * @param {ActorCall} post
 * @param {string} className
 * @param {string} key
 * @param {object} [more]
 */
export function actorProxy(post, className, key, more) {
  const actor = { class: className, key };
  /** @type {(method: string, args?: unknown, options?: object) => Promise<unknown>} */
  const call = async (method, args, options) => (await post("Call", { ...actor, method, args }, options)).result;
  /** @type {(method: string, args?: unknown, options?: object) => Promise<void>} */
  const send = async (method, args, options) => void (await post("Send", { ...actor, method, args }, options));
  return new Proxy({ call, send, ...more }, {
    get: (own, name) => (typeof name === "symbol" || name in own || NOT_METHODS.includes(name) ? Reflect.get(own, name) : call.bind(null, name)),
  });
}
