import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Reader, Writer } from "../../src/base/bytes.js";
import { limits } from "../../src/base/limits.js";
import { decodeOrigin, encodeOrigin } from "../../src/gossip/codec.js";
import type { Ack, Ack2, Delta, GossipMessage, OriginSnapshot } from "../../src/gossip/messages.js";
import { GossipState, START_KEY } from "../../src/gossip/state.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";
import { bytesOf, decoded, encoded, exchange, newState, textOf } from "./world.js";

const FACTS = new Map([
  ["fact/1", bytesOf("joined")],
  ["fact/2", bytesOf("zone a")],
]);

const stored = (snapshot: OriginSnapshot | undefined): OriginSnapshot => {
  const writer = new Writer(testPrimitives.text);
  encodeOrigin(writer, snapshot as OriginSnapshot);
  return decodeOrigin(new Reader(testPrimitives.text, writer.take()));
};

describe("what a member has passed on falsely", () => {
  const entry = (key: string, text: string, version: number) => ({ key, value: bytesOf(text), version });

  test("is corrected by the instance that published it, under the same versions", () => {
    const a = newState(1);
    const b = newState(2);
    for (const [key, text] of [
      ["address", "true"],
      ["zone", "z"],
      ["ring", "r"],
    ] as const)
      b.set(key, bytesOf(text));
    const head = { instance: 2, boot: 1, heartbeat: 0, base: 0, after: 0 };
    const entries = [entry("address", "false", 1), entry("other", "z", 2), entry("ring", "r", 3)];
    a.receive({ kind: "ack2", deltas: [{ ...head, entries }] }, 3);
    expect(textOf(a.get(2, "address"))).toBe("false");
    const changes = Array.from({ length: 100 }, () => {
      const ack = a.receive(b.syn(), 2).reply as GossipMessage;
      const rest = b.receive(decoded(encoded(ack)), 1).reply;
      return rest === undefined ? [] : a.receive(decoded(encoded(rest)), 2).changes;
    }).flat();
    expect(changes.map(({ key }) => key).sort()).toEqual(["address", "other", "zone"]);
    expect(["address", "zone", "ring", "other"].map((key) => textOf(a.get(2, key)))).toEqual([
      "true",
      "z",
      "r",
      undefined,
    ]);
    expect(a.snapshot(2)?.entries.map(({ version }) => version)).toEqual([1, 2, 3]);
  });

  test("is corrected also if it has the version of an entry that was replaced since", () => {
    const a = newState(1);
    const head = { instance: 2, boot: 1, heartbeat: 0, base: 0, after: 0 };
    a.receive({ kind: "ack2", deltas: [{ ...head, entries: [entry("address", "false", 2)] }] }, 3);
    const entries = [entry("address", "true", 1), entry("ring", "r", 3)];
    a.receive({ kind: "ack2", deltas: [{ ...head, entries }] }, 2);
    expect(textOf(a.get(2, "address"))).toBe("true");
  });

  test("is dropped also if the true entry of that version has been replaced since", () => {
    const a = newState(1);
    const head = { instance: 2, boot: 1, heartbeat: 0, base: 0, after: 0 };
    const entries = [entry("invented", "x", 1), entry("zone", "new", 2)];
    a.receive({ kind: "ack2", deltas: [{ ...head, entries }] }, 3);
    a.receive({ kind: "ack2", deltas: [{ ...head, entries: [entry("zone", "old", 1)] }] }, 2);
    expect([a.get(2, "invented"), textOf(a.get(2, "zone"))]).toEqual([undefined, "new"]);
  });

  test("about the instance itself is noticed in any entry, and outranked by a new incarnation", () => {
    const judge = { entry: () => undefined, isPossibleBoot: () => true, start: () => "own" as const };
    const a = newState(1);
    const b = newState(2, { judge });
    b.set("address", bytesOf("true"));
    b.set("zone", bytesOf("true"));
    const entries = [entry("address", "true", 1), entry("zone", "true", 2), entry("address", "false", 9)];
    const claim: Ack2 = { kind: "ack2", deltas: [{ instance: 2, boot: 1, heartbeat: 0, base: 0, after: 0, entries }] };
    a.receive(claim, 3);
    expect(b.receive(claim, 1).claimedBoot).toBe(1);
    b.reincarnate(2, bytesOf("mark"));
    exchange(a, b);
    expect(["address", "zone", START_KEY].map((key) => textOf(a.get(2, key)))).toEqual(["true", "true", "mark"]);
  });

  test("is not corrected by a third member", () => {
    const a = newState(1);
    const b = newState(2);
    b.set("address", bytesOf("true"));
    exchange(a, b);
    const entries = [entry("address", "false", 1)];
    const delta = { instance: 2, boot: 1, heartbeat: 0, base: 0, after: 0, entries };
    a.receive({ kind: "ack2", deltas: [delta] }, 3);
    expect(textOf(a.get(2, "address"))).toBe("true");
  });
});

