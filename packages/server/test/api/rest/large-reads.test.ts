/** Batches and transactions over HTTP read no more than their answer can use, and share a limit of memory (I489). */
import { expect, test, vi } from "vitest";
import { ok, type NodeApi } from "@kvorum/core";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { Reservation } from "../../../src/network/http/room.js";
import { gotOf, serveRest } from "./harness.js";

const KIB = 1024;
const operations = Array.from({ length: 20 }, (_, n) => ({ op: "get", bucket: "b", key: `k${n}` }));
const batch = { body: JSON.stringify({ operations }), headers: { "content-type": "application/json" } };
const statusesOf = (json: Record<string, unknown>): number[] =>
  (json["results"] as { status: number }[]).map(({ status }) => status);

test("a batch stops reading when its answer is full, and frees its memory for the next", async () => {
  const api = await serveRest({ batchBytesMax: 1000 * KIB, httpReadsBytesMax: 1000 * KIB });
  api.node.got = ok(gotOf({ value: "v".repeat(300 * KIB) }));
  for (const reads of [4, 8]) {
    const statuses = statusesOf((await api.ask("POST", "/v1/batch", batch)).json());
    expect(statuses).toEqual(operations.map((_, at) => (at < 4 ? 200 : 413)));
    expect(api.node.gets).toHaveLength(reads);
  }
  await api.api.close();
});

test("a transaction that reads waits for the one before it, and one that only writes does not", async () => {
  // No reservation lapses, however slow the machine is.
  const after = (ms: number, ring: () => void): (() => void) => (ms < 1_000 ? systemClock.after(ms, ring) : () => {});
  const api = await serveRest({ httpReadsBytesMax: 1000 * KIB }, 0, { clock: { ...systemClock, after } });
  const applied = vi.spyOn(Reservation.prototype, "apply");
  const begun: { readonly op: string | undefined; readonly answer: () => void }[] = [];
  const transact: NodeApi["transact"] = ({ operations }, _options, reply) =>
    void begun.push({
      op: operations[0]?.op,
      answer: () => reply(ok({ kind: "transacted", failed: [], results: [{}] })),
    });
  Object.assign(api.node, { transact });
  const send = (op: string) =>
    api.ask("POST", "/v1/transactions", { body: JSON.stringify({ operations: [{ op, bucket: "b", key: "k" }] }) });
  const untilBegun = (...ops: string[]): Promise<void> =>
    vi.waitFor(() => expect(begun.map(({ op }) => op)).toEqual(ops), { timeout: 30_000 });

  const answers = [send("get"), send("get")];
  await vi.waitFor(() => expect(applied).toHaveBeenCalledTimes(2), { timeout: 30_000 });
  answers.push(send("delete"));
  await untilBegun("get", "delete");
  begun[0]?.answer();
  await untilBegun("get", "delete", "get");
  for (const { answer } of begun.slice(1)) answer();
  expect((await Promise.all(answers)).map(({ status }) => status)).toEqual([200, 200, 200]);
  applied.mockRestore();
  await api.api.close();
});
