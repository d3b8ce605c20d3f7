import { Suspense, use } from "react";
import { renderToReadableStream } from "react-dom/server.edge";

function Price({ amount }: { amount: Promise<number> }) {
  return <b>{use(amount).toLocaleString("de-DE", { style: "currency", currency: "EUR" })}</b>;
}

export async function observe() {
  let settle = (amount: number): void => void amount;
  const amount = new Promise<number>((resolve) => (settle = resolve));
  const stream = await renderToReadableStream(
    <main>
      <h1>{"Tea & <cake>"}</h1>
      <Suspense fallback="…">
        <Price amount={amount} />
      </Suspense>
    </main>,
  );
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  const shell = (await reader.read()).value;
  settle(1234.5);
  let rest = "";
  for (let next = await reader.read(); !next.done; next = await reader.read()) rest += next.value;
  return { shell, rest };
}
