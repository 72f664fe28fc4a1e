import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MalformedError, Writer } from "../../src/base/bytes.js";
import type { Stamp } from "../../src/base/hlc.js";
import { COUNTER_MAX } from "../../src/versions/actor.js";
import { contextOf, EMPTY_CONTEXT } from "../../src/versions/context.js";
import { EMPTY_STATE, type ConflictMode, type KeyState } from "../../src/versions/key-state.js";
import { merge } from "../../src/versions/merge.js";
import { isEarlierOfClient } from "../../src/versions/operation.js";
import { encodePast } from "../../src/versions/past-operation.js";
import { reapableFromMs } from "../../src/versions/reapable.js";
import { operationsLeaving } from "../../src/versions/retries.js";
import { Cursor } from "../../src/versions/plain/cursor.js";
import { PlainVector } from "../../src/versions/plain/plain-vector.js";
import { PlainState } from "../../src/versions/plain/plain-state.js";
import { VersionVector } from "../../src/versions/version-vector.js";
import { lifetimeAfterMerge, stampFloor, write } from "../../src/versions/write.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";
import {
  bytes,
  canon,
  decoded,
  dotAt,
  encoded,
  play,
  Replica,
  stepsArbitrary,
  touching,
  type Step,
} from "./support.js";

const runs = { numRuns: count(60, 20_000) };
const modes: ConflictMode[] = ["siblings", "lww"];

function plain(state: KeyState): PlainState | undefined {
  const found = new PlainState();
  return found.read(encoded(state)) ? found : undefined;
}

function toReplace(state: KeyState): PlainState | undefined {
  const found = new PlainState();
  return found.readToReplace(encoded(state)) ? found : undefined;
}

function hexOf(receipts: readonly Uint8Array[]): string[] {
  return [...new Set(receipts.map((receipt) => Buffer.from(receipt).toString("hex")))].sort((a, b) =>
    a.localeCompare(b),
  );
}

/** What the general path gives to the journal. */
function receiptsLeaving(before: KeyState, after: KeyState): string[] {
  return hexOf(operationsLeaving([before], after).map((past) => encodePast([past])));
}

it("can replace the winner of two concurrent writes, but makes no context of it", () => {
  const ticks = { now: 1000 };
  const one = new Replica(1, "lww", ticks);
  const other = new Replica(2, "lww", ticks);
  one.put({});
  other.put({});
  one.receive(other.state);
  expect(plain(one.state)).toBeUndefined();
  expect(toReplace(one.state)?.hasVector(one.state.vector)).toBe(true);
});

