/** Readers share a merge that runs in a worker process, and each may give up alone (I2525). */
import { setImmediate as nextTurn } from "node:timers/promises";
import { KeptMerges, NOT_COMPUTED, ok, type Offload, type Outcome } from "@kvorum/core";
import { expect, it } from "vitest";
import { testPrimitives } from "../../../core/test/primitives.js";
import { sharingMerges } from "../../src/runtime/workers/shared-merges.js";

const MERGE = { name: "merge", weightOf: () => 1, run: () => ok({ list: [0] }) };
const GIVEN_UP = { ok: false, failure: NOT_COMPUTED } as const;

function start() {
  const merges: { end(outcome: Outcome<unknown>): void; isCancelled: boolean }[] = [];
  const worker: Offload = (_computation, _input, end) => {
    const merge = { end, isCancelled: false };
    merges.push(merge);
    return () => void (merge.isCancelled = true);
  };
  const offload = sharingMerges(worker, new KeptMerges(testPrimitives, 100_000, [MERGE]));
  const read = (computation = MERGE) => {
    const outcomes: Outcome<unknown>[] = [];
    const versions = [{ value: new Uint8Array(2_000) }, { value: new Uint8Array(2_000) }];
    return { outcomes, cancel: offload(computation, { versions }, (outcome) => outcomes.push(outcome)) };
  };
  return { merges, read };
}

it("those who come during the merge and after it each get a copy", async () => {
  const { merges, read } = start();
  const readers = [read(), read()];
  merges[0]?.end(ok({ list: [1] }));
  readers.push(read());
  expect(readers.flatMap(({ outcomes }) => outcomes)).toEqual([]);
  await nextTurn();
  const lists = readers.flatMap(({ outcomes }) => outcomes.map((outcome) => outcome.value.list));
  expect([merges.length, lists, new Set(lists).size]).toEqual([1, [[1], [1], [1]], 3]);
});

it("the merge goes on until its last reader has given up", async () => {
  const { merges, read } = start();
  const first = read();
  const second = read();
  first.cancel();
  expect(merges[0]?.isCancelled).toBe(false);
  second.cancel();
  expect(merges[0]?.isCancelled).toBe(true);
  const third = read();
  merges[0]?.end(GIVEN_UP);
  const fourth = read();
  merges[1]?.end(ok(1));
  await nextTurn();
  expect([first, second, third, fourth].map(({ outcomes }) => outcomes)).toEqual([
    [GIVEN_UP],
    [GIVEN_UP],
    [ok(1)],
    [ok(1)],
  ]);
});

it("a worker's failure is not kept, and other computations are not shared", () => {
  const { merges, read } = start();
  read();
  merges[0]?.end(GIVEN_UP);
  read();
  read({ ...MERGE });
  expect(merges).toHaveLength(3);
});
