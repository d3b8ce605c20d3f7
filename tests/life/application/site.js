/* global __HEALTH__ */
import { begin, line, read, write } from "./shared.js";

export default {
  async fetch(request) {
    if (request.method === "GET") return Response.json("__TITLE__ __WEIGHT__", { status: __HEALTH__ });
    const { n } = await request.json();
    const record = await read(n);
    await begin("visitor", n);
    await write(line("visitor", record));
    return Response.json({});
  },
};