describe("a round between two members", () => {
  test("brings each the entries that it is missing, once", () => {
    const a = newState(1);
    const b = newState(2);
    a.set("address", bytesOf("a"));
    b.set("address", bytesOf("b"));
    const news = exchange(a, b);
    expect(news.a[0]?.changes).toEqual([{ instance: 2, key: "address", value: bytesOf("b") }]);
    expect(news.b[1]?.changes).toEqual([{ instance: 1, key: "address", value: bytesOf("a") }]);
    const again = exchange(b, a);
    expect([...again.a, ...again.b].flatMap(({ changes }) => changes)).toEqual([]);
    expect(again.a).toHaveLength(1);
  });

  test("a heartbeat travels in digests and does not change the version", () => {
    const a = newState(1);
    const b = newState(2);
    const c = newState(3);
    exchange(a, b);
    exchange(b, c);
    a.beat();
    expect(exchange(a, b).b.flatMap(({ heard }) => heard)).toEqual([1]);
    // The newer heartbeat reaches the other side, whichever of the two opens the round.
    expect(exchange(c, b).a.flatMap(({ heard }) => heard)).toEqual([1]);
    expect(exchange(b, c).b.flatMap(({ heard }) => heard)).toEqual([]);
    expect(c.origins()[0]).toEqual({ instance: 1, boot: 1, heartbeat: 1, version: 0 });
  });

  test("publishing the same value again changes nothing", () => {
    const state = newState(1);
    expect(state.set("zone", bytesOf("z"))).toBe(true);
    expect(state.set("zone", bytesOf("z"))).toBe(false);
    expect(state.self.version).toBe(1);
  });

  test("entries are copied from the caller's and the message's bytes", () => {
    const a = newState(1);
    const b = newState(2);
    const value = bytesOf("as it was");
    a.set("k", value);
    const ack = encoded(a.receive(b.syn()).reply as GossipMessage);
    b.receive(decoded(ack));
    value.fill(0);
    ack.fill(0);
    expect([textOf(a.get(1, "k")), textOf(b.get(1, "k"))]).toEqual(["as it was", "as it was"]);
  });

  test("entries beyond the limits are refused when they are published", () => {
    const state = newState(1);
    expect(() => state.set("", bytesOf("x"))).toThrow(RangeError);
    expect(() => state.set("naïve", bytesOf("x"))).toThrow(RangeError);
    expect(() => state.set("k".repeat(256), bytesOf("x"))).toThrow(RangeError);
    expect(() => state.set("k", new Uint8Array(4097))).toThrow(RangeError);
    expect(state.set("__proto__", bytesOf("x"))).toBe(true);
    expect(textOf(state.get(1, "__proto__"))).toBe("x");
  });
});

