// tier: more
/** Retries of a client's write through any coordinators (I13, known disaster 6). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { InvariantError } from "../../src/base/assert.js";
import { formatDot } from "../../src/versions/actor.js";
import type { CausalContext } from "../../src/versions/context.js";
import { EMPTY_CONTEXT, contextOfAdopted } from "../../src/versions/context.js";
import { valued, versionsOf } from "../../src/versions/key-state.js";
import { merge } from "../../src/versions/merge.js";
import { marked } from "../../src/versions/operation.js";
import { compareStrings } from "../../src/versions/order.js";
import { count } from "../counts.js";
import { Replica, canon, decoded, encoded, operationOf, stepsArbitrary } from "./support.js";
import type { Step } from "./support.js";

/** In stamps. */
const HOUR = 3_600_000 * 1024;
const retry = operationOf(1);
const cluster = (): [Replica, Replica, Replica] => [new Replica(1), new Replica(2), new Replica(3)];
const known = (replica: Replica, operation = retry): string => {
  const found = replica.known(operation);
  return found?.kind === "same" ? formatDot(found.dot) : (found?.kind ?? "unknown");
};

describe("an operation is remembered with its sibling", () => {
  it("on every replica that has the state, also after another write replaced it", () => {
    const [a, b] = cluster();
    const { context } = a.put({ operation: retry });
    b.receive(a.state);
    expect(known(b)).toBe("000000000001.1.1:1");
    b.put({ context });
    expect(known(b)).toBe("000000000001.1.1:1");
    a.receive(b.state);
    expect(known(a)).toBe("000000000001.1.1:1");
    expect(canon(decoded(encoded(a.state)))).toBe(canon(b.state));
  });

  it("and a fallback passes on what its versions have replaced, so that the owner knows a duplicate", () => {
    for (const isFallback of [true, false]) {
      const [fallback, other, owner] = cluster();
      fallback.put({ operation: retry });
      other.put({ operation: retry });
      for (const number of [2, 3, 4])
        fallback.put({ operation: operationOf(number), context: fallback.read(), isFallback });
      owner.receive(fallback.state);
      owner.receive(other.state);
      expect(valued(owner.state)).toHaveLength(isFallback ? 1 : 2);
    }
  });

  it("the same id for another write is a mismatch, unless the first write is old", () => {
    const [a] = cluster();
    a.put({ operation: retry });
    const other = { id: retry.id, check: retry.check + 1n };
    expect(known(a, other)).toBe("mismatch");
    expect(a.known(other, 1e12)).toBeUndefined();
    expect(known(a, operationOf(2))).toBe("unknown");
  });

  it("a coordinator that knows the operation does not create another dot for it", () => {
    const [a] = cluster();
    const { context } = a.put({ operation: retry });
    expect(() => a.put({ operation: retry })).toThrow(InvariantError);
    a.put({ context });
    expect(() => a.put({ operation: retry })).toThrow(InvariantError);
  });

  it("a retry that finds the first attempt's dot returns the context of the lost answer", () => {
    const [a] = cluster();
    const first = a.put();
    const lost = a.put({ operation: retry, context: first.context });
    const found = a.known(retry);
    if (found?.kind !== "same") throw new Error("not found");
    const adopted = contextOfAdopted(first.context, found.dot, found.stamp);
    expect(adopted.vector.equals(lost.context.vector)).toBe(true);
    expect(adopted.stamp).toBe(lost.context.stamp);
  });
});

