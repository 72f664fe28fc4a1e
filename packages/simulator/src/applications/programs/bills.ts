/** Bills to which waiters append the same few items. Nothing tells one beer from another, so two bills can be equal as a whole. */
import type { Application } from "./application.js";
import { edit } from "./editing.js";

interface Bill {
  readonly lines: (string | { readonly item: string })[];
}

const ITEMS = ["beer", "beer", "beer", "water"];
/** Each bill gets only a few lines, so that both sides of a network partition often end with the same ones. */
const TABLES = 3;

export function bills(): Application<Bill> {
  const blank: Bill = { lines: [] };
  return {
    bucket: "bills",
    settings: {},
    keys: ["table", "bar", "terrace"].flatMap((place) => Array.from({ length: TABLES }, (_, at) => `${place}-${at}`)),
    showsInsertions: true,
    pauseMs: 2_000,
    tracesIn: () => [],
    alikeIn: ({ lines }) => lines.map((line) => (typeof line === "string" ? line : line.item)),
    // A bill on the terrace begins with its first line.
    create: async (user, key) => !key.startsWith("terrace") && user.replace(key, blank),
    visit(user, key, rng) {
      const change = ({ lines }: Bill): void => {
        const item = rng.pick(ITEMS);
        lines.push(key.startsWith("bar") ? item : { item });
      };
      return edit(user, key, rng, { change, blank });
    },
  };
}