describe.each(modes)("the fast path for plain states (%s)", (mode) => {
  const cluster = (): Replica[] => {
    const ticks = { now: 1000 };
    return [1, 2, 3].map((instance) => new Replica(instance, mode, ticks));
  };
  /** Most writes follow a read, so that most states are plain. */
  const histories = fc.tuple(stepsArbitrary(16, 4), fc.array(fc.nat(2), { maxLength: 12 }));
  const played = ([steps, tail]: [Step[], number[]]): { replicas: Replica[]; states: KeyState[] } => {
    const replicas = cluster();
    const states = [...play(replicas, steps)];
    for (const [i, at] of tail.entries()) {
      const replica = replicas[at] as Replica;
      const operation = { id: new Uint8Array(16).fill(100 + i), check: BigInt(i) };
      const kind = i % 5 === 3 ? { deleted: true } : i % 5 === 4 ? { expiresAtMs: 5_000 + i } : {};
      const more =
        i % 5 === 3
          ? {}
          : { changes: i % 2 ? bytes("record") : undefined, touch: i % 3 ? undefined : touching(replica.state) };
      const name = i % 4 === 0 ? {} : i < 3 || i > 7 ? { operation } : { receipt: operation };
      replica.put({ context: replica.read(), ...kind, ...more, ...name });
      states.push(replica.state);
      if (i % 3 > 0) (replicas[(at + 1) % 3] as Replica).receive(replica.state);
    }
    return { replicas, states: [...states, ...replicas.map(({ state }) => state)] };
  };

  it("knows from when a state may be reaped", async () => {
    await fc.assert(
      fc.property(histories, (history) => {
        const states = played(history).states.filter((state) => toReplace(state) !== undefined);
        expect(states.map((state) => toReplace(state)?.reapableFromMs)).toEqual(states.map(reapableFromMs));
      }),
      runs,
    );
  });

  it("accepts a state as a replacement only if merging gives exactly that state", async () => {
    let taken = 0;
    await fc.assert(
      fc.property(histories, (history) => {
        const { states } = played(history);
        for (const held of states) {
          for (const arrived of states) {
            const mine = toReplace(held);
            const theirs = plain(arrived);
            if (mine === undefined || theirs?.replaces(mine) !== true) continue;
            taken++;
            const merged = merge(held, arrived, mode);
            expect(canon(merged)).toBe(canon(arrived));
            expect(hexOf(mine.leavingFor(theirs))).toEqual(receiptsLeaving(held, arrived));
            for (const { instance, boot, birth } of arrived.vector.lifetimes) {
              const lifetime = { boot, birth };
              const goesOn = lifetimeAfterMerge(held.vector, instance, lifetime, arrived.vector) !== undefined;
              expect(theirs.agreesOn(mine, instance, lifetime)).toBe(goesOn);
            }
          }
        }
      }),
      runs,
    );
    expect(taken).toBeGreaterThan(runs.numRuns);
  });

  it("writes the same state as the general path", async () => {
    let written = 0;
    const into = new Writer(testPrimitives.text);
    await fc.assert(
      fc.property(
        histories,
        fc.constantFrom("operation", "receipt", "nameless"),
        fc.boolean(),
        fc.constantFrom("stays", "expires", "deleted"),
        fc.nat(3),
        fc.constantFrom(undefined, 0, 2),
        (history, naming, isLate, kind, extended, passedOnMax) => {
          const isNamed = naming === "operation";
          const { replicas, states } = played(history);
          // With last-write-wins, an older context gives the same.
          const writes = replicas.flatMap((replica) => {
            const older = mode === "lww" ? states : [];
            return [replica.state, ...older].map((read) => ({ replica, read, context: contextOf(read) }));
          });
          for (const { replica, read, context } of writes) {
            const held = mode === "lww" ? toReplace(replica.state) : plain(replica.state);
            if (held === undefined && replica.state !== EMPTY_STATE) continue;
            if (held !== undefined && read === replica.state) expect(held.hasVector(context.vector)).toBe(true);
            const isSeen = (held ?? new PlainState()).hasSeen(context.vector);
            expect(isSeen).toBe(replica.state.vector.dominates(context.vector));
            if (!isSeen) continue;
            const fresh = { boot: 7, birth: 7 };
            const stamp = (stampFloor(replica.state, context) + (isLate ? 1024 * 601_000 : 1)) as Stamp;
            const deleted = kind === "deleted";
            const expiresAtMs = kind === "expires" ? 1_700_000_000_000 : undefined;
            const request = {
              instance: replica.instance,
              stamp,
              contentType: "text/plain",
              value: bytes(deleted ? "" : "new"),
              changes: !deleted && extended & 1 ? bytes("record") : undefined,
              touch: !deleted && extended & 2 ? touching(read) : undefined,
              receipt: naming === "receipt" ? { id: new Uint8Array(16).fill(8), check: 8n } : undefined,
              passedOnMax,
            };
            const operation = isNamed ? { id: new Uint8Array(16).fill(9), check: 9n } : undefined;
            const writer = isLate === isNamed ? "shop" : undefined;
            const { state, lifetime } = write(replica.state, {
              ...request,
              mode,
              context,
              fresh,
              lifetime: replica.lifetime,
              deleted,
              ...(expiresAtMs !== undefined && { expiresAtMs }),
              origin: { node: "n1", fallback: false, context: true, ...(writer !== undefined && { writer }) },
              ...(operation && { operation }),
            });
            into.reset();
            const mine = held ?? new PlainState();
            const vector = mine.write(into, {
              ...request,
              value: deleted ? undefined : request.value,
              expiresAtMs,
              lifetime,
              node: "n1",
              writer,
              withContext: true,
              operation,
            });
            if (vector === undefined) continue;
            written++;
            expect(Buffer.from(into.view()).toString("hex")).toBe(canon(state));
            expect(into.view().slice(vector.at, vector.end)).toEqual(vectorOf(state));
            // A version that has replaced siblings may have a receipt twice. It does no harm if one goes to the journal early.
            const staying = receiptsLeaving(state, EMPTY_STATE);
            const leaving = hexOf(mine.leavingAt(stamp, passedOnMax)).filter((each) => !staying.includes(each));
            expect(leaving).toEqual(receiptsLeaving(replica.state, state));
            expect(plain(state)?.vector).toEqual(vectorOf(state));
          }
        },
      ),
      runs,
    );
    expect(written).toBeGreaterThan(runs.numRuns / 4);
  });
});

function vectorOf(state: KeyState): Uint8Array {
  const found = encoded(state);
  const again = encoded({ siblings: [], vector: contextOf(state).vector });
  expect(Buffer.from(found).includes(Buffer.from(again.subarray(2, -1)))).toBe(true);
  return again.subarray(2, -1);
}

