import Anthropic from "@anthropic-ai/sdk";
import { createClient } from "@supabase/supabase-js";
import { AwsClient } from "aws4fetch";
import axios from "axios";
import ky from "ky";

export async function observe({ body: { server } }) {
  const aws = new AwsClient({ accessKeyId: "id", secretAccessKey: "hush", service: "s3", region: "eu-north-1" });
  const signed = await aws.sign(`${server}/a b`, { method: "PUT", body: "tea", aws: { datetime: "20260701T120000Z" } });
  const anthropic = new Anthropic({ apiKey: "sk-1", baseURL: server });
  const supabase = createClient(server, "key", { realtime: { transport: class {} }, auth: { autoRefreshToken: false } });
  return {
    aws: signed.headers.get("authorization"),
    anthropic: await anthropic.messages.create({ model: "small", max_tokens: 9, messages: [{ role: "user", content: "Hej" }] }),
    supabase: (await supabase.from("teas").insert({ name: "Assam" }).select()).data,
    axios: (await axios.post(`${server}/axios`, { a: "é" })).data,
    ky: await ky.post(`${server}/ky`, { json: { a: "é" }, searchParams: { b: 1 } }).json(),
  };
}
