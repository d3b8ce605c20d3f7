import * as z from "zod";

export function observe(): never {
  throw new Error(z.string().parse("out of tea"));
}