describe("incarnations", () => {
  test("a later incarnation replaces all entries of the earlier one", () => {
    const old = newState(1, { republish: FACTS });
    const b = newState(2);
    old.set("load", bytesOf("high"));
    exchange(old, b);
    const again = newState(1, { boot: 2, republish: new Map([...FACTS].slice(0, 1)) });
    const changes = exchange(again, b).b[1]?.changes;
    expect(b.entriesWithPrefix("").map(({ key }) => key)).toEqual(["fact/1"]);
    expect(changes).toEqual([
      { instance: 1, key: "fact/2", value: undefined },
      { instance: 1, key: "load", value: undefined },
    ]);
  });

  test("an earlier incarnation never comes back, through any peer or late message", () => {
    const old = newState(1, { republish: FACTS });
    const b = newState(2);
    const c = newState(3);
    for (let i = 0; i < 9; i++) old.beat();
    exchange(old, b);
    exchange(old, c);
    const lateSyn = old.syn();
    const lateAck = old.receive(newState(4).syn()).reply as GossipMessage;
    const again = newState(1, { boot: 2 });
    exchange(again, b);
    for (const late of [lateSyn, lateAck]) {
      const { changes, heard } = b.receive(late);
      expect(changes).toEqual([]);
      expect(heard).not.toContain(1);
    }
    exchange(c, b);
    for (const state of [b, c]) {
      expect(state.origins()[0]).toMatchObject({ instance: 1, boot: 2, version: 0 });
      expect(state.entriesWithPrefix("fact/")).toEqual([]);
    }
  });

  test("a restart is seen in one step: facts that are republished never vanish in between", () => {
    const many = new Map(
      Array.from({ length: 40 }, (_, i) => [`fact/${i}`, bytesOf(`the fact with number ${i}`)] as const),
    );
    const small = { messageBytesMax: 800, valueBytesMax: 64 };
    const b = newState(2, small);
    const before = newState(1, { ...small, republish: many });
    before.set("status", bytesOf("old"));
    for (let i = 0; i < 20; i++) exchange(before, b);
    expect(b.entriesWithPrefix("fact/")).toHaveLength(40);
    const again = newState(1, { ...small, boot: 2, republish: many });
    let rounds = 0;
    for (; b.origins()[0]?.version !== 40; rounds++) {
      expect(b.entriesWithPrefix("fact/")).toHaveLength(40);
      expect(textOf(b.get(1, "status"))).toBe("old");
      exchange(again, b);
    }
    expect(rounds).toBeGreaterThan(1);
    expect(b.entriesWithPrefix("fact/")).toHaveLength(40);
    expect(b.get(1, "status")).toBeUndefined();
  });

  test("a second process that gossips as this instance is detected (known disaster 3)", () => {
    const b = newState(2);
    const c = newState(3);
    const clone = newState(1, { boot: 5 });
    exchange(clone, b);
    const self = newState(1, { boot: 4 });
    expect(exchange(self, b).a[0]?.rival).toBe(true);
    const twin = newState(1);
    const other = newState(1);
    twin.beat();
    exchange(twin, c);
    // Of equal boots only the heartbeats differ, which the other side's round tells.
    expect(exchange(c, other).b.some(({ rival }) => rival)).toBe(true);
    expect(self.self).toMatchObject({ boot: 4, version: 0 });
  });

  test("a member does not take its own entries for another process's when peers send them back", () => {
    const a = newState(1, { boot: 2, republish: FACTS });
    const b = newState(2);
    exchange(newState(1, { boot: 1 }), b);
    for (let i = 0; i < 5; i++) {
      a.beat();
      a.set("load", bytesOf(`${i}`));
      for (const news of [...exchange(a, b).a, ...exchange(b, a).b]) expect(news.rival).toBe(false);
      expect(a.receive(a.syn()).rival).toBe(false);
    }
  });
});

describe("a state restored from disk", () => {
  test("is available before any peer answers, and is passed on", () => {
    const a = newState(1, { republish: FACTS });
    const b = newState(2);
    exchange(a, b);
    const restarted = newState(2, { boot: 2 });
    restarted.restore([stored(b.snapshot(1)), stored(b.snapshot(2))]);
    expect(restarted.entriesWithPrefix("fact/")).toHaveLength(2);
    expect(restarted.self).toMatchObject({ boot: 2 });
    const c = newState(3);
    exchange(c, restarted);
    expect(c.entriesWithPrefix("fact/")).toHaveLength(2);
  });

  test("never replaces newer entries", () => {
    const a = newState(1);
    const b = newState(2);
    a.set("status", bytesOf("old"));
    exchange(a, b);
    const old = stored(b.snapshot(1));
    a.set("status", bytesOf("new"));
    exchange(a, b);
    b.restore([old]);
    expect(textOf(b.get(1, "status"))).toBe("new");
  });
});

/** What each incarnation of each origin published, by version from 1: the reference for every state. */
type History = Map<number, Map<number, { readonly key: string; readonly value: string }[]>>;