describe("two dots of one operation are one version wherever they meet", () => {
  it("a read returns one, with the smallest dot, whichever came first", () => {
    const [a, b] = cluster();
    a.put({ operation: retry, value: "v" });
    b.put({ operation: retry, value: "v" });
    b.receive(a.state);
    a.receive(b.state);
    expect(canon(a.state)).toBe(canon(b.state));
    expect(a.state.siblings).toHaveLength(2);
    expect(valued(a.state).map(({ dot }) => formatDot(dot))).toEqual(["000000000001.1.1:1"]);
    expect(known(a)).toBe("000000000001.1.1:1");
  });

  it("does not hide a version with different content", () => {
    const [a, b] = cluster();
    a.put({ operation: retry, value: "v" });
    b.put({ operation: retry, value: "not v" });
    a.receive(b.state);
    expect(valued(a.state)).toHaveLength(2);
  });

  it("keeps both dots of a write that counts by its receipt, until a writer has seen each", () => {
    const [a, b] = cluster();
    const operation = marked(retry, 0x636e7472n);
    const shown = a.put({ operation, value: "v" });
    b.put({ operation, value: "v" });
    a.receive(b.state);
    expect(versionsOf(a.state)).toHaveLength(2);
    a.put({ context: shown.context, value: "w" });
    expect(versionsOf(a.state).map(({ value }) => Buffer.from(value).toString())).toEqual(["w", "v"]);
    expect(known(a, operation)).toBe("000000000001.1.1:1");
  });

  it("a context that covers one of the dots removes both", () => {
    const [a, b] = cluster();
    const shown = a.put({ operation: retry, value: "v" });
    b.put({ operation: retry, value: "v" });
    a.receive(b.state);
    a.put({ context: shown.context, value: "w" });
    expect(versionsOf(a.state).map(({ value }) => Buffer.from(value).toString())).toEqual(["w"]);
  });

  it.each([
    ["the writer's node first", [0, 1]],
    ["the second attempt first", [1, 0]],
  ] as const)("a write that replaces one dot also replaces the other, where they meet later (%s)", (_name, order) => {
    const [a, b, c] = cluster();
    const shown = a.put({ operation: retry, value: "v" });
    a.put({ context: shown.context, value: "w" });
    b.put({ operation: retry, value: "v" });
    for (const i of order) c.receive(([a, b] as const)[i].state);
    expect(valued(c.state).map(({ value }) => Buffer.from(value).toString())).toEqual(["w"]);
    expect(known(c)).toBe("000000000001.1.1:1");
  });

  it("also when the writer's coordinator never saw the operation", () => {
    const [a, b, c] = cluster();
    const shown = a.put({ operation: retry, value: "v" });
    b.put({ operation: retry, value: "v" });
    c.put({ context: shown.context, value: "w" });
    c.receive(b.state);
    expect(valued(c.state)).toHaveLength(2);
    c.receive(a.state);
    expect(valued(c.state).map(({ value }) => Buffer.from(value).toString())).toEqual(["w"]);
  });

  it("a concurrent write that saw neither dot remains as a sibling", () => {
    const [a, b] = cluster();
    a.put({ operation: retry, value: "v" });
    b.put({ operation: retry, value: "v" });
    b.put({ value: "w" });
    a.receive(b.state);
    expect(valued(a.state)).toHaveLength(2);
  });
});

/** The writes that a client or a node has seen, by name. An operation is one write, however many dots it got. */
interface Seen {
  readonly context: CausalContext;
  readonly writes: ReadonlySet<string>;
}

/**
 * Runs the steps, merges all replicas, and returns the current versions according to the code and to a model that knows
 * which write replaced which.
 */
function converge(steps: readonly Step[]): { current: string[]; expected: string[] } {
  const replicas = cluster();
  const nodes = replicas.map(() => new Set<string>());
  const known: Seen[] = [{ context: EMPTY_CONTEXT, writes: new Set() }];
  const requests = new Map<string, Seen>();
  const replaced = new Set<string>();
  const written = new Set<string>();
  steps.forEach((step, i) => {
    if (step.kind === "lose") return;
    const at = step.kind === "merge" ? step.to : step.at;
    const replica = replicas[at] as Replica;
    const node = nodes[at] as Set<string>;
    if (step.kind === "merge") {
      replica.receive((replicas[step.from] as Replica).state);
      for (const write of nodes[step.from] as Set<string>) node.add(write);
      return;
    }
    known.push({ context: replica.read(), writes: new Set(node) });
    const name = step.operation === 0 ? `put${i}` : `op${step.operation}`;
    const request = requests.get(name) ?? (known[step.context % known.length] as Seen);
    requests.set(name, request);
    for (const write of request.writes) replaced.add(write);
    for (const write of [...request.writes, name]) node.add(write);
    written.add(name);
    if (step.operation === 0) {
      known.push({
        context: replica.put({ context: request.context, value: name }).context,
        writes: new Set([...request.writes, name]),
      });
    } else replica.putOnce({ context: request.context, value: name, operation: operationOf(step.operation) });
  });
  // Until all replicas are equal: a replica that knows that a version duplicates a replaced write passes this on with
  // its state.
  for (let before = ""; before !== (before = replicas.map(({ state }) => canon(state)).join());) {
    for (const to of replicas) for (const from of replicas) to.receive(from.state);
  }
  expect(new Set(replicas.map(({ state }) => canon(state))).size).toBe(1);
  return {
    current: valued(replicas[0].state).map(({ value }) => Buffer.from(value).toString()),
    expected: [...written].filter((write) => !replaced.has(write)),
  };
}

