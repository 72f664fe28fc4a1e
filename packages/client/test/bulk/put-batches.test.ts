/** Batches of values: each value is stored once, also if its batch is lost, refused or only partly written (I141). */
import { keyIdOf, type ClientPuts, type Message, type PutResult } from "@kvorum/core";
import { expect, it } from "vitest";
import { testPrimitives } from "../../../core/test/primitives.js";
import { OverloadedError, UnreachableError } from "../../src/base/errors.js";
import { PutBatches } from "../../src/transports/put-batches.js";
import type { RawClient } from "../../src/connection/raw-client.js";
import type { RetryingTransport } from "../../src/transports/retrying.js";

interface Put {
  readonly key: string;
  readonly id: number;
  readonly attempt: number | undefined;
}

interface Asked {
  readonly message: ClientPuts;
  readonly accept: (answer: Message) => unknown;
}

/** `answer` gets the number of a batch, from 1. */
function fakes(answer: (batch: number) => readonly PutResult[]) {
  const batches: number[][] = [];
  const puts: Put[] = [];
  const ended: string[] = [];
  const numberIn = (id: Uint8Array): number => new DataView(id.buffer).getUint32(12);
  const raw = {
    ring: { owners: (partition: number) => [`n${partition % 2}`] },
    closed: new AbortController().signal,
    session: {
      ask: async ({ message, accept }: Asked) => {
        batches.push(message.entries.map(({ operationId }) => numberIn(operationId)));
        return accept({ kind: "client-puts-said", results: answer(batches.length), receipts: [] });
      },
    },
  } as unknown as RawClient;
  const transport = {
    put: async (
      _bucket: string,
      key: string,
      _value: unknown,
      options: { operationId: Uint8Array; attempt: number },
    ) => {
      puts.push({ key, id: numberIn(options.operationId), attempt: options.attempt });
      if (key === "bad") throw new Error("refused");
    },
  } as unknown as RetryingTransport;
  const trace = { target: undefined, retries: 0, hedged: false };
  const onEnd = (item: string, error: unknown): void => void ended.push(error === undefined ? item : `${item}: failed`);
  const all = new PutBatches<string>({ raw, transport, bucket: "b", trace, onEnd });
  const add = (key: string, partition = 0): void =>
    all.add(key, { ...keyIdOf(testPrimitives, 8, "b", key), partition }, new Uint8Array(1), "text/plain", key);
  return { all, add, batches, puts, ended };
}

it("what a member leaves to the client is sent again alone, under the same operation id", async () => {
  const { all, add, puts, ended } = fakes(() => ["stored", "alone", "unknown", "alone"]);
  for (const key of ["a", "b", "c", "bad"]) add(key);
  await all.end();
  expect(puts.toSorted((a, b) => a.id - b.id)).toEqual([
    { key: "b", id: 1, attempt: 1 },
    { key: "c", id: 2, attempt: 2 },
    { key: "bad", id: 3, attempt: 1 },
  ]);
  expect(ended.toSorted()).toEqual(["a", "b", "bad: failed", "c"]);
});

it("if no answer comes, all values may have been written; after three such batches there are no more", async () => {
  const { all, add, batches, puts } = fakes(() => {
    throw new UnreachableError("lost", { effect: "unknown" });
  });
  for (const key of ["a", "b", "c"]) {
    expect(all.takes(100)).toBe(true);
    add(key);
    await all.end();
  }
  expect(puts.map(({ attempt }) => attempt)).toEqual([2, 2, 2]);
  expect([batches, all.takes(100)]).toEqual([[[0], [1], [2]], false]);
});

it("an overloaded member gets the same batch again", async () => {
  const { all, add, batches, puts, ended } = fakes((batch) => {
    if (batch === 1) throw new OverloadedError("busy", undefined, { effect: "none" });
    return ["stored"];
  });
  add("a");
  await all.end();
  expect([batches, puts, ended]).toEqual([[[0], [0]], [], ["a"]]);
});

it("a batch has the values for one member, and ends before a later write of the same key", async () => {
  const { all, add, batches, ended } = fakes(() => ["stored", "stored"]);
  for (const [at, key] of ["a", "b", "c", "d"].entries()) add(key, at);
  await all.ended("c");
  expect([batches, ended]).toEqual([[[0, 2]], ["a", "c"]]);
  await all.end();
  expect(ended).toEqual(["a", "c", "b", "d"]);
});
