/** Fills a shelf quickly, and counts what its reads cost. */
import type { Outcome } from "../../../src/base/failure.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { valueOf } from "../consensus/register-cluster.js";
import type { Shelf } from "./shelf.js";

export const ORDERED = ["ordered", "ordered-consistent"] as const;
type Name = readonly [key: string, sort?: string];

export const sortOf = (at: number): string => String(at).padStart(5, "0");
export const items = (key: string, length: number): Name[] => Array.from({ length }, (_, at) => [key, sortOf(at)]);
export const keys = (prefix: string, length: number): Name[] =>
  Array.from({ length }, (_, at) => [prefix + sortOf(at)]);

export function writeAll(
  shelf: Shelf,
  names: readonly Name[],
  value?: string,
  more: Partial<PutCommand> = {},
  by = "n1",
): void {
  for (let from = 0; from < names.length; from += 200) {
    const some = names.slice(from, from + 200);
    const outcomes = [] as Outcome<unknown>[];
    for (const name of some)
      shelf.cluster.begin(by, "", value, (each) => outcomes.push(each), { id: shelf.keyOf(...name).id, ...more });
    shelf.cluster.timeline.until(() => outcomes.length === some.length, 5_000, "the writes");
    outcomes.forEach(valueOf);
  }
}

/** What all members read, and how long it takes. A round trip takes 2 ms. */
export function workOf({ cluster }: Shelf, run: () => void) {
  const work = { records: 0, entries: 0, seeks: 0, ms: -cluster.timeline.nowMs };
  const stores = [...cluster.members.values()].map(({ storage }) => storage);
  for (const storage of stores) {
    const get = storage.get.bind(storage);
    const peek = storage.peek.bind(storage);
    const range = storage.range.bind(storage);
    work.records -= storage.visited;
    storage.get = (key, done) => (work.records++, get(key, done));
    storage.peek = (key) => (storage.readDelayMs === 0 && work.records++, peek(key));
    storage.range = (span, limit, done) =>
      range(span, limit, (found) => (work.seeks++, (work.entries += found?.length ?? 0), done(found)));
  }
  run();
  for (const storage of stores) {
    work.records += storage.visited;
    for (const method of ["get", "peek", "range"]) Reflect.deleteProperty(storage, method);
  }
  return { ...work, ms: work.ms + cluster.timeline.nowMs };
}
