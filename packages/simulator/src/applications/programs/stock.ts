/**
 * Products whose stock has the rule `sum`. Tills sell, and the office sets the number in a stocktake. A stocktake sets a multiple of 2^46, and
 * sale number i takes 3^i. So a number says from which stocktake it stems, and how often each sale counts in it.
 */
import type { Application } from "./application.js";
import type { Trace } from "../oracle/traces.js";

interface Product {
  readonly stock: number;
}

const UNIT = 2 ** 46;
/** None is the sum or the difference of two others. */
const COUNTS = [3, 7, 13, 22, 37, 55, 97];
/** With more, the sales would add up to a unit. */
const SALES_MAX = 28;

export function stock(): Application<Product> {
  const keys = ["lamp", "pen"];
  const sales = new Map<string, number>();
  const stocktakes = new Map<string, number>();
  const next = (counts: Map<string, number>, key: string): number =>
    (counts.set(key, (counts.get(key) ?? 0) + 1).get(key) as number) - 1;
  return {
    bucket: "stock",
    settings: { merge: { "/stock": "sum" } },
    keys,
    showsInsertions: false,
    pauseMs: 1_300,
    tracesIn: tracesInStock,
    create: (user, key) => user.replace(key, { stock: stocktake(next(stocktakes, key)) }),
    async visit(user, key, rng) {
      if (rng.chance(0.08)) {
        const seen = await user.get(key);
        const at = next(stocktakes, key);
        return at < COUNTS.length && user.replace(key, { stock: stocktake(at) }, { seen });
      }
      const at = next(sales, key);
      const how = rng.pick(["update", "update", "patch", "patch", "put", "put", "put"]);
      if (at >= SALES_MAX) return undefined;
      const sold = (product: Product): Product => ({ stock: product.stock - sale(at) });
      if (how === "update") return user.update(key, (product) => product && sold(product));
      if (how === "patch") return user.patch(key, { increment: { "/stock": -sale(at) } }, `sale ${at}`);
      const opened = await user.get(key);
      await user.think(rng.below(2_000));
      if (opened === undefined || !(await user.save(opened, sold(opened.value))) || !user.reusesContext())
        return undefined;
      // The till goes back to the page that it had read, and sells from there once more.
      const again = next(sales, key);
      return again < SALES_MAX && user.save(opened, { stock: opened.value.stock - sale(again) });
    },
  };
}

export function stocktake(at: number): number {
  return (COUNTS[at] as number) * UNIT;
}

export function sale(at: number): number {
  return 3 ** at;
}

export function tracesInStock(value: unknown): Trace[] {
  if (typeof value === "object" && value !== null) return Object.values(value).flatMap(tracesInStock);
  if (value === undefined) return [];
  const count = Math.ceil(Number(value) / UNIT);
  const digits = (count * UNIT - Number(value)).toString(3).split("").reverse().map(Number);
  // A till that finds no product increments from 0.
  const isKnown = Number.isSafeInteger(value) && digits.length <= SALES_MAX && (count === 0 || COUNTS.includes(count));
  if (!isKnown) return [`the number ${JSON.stringify(value)}`];
  const sold = digits.flatMap((times, at) => Array.from({ length: times }, () => `sale ${at}`));
  return count === 0 ? sold : [`stocktake ${COUNTS.indexOf(count)}`, ...sold];
}
