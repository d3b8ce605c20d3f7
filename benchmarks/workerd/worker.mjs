// The benchmark's functions and counter, for workerd.

/** @typedef {{get(key: string): Promise<number | undefined>, put(key: string, value: number): Promise<void>}} Storage */

export class Counter {
  /** @param {{storage: Storage}} state */
  constructor(state) {
    this.storage = state.storage;
  }

  /** @param {Request} request */
  async fetch(request) {
    const amount = await request.json();
    const count = ((await this.storage.get("count")) ?? 0) + amount;
    await this.storage.put("count", count);
    return Response.json(count);
  }
}

export default {
  /**
   * @param {Request} request
   * @param {{COUNTERS: {getByName(name: string): Counter}}} env
   */
  async fetch(request, env) {
    const [kind, name] = request.url.split("/").slice(3);
    if (kind === "counter") return env.COUNTERS.getByName(name).fetch(request);
    if (name === "waiting") await new Promise((resolve) => setTimeout(resolve, 200));
    return Response.json({ done: true });
  },
};