it("recognises an earlier write of the same client", async () => {
  const ids = fc.uint8Array({ minLength: 16, maxLength: 16, max: 1 });
  await fc.assert(
    fc.property(ids, ids, (earlier, later) => {
      const replica = new Replica(1);
      replica.put({ operation: { id: earlier, check: 1n } });
      const mine = plain(replica.state) as PlainState;
      const next = { id: later, check: 2n };
      expect(mine.isOwnOf(next)).toBe(isEarlierOfClient({ id: earlier, check: 1n }, next));
    }),
    { numRuns: 200, examples: [[new Uint8Array(16), new Uint8Array(16).fill(1, 15)]] },
  );
});

const touch = { repeats: VersionVector.of(dotAt(1, 1)), stamp: 5 as Stamp };
const receipt = { id: new Uint8Array(16).fill(3), check: 3n };
it.each([
  {},
  { receipt },
  { expiresAtMs: 5_000 },
  { deleted: true },
  { changes: bytes("r") },
  { touch, expiresAtMs: 5_000 },
])("refuses changed bytes that the decoder of states refuses: %o", async (kind) => {
  const replica = new Replica(1);
  replica.put({ operation: { id: new Uint8Array(16).fill(1), check: 1n } });
  new Replica(2).receive(replica.state);
  replica.put({ ...kind, context: replica.read(), operation: { id: new Uint8Array(16).fill(2), check: 2n } });
  const whole = encoded(replica.state);
  expect(new PlainState().read(whole)).toBe(true);
  const changes = fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { minLength: 1, maxLength: 3 });
  let accepted = 0;
  await fc.assert(
    fc.property(changes, fc.nat(whole.length), fc.boolean(), (places, cut, isCut) => {
      const changed = whole.slice(0, isCut ? cut : whole.length);
      for (const [at, byte] of places) if (at < changed.length) changed[at] = byte;
      if (!new PlainState().read(changed)) return;
      accepted++;
      try {
        expect(canon(decoded(changed))).toBe(Buffer.from(changed).toString("hex"));
      } catch (error) {
        if (error instanceof MalformedError) throw new Error(`taken, and ${error.message}`, { cause: error });
        throw error;
      }
    }),
    { numRuns: count(2_000, 200_000) },
  );
  expect(accepted).toBeGreaterThan(0);
});

it("finds each of a version's receipts, and leaves a state with very many to the general path", () => {
  const replica = new Replica(1);
  const idOf = (at: number): Uint8Array => new Uint8Array(16).fill(at, 15);
  const known = Array.from({ length: 200 }, (_, at) => {
    replica.put({ context: replica.read(), receipt: { id: idOf(at), check: 1n } });
    const state = plain(replica.state);
    return state && state.names(idOf(0)) && state.names(idOf(at)) && !state.names(idOf(at + 1));
  });
  expect([known.lastIndexOf(true), known.indexOf(undefined), known.includes(false)]).toEqual([191, 192, false]);
});

it("leaves a state to the general path or knows its whole vector, however many nodes have written it", () => {
  let state = EMPTY_STATE;
  const known = Array.from({ length: 20 }, (_, at) => {
    const replica = new Replica(20 - at);
    replica.receive(state);
    replica.put({ context: replica.read() });
    state = replica.state;
    return plain(state)?.hasVector(state.vector);
  });
  expect(new Set(known)).toEqual(new Set([true, undefined]));
});

it.each([
  [{}, true],
  [{ counter: 0 }, false],
  [{ counter: COUNTER_MAX + 1 }, false],
  [{ boot: COUNTER_MAX + 1 }, false],
  [{ birth: COUNTER_MAX + 1 }, false],
])("takes a vector only if its numbers are in range: %o", (numbers, isTaken) => {
  const { boot, birth, counter } = { boot: 1, birth: 1, counter: 1, ...numbers };
  const writer = new Writer(testPrimitives.text);
  writer.uvarint(1);
  writer.u48(7);
  // One lifetime, with one run of one chain.
  for (const number of [1, boot, birth, 1, 1, counter]) writer.uvarint(number);
  const cursor = new Cursor();
  cursor.begin(writer.take(), 0);
  expect(new PlainVector().read(cursor)).toBe(isTaken);
});

it("represents a missing key after `clear`, and can then write the first version", () => {
  const writer = new Writer(testPrimitives.text);
  const write = { instance: 5, lifetime: { boot: 1, birth: 1 }, stamp: 5 as Stamp, node: "n1", withContext: false };
  const nameless = { writer: undefined };
  const rest = { contentType: "", value: bytes("x"), operation: undefined, expiresAtMs: undefined };
  expect(new PlainState().write(writer, { ...write, ...nameless, ...rest })).toBeDefined();
  const { siblings } = decoded(writer.take());
  expect(siblings).toHaveLength(1);
  expect(EMPTY_CONTEXT.vector.isEmpty).toBe(true);
});
