/** When a member may write states that release 0.1 cannot read (I279). */
import { expect, it } from "vitest";
import { adminKey, upgradedKey } from "../../../src/node/membership/facts.js";
import { StateFormat } from "../../../src/node/membership/state-format.js";

/** Two members, of which only the first is known to be upgraded. `stored` has the facts that survive a restart. */
function started(stored: string[]) {
  const current = new Set([1]);
  const watches = new Map<string, () => void>();
  const facts = {
    isCurrent: (instance: number) => current.has(instance),
    entries: (prefix: string) => stored.filter((key) => key === prefix),
    publish: (key: string) => stored.push(key),
    watch: (prefix: string, changed: () => void) => watches.set(prefix, changed),
  };
  const format = new StateFormat(facts as never, { members: () => [{ instance: 1 }, { instance: 2 }] } as never);
  return { format, current, tell: (key: string) => watches.get(key)?.() };
}

it("remembers across a restart that all were upgraded, although a member is not heard of", () => {
  const stored: string[] = [];
  const { format, current, tell } = started(stored);
  expect([format.isKnownToAll, stored]).toEqual([false, []]);
  current.add(2);
  tell(adminKey);
  expect(stored).toEqual([upgradedKey]);
  expect(started(stored).format.isKnownToAll).toBe(true);
});

it("believes another member that has seen it", () => {
  const { format, tell } = started([]);
  tell(upgradedKey);
  expect(format.isKnownToAll).toBe(true);
});