function expectTruthful(state: GossipState, history: History): void {
  const demand = (holds: boolean, what: string): void => {
    // `expect` is too slow to be called a million times.
    if (!holds) expect.fail(what);
  };
  for (const { instance } of state.origins()) {
    const { boot, version, base, entries } = state.snapshot(instance) as OriginSnapshot;
    const boots = history.get(instance) as Map<number, { key: string; value: string }[]>;
    const said = boots.get(boot) ?? [];
    const before = [...boots].flatMap(([of, all]) => (of < boot ? all : []));
    const held = new Map(entries.map((entry) => [entry.key, entry]));
    for (const entry of entries) {
      const same = (one: { key: string; value: string } | undefined): boolean =>
        one?.key === entry.key && one.value === textOf(entry.value);
      if (entry.version === 0) {
        demand(version < base, "no entry is inherited once the new incarnation is known up to its base");
        demand(before.some(same), "an inherited entry was published by an earlier incarnation");
      } else {
        demand(entry.version <= version, "no entry is above the claimed version");
        demand(same(said[entry.version - 1]), "an entry is what its origin published at that version");
      }
    }
    const latest = new Map(said.map(({ key }, i) => [key, i + 1]));
    for (const [key, at] of latest) {
      demand(
        at > version || held.get(key)?.version === at,
        "every entry published up to the version and not replaced is known",
      );
    }
  }
}

describe("a state that claims version v of an origin has exactly the entries that the origin published up to v and has not replaced", () => {
  const NODES = 4;
  const pad = "-".repeat(70);
  const small = { messageBytesMax: 720, valueBytesMax: 16 };

  interface Run {
    readonly states: GossipState[];
    readonly history: History;
    readonly inFlight: { readonly to: number; readonly from: number; readonly bytes: Uint8Array }[];
  }

  const say = ({ states, history }: Run, node: number, key: string, value: string): void => {
    const state = states[node] as GossipState;
    if (!state.set(key, bytesOf(value))) return;
    const boots = history.get(node) as Map<number, { key: string; value: string }[]>;
    boots.set(state.self.boot, [...(boots.get(state.self.boot) ?? []), { key, value }]);
  };

  const restart = (run: Run, node: number): void => {
    const old = run.states[node] as GossipState;
    const own = (old.snapshot(node) as OriginSnapshot).entries.filter(({ key }) => key.startsWith("fact/"));
    const boot = old.self.boot + 1;
    const republish = new Map(own.map(({ key, value }) => [key, value]));
    const state = newState(node, { ...small, boot, republish });
    state.restore(old.origins().map(({ instance }) => stored(old.snapshot(instance))));
    run.states[node] = state;
    run.history.get(node)?.set(
      boot,
      own.map(({ key, value }) => ({ key, value: textOf(value) as string })),
    );
  };

  /** Returns how many deltas of the reply were truncated. */
  const deliver = ({ states, inFlight }: Run, at: number, keep: boolean): number => {
    const parcel = inFlight[at % Math.max(1, inFlight.length)];
    if (parcel === undefined) return 0;
    if (!keep) inFlight.splice(at % inFlight.length, 1);
    const { reply, rival } = (states[parcel.to] as GossipState).receive(decoded(parcel.bytes));
    expect(rival).toBe(false);
    if (reply === undefined || reply.kind === "syn") return 0;
    inFlight.push({ from: parcel.to, to: parcel.from, bytes: encoded(reply) });
    const versionAt = (instance: number): number => states[parcel.to]?.snapshot(instance)?.version ?? 0;
    return reply.deltas.filter(({ instance, entries }) => (entries.at(-1)?.version ?? 0) < versionAt(instance)).length;
  };

  const node = fc.nat(NODES - 1);
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ do: fc.constant("say" as const), node, key: fc.nat(14), value: fc.nat(99) }) },
    { weight: 1, arbitrary: fc.record({ do: fc.constant("restart" as const), node }) },
    { weight: 6, arbitrary: fc.record({ do: fc.constant("open" as const), node, to: node }) },
    { weight: 14, arbitrary: fc.record({ do: fc.constant("deliver" as const), at: fc.nat(), keep: fc.boolean() }) },
    { weight: 1, arbitrary: fc.record({ do: fc.constant("lose" as const), at: fc.nat() }) },
  );

  type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

  /** Returns how many deltas were truncated. */
  const take = (run: Run, each: Step): number => {
    switch (each.do) {
      case "say":
        say(run, each.node, `${each.key % 3 ? "fact" : "load"}/${each.key}${pad}`, `${each.value}`);
        return 0;
      case "restart":
        restart(run, each.node);
        return 0;
      case "open":
        if (each.node === each.to) return 0;
        run.inFlight.push({
          from: each.node,
          to: each.to,
          bytes: encoded((run.states[each.node] as GossipState).syn()),
        });
        return 0;
      case "deliver":
        return deliver(run, each.at, each.keep);
      case "lose":
        run.inFlight.splice(each.at % Math.max(1, run.inFlight.length), 1);
        return 0;
    }
  };

  test(
    "under loss, repetition, reordering, restarts and truncated deltas; and all states agree in the end",
    { timeout: 300_000 },
    async () => {
      let cuts = 0;
      await fc.assert(
        fc.property(fc.array(step, { minLength: 40, maxLength: 160 }), (steps) => {
          const run: Run = { states: [], history: new Map(), inFlight: [] };
          for (let i = 0; i < NODES; i++) {
            run.states.push(newState(i, small));
            run.history.set(i, new Map());
          }
          for (const each of steps) {
            cuts += take(run, each);
            for (const { bytes } of run.inFlight)
              if (bytes.length > small.messageBytesMax) expect.fail("a message too long");
            if (each.do === "restart" || each.do === "deliver") {
              for (const state of run.states) expectTruthful(state, run.history);
            }
          }
          for (const state of run.states) expectTruthful(state, run.history);
          const views = (): Set<string> =>
            new Set(
              run.states.map((s) =>
                JSON.stringify(s.origins().map(({ instance }) => ({ ...s.snapshot(instance), heartbeat: 0 }))),
              ),
            );
          for (let round = 0; views().size > 1 || round < NODES; round++) {
            expect(round).toBeLessThan(40);
            for (let i = 0; i < NODES; i++)
              exchange(run.states[i] as GossipState, run.states[(i + 1) % NODES] as GossipState);
            for (const state of run.states) expectTruthful(state, run.history);
          }
        }),
        { numRuns: count(40, 2_000), seed: 20261123 },
      );
      // The runs must have included truncated deltas.
      expect(cuts).toBeGreaterThan(0);
    },
  );

  test("a delta that leaves a gap is ignored, for known and new incarnations", () => {
    const a = newState(1);
    for (const key of ["k1", "k2", "k3"]) a.set(key, bytesOf(key));
    const b = newState(2);
    const ack = a.receive(b.syn()).reply as Ack;
    const [full] = ack.deltas as [Delta];
    const cut = (from: number, to: number, boot = 1): Ack2 => ({
      kind: "ack2",
      deltas: [{ ...full, boot, after: from, entries: full.entries.slice(from, to) }],
    });
    // First nothing is known, then one entry; last, a later part of a new incarnation arrives first.
    expect(b.receive(cut(1, 3))).toMatchObject({ changes: [], heard: [] });
    expect(b.receive(cut(0, 1)).changes).toHaveLength(1);
    expect(b.receive(cut(2, 3)).changes).toEqual([]);
    expect(b.receive(cut(1, 3, 2))).toMatchObject({ changes: [], heard: [] });
    expect(b.origins()[0]).toMatchObject({ instance: 1, boot: 1, version: 1 });
    expect(b.receive(cut(1, 3)).changes).toHaveLength(2);
  });
});

