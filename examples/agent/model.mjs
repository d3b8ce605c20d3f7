// A stand-in for a slow model. It calls every tool once, and then answers. Its argument is the delay in seconds.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

const seconds = Number(process.argv[2] ?? 60);

createServer(async (request, response) => {
  /** @type {{ messages?: object[], tools?: { function: { name: string } }[] }} */
  const { messages, tools } = await text(request).then(JSON.parse).catch(() => ({}));
  if (!messages || !tools) return response.writeHead(400).end();
  await setTimeout(seconds * 1000);
  const calls = tools.map(({ function: { name } }) => ({ id: name, type: "function", function: { name, arguments: "{}" } }));
  const reply = messages.length === 1 ? { content: null, tool_calls: calls } : { content: "We have looked into your order." };
  response.end(JSON.stringify({ choices: [{ message: { role: "assistant", ...reply } }] }));
}).listen(3000, "127.0.0.1");