describe("an operation counts as one write, however many dots it got", () => {
  it("when all replicas have merged, exactly the versions that no write replaced remain", async () => {
    await fc.assert(
      fc.property(stepsArbitrary(30, 5, false), (steps) => {
        const { current, expected } = converge(steps);
        expect(current.sort(compareStrings)).toEqual(expected.sort(compareStrings));
      }),
      { numRuns: count(400, 30_000) },
    );
  });
});

describe("the operations that a version carries from those that it replaced", () => {
  it("take the same number of bytes, however often the key was written before", () => {
    const [a, b] = cluster();
    let { context } = a.put({ operation: operationOf(1) });
    const second = a.put({ context, operation: operationOf(2) });
    const bytes = encoded(a.state).length;
    context = second.context;
    for (let i = 3; i <= 200; i++) context = a.put({ context, operation: operationOf(i) }).context;
    // Only the counter and the stamp have grown, by a byte or two.
    expect(encoded(a.state).length).toBeLessThanOrEqual(bytes + 4);
    expect(known(a, operationOf(1))).toBe("000000000001.1.1:1");
    b.receive(a.state);
    expect([known(b, operationOf(199)), known(b, operationOf(198))]).toEqual(["000000000001.1.1:199", "unknown"]);
  });

  it("are passed on by a version without an operation", () => {
    const [a, b] = cluster();
    const { context } = a.put({ operation: retry });
    a.put({ context: a.put({ context }).context });
    b.receive(a.state);
    expect(known(b)).toBe("000000000001.1.1:1");
  });

  it("stay few, however often writes with and without an operation alternate", () => {
    const [a] = cluster();
    for (let number = 1; number <= 1_000; number++) {
      a.put({ operation: operationOf(number) });
      a.put({ context: a.read() });
    }
    expect(encoded(a.state).length).toBeLessThan(20_000);
    expect(known(a, operationOf(1_000))).not.toBe("unknown");
  });

  it("are not passed on when they are too old to be retried", () => {
    const [a] = cluster();
    const { context } = a.put({ operation: retry });
    const second = a.put({ context });
    a.ticks.now += 2 * HOUR;
    a.put({ context: second.context });
    expect(a.state.siblings[0]?.replaced).toBeUndefined();
  });

  it("remove a duplicate at an owner that was away for hours", () => {
    const [a, b] = cluster();
    const { context } = a.put({ operation: retry });
    b.put({ operation: retry });
    a.ticks.now += 2 * HOUR;
    a.put({ context });
    b.receive(a.state);
    expect(b.state.siblings).toEqual(a.state.siblings);
  });
});

it.each([2, 3])("%i writes whose retries have replaced each other in a circle do not all vanish", (length) => {
  const replicas = Array.from({ length }, (_, at) => new Replica(at + 1));
  const all = new Replica(9);
  for (const [at, replica] of replicas.entries()) {
    const { context } = replica.put({ operation: operationOf(at), value: `${at}` });
    replica.put({ context, operation: operationOf((at + 1) % length), value: `${(at + 1) % length}` });
  }
  all.receive(replicas.map(({ state }) => state).reduce((a, b) => merge(a, b, "siblings")));
  expect(all.state.siblings).toHaveLength(length);
});
