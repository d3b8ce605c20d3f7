import type { Handlers } from "./commons.js";

const INSTRUCTIONS = "Answer the question briefly, using only the passages. If they do not contain the answer, say so.";

/** Yields the passages that are nearest to the question, and then the model's answer piece by piece. */
export const Ask: Handlers["Ask"] = async function* ({ question }, { asUser }) {
  // The read rule applies to `asUser`, so the model never sees a passage that the caller may not read.
  const { records, scores = [] } = await asUser.db.search({ table: "desk/passages", near: question, limit: 3 });
  const sources = records.map(({ title, text }, at) => ({ title, text, score: scores[at] }));
  yield { sources };
  if (sources.length === 0) return;

  const passages = sources.map(({ title, text }) => `${title}: ${text}`).join("\n\n");
  const prompt = `${passages}\n\nQuestion: ${question}`;
  for await (const { words, partial } of await commons.ai.stream({ system: INSTRUCTIONS, prompt, temperature: 0 })) {
    // The last item repeats the whole answer.
    if (partial) yield { text: words.join("") };
  }
};
