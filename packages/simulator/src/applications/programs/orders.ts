/**
 * Orders whose lines have a `sku`. It is their id only while none repeats, so the list has ids in some versions and none in others.
 * Lines with the same `sku` are one element to the oracle, because the merge may take them for one.
 */
import type { Rng } from "@kvorum/core";
import { traceIn, type Trace } from "../oracle/traces.js";
import { numberedIn, numbering, type Application } from "./application.js";
import { edit, placeIn } from "./editing.js";

interface Line {
  readonly sku: string;
  note: Trace;
}

interface Order {
  readonly lines: Line[];
}

export function orders(): Application<Order> {
  const next = numbering();
  let skus = 0;
  const lineOf = (sku: string): Line => ({ sku, note: traceIn(sku, next("note")) });
  // Two users who added the same sku at once would add one line, by design. So each user adds only skus of their own.
  const newLine = (owner: string): Line => lineOf(`${owner}.${++skus}`);
  const change = ({ lines }: Order, owner: string, rng: Rng): void => {
    const action = rng.pick(["add", "add", "add", "add", "repeat", "correct", "correct", "remove"]);
    const own = lines.filter(({ sku }) => sku.startsWith(`${owner}.`));
    const repeated = lines.filter((line) => lines.some((other) => other !== line && other.sku === line.sku));
    if (repeated.length > 0 && rng.chance(0.3)) lines.splice(lines.indexOf(rng.pick(repeated)), 1);
    else if (action === "repeat" && own.length > 0) lines.push(lineOf(rng.pick(own).sku));
    else if (action === "remove" && lines.length > 0) lines.splice(rng.below(lines.length), 1);
    else if (action === "correct" && lines.length > 0) {
      const line = rng.pick(lines);
      line.note = lineOf(line.sku).note;
    } else lines.splice(placeIn(lines, rng), 0, newLine(owner));
  };
  return {
    bucket: "orders",
    settings: {},
    keys: ["office", "canteen"],
    showsInsertions: true,
    pauseMs: 1_100,
    tracesIn: numberedIn,
    create: (user, key) =>
      user.replace(key, { lines: key === "office" ? [newLine(user.name), newLine(user.name)] : [] }),
    visit: (user, key, rng) =>
      edit(user, key, rng, { change: (draft) => change(draft, user.name, rng), blank: { lines: [] } }),
  };
}
