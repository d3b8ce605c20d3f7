// A stand-in for a carrier's API. It books a parcel for every request, unless the order has no address.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";

let parcels = 0;

createServer(async (request, response) => {
  const { order, address } = await text(request).then(JSON.parse).catch(() => ({}));
  if (!address) return response.writeHead(422).end();
  console.log(`parcel ${++parcels} for ${order}`);
  response.end(JSON.stringify({ parcel: `P-${parcels}` }));
}).listen(3000, "127.0.0.1");
