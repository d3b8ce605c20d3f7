import * as z from "zod";

const Order = z.object({
  email: z.email(),
  site: z.url(),
  at: z.coerce.date(),
  file: z.file().max(2).optional(),
  items: z.array(z.object({ count: z.number().int().positive() })).min(1),
});

export function observe() {
  const good = { email: "ann@example.com", site: "https://example.com", at: "2026-07-01", items: [{ count: 2 }] };
  const bad = Order.safeParse({ email: "ann", site: "no", at: "never", file: new File(["tea"], "a"), items: [{ count: -1 }] });
  return { good: Order.parse(good), bad: bad.error?.issues.map(({ path, message }) => [path, message]) };
}
