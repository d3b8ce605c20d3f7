import OpenAI, { toFile } from "openai";

export async function observe({ body }) {
  const client = new OpenAI({ apiKey: "sk-1", baseURL: `${body.server}/v1` });
  const request = { model: "small", messages: [{ role: "user", content: "Hej" }] };
  const plain = await client.chat.completions.create(request);
  const pieces = [];
  for await (const chunk of await client.chat.completions.create({ ...request, stream: true })) {
    pieces.push(chunk.choices[0].delta.content);
  }
  const file = await client.files.create({ file: await toFile(new TextEncoder().encode("tea"), "a.txt"), purpose: "batch" });
  return { plain: plain.choices[0].message.content, pieces, file };
}