describe("the limits of what one member publishes", () => {
  test("let others take changes of its entries, but no further entry", () => {
    const value = bytesOf("v");
    const entries = Array.from({ length: limits.gossipEntriesMax }, (_, at) => ({
      key: `k${at}`,
      value,
      version: at + 1,
    }));
    const a = newState(1);
    const receive = (after: number, entries: Delta["entries"]) =>
      a.receive({ kind: "ack2", deltas: [{ instance: 2, boot: 1, heartbeat: 0, base: 0, after, entries }] }).problem;
    const { length } = entries;
    expect(receive(0, entries)).toBeUndefined();
    expect(receive(length, [{ key: "k0", value: bytesOf("w"), version: length + 1 }])).toBeUndefined();
    expect(receive(length + 1, [{ key: "new", value, version: length + 2 }])).toContain("too much");
    expect([textOf(a.get(2, "k0")), a.get(2, "new")]).toEqual(["w", undefined]);
  });

  test("are near when it is nearly full", () => {
    const a = newState(1);
    expect(a.fullness).toBe(0);
    const value = new Uint8Array(limits.gossipValueBytesMax);
    for (let at = 0; a.hasRoom(`k${at}`, value); at++) a.set(`k${at}`, value);
    expect(a.fullness).toBeCloseTo(1, 1);
  });
});

test("the highest 48-bit number is an instance like any other", () => {
  const a = newState(1);
  const b = newState(2 ** 48 - 1);
  b.set("address", bytesOf("b"));
  exchange(a, b);
  expect(textOf(a.get(2 ** 48 - 1, "address"))).toBe("b");
});
