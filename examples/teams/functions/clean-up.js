// Deletes the comments and attachment records of a deleted task. It gets every change of the table `tasks`.

/** @type {{ commons: { call(service: string, endpoint: string, request: object): Promise<unknown> } }} */
const { commons } = /** @type {any} */ (globalThis);

export default {
  /** @type {(request: Request) => Promise<Response>} */
  async fetch(request) {
    const { op, id } = await request.json();
    if (op !== "delete") return new Response();
    for (const table of ["app/comments", "app/attachments"]) {
      await commons.call("db", "DeleteWhere", { table, query: "task == $task", params: { task: id } });
    }
    return new Response();
  },
};
