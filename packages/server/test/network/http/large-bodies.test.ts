/** Only a few large bodies are worked on at once (I490). */
import { once } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { limits } from "@kvorum/core";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { Connection } from "../../../src/network/http/connections.js";
import { Reservation, Room } from "../../../src/network/http/room.js";
import { paced } from "../../../src/base/pacing.js";
import { serveRest, type Harness } from "../../api/rest/harness.js";

const MIB = 1024 * 1024;
const PATIENCE = { timeout: 30_000 };
const headers = { "content-type": "application/json" };
const bodyOf = (bytes: number): string =>
  JSON.stringify({ operations: [{ op: "delete", bucket: "b", key: "k" }] }).padEnd(bytes);

let api: Harness;
/** The API's timers of a second or more, by their length. They ring only when the test says so. */
let timers: Map<() => void, number>;
let applied: { readonly mock: { readonly calls: unknown[] } };

beforeEach(async () => {
  timers = new Map();
  const after = (ms: number, ring: () => void): (() => void) => {
    if (ms < 1_000) return systemClock.after(ms, ring);
    timers.set(ring, ms);
    return () => void timers.delete(ring);
  };
  api = await serveRest({ httpBodiesBytesMax: 4 * MIB }, 0, { clock: { ...systemClock, after } });
  api.node.waiting = [];
  applied = vi.spyOn(Reservation.prototype, "apply");
});

afterEach(async () => {
  answerAll();
  await api.api.close();
  vi.restoreAllMocks();
});

function answerAll(): void {
  const { waiting = [] } = api.node;
  api.node.waiting = undefined;
  for (const answer of waiting) answer();
}

function ringAll(ms: number): void {
  for (const [ring, length] of new Map(timers)) if (length === ms && timers.delete(ring)) ring();
}

/** Resolves when the API has the whole body, and has begun with it if that is its turn. */
async function sent(bytes: number) {
  const before = applied.mock.calls.length;
  const answer = api.ask("POST", "/v1/batch", { body: bodyOf(bytes), headers });
  await vi.waitFor(() => expect(applied.mock.calls).toHaveLength(before + 1), PATIENCE);
  // Paced steps run in order, and such a body takes fewer than these.
  for (let step = 0; step < 50; step++) await paced(() => {});
  return { answer };
}

const untilBegun = (count: number): Promise<void> =>
  vi.waitFor(() => expect(api.node.puts).toHaveLength(count), PATIENCE);

test("large batches wait for those before them, and single values do not", async () => {
  const batches = [await sent(2 * MIB), await sent(2 * MIB), await sent(2 * MIB)];
  expect(api.node.puts).toHaveLength(2);
  const single = api.ask("PUT", "/v1/kv/b/single", { body: "v".repeat(MIB) });
  await untilBegun(3);
  expect(api.node.puts[2]?.command.value).toHaveLength(MIB);
  answerAll();
  for (const { answer } of batches) expect((await answer).status).toBe(200);
  expect((await single).status).toBeLessThan(300);
});

test("a body above the limit runs alone, and gives its turn up if it hangs", async () => {
  await sent(5 * MIB);
  await sent(2 * MIB);
  expect(api.node.puts).toHaveLength(1);
  ringAll(2_000);
  await untilBegun(2);
});

test("a batch that gets no turn is refused, and has no effect", async () => {
  await sent(4 * MIB);
  const { answer } = await sent(2 * MIB);
  ringAll(limits.httpBodyWaitMs);
  expect((await answer).json()).toMatchObject({ status: 503, effect: "none" });
  expect(api.node.puts).toHaveLength(1);
});

test("a batch whose client has left while it waited is not carried out", async () => {
  const first = await sent(4 * MIB);
  const closed = vi.spyOn(Connection.prototype, "closed");
  const socket = api.open();
  const head = `POST /v1/batch HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: ${2 * MIB}`;
  socket.write(`${head}\r\n\r\n${bodyOf(2 * MIB)}`);
  await vi.waitFor(() => expect(applied.mock.calls).toHaveLength(2), PATIENCE);
  await once(socket.destroy(), "close");
  await vi.waitFor(() => expect(closed).toHaveBeenCalled(), PATIENCE);
  const last = await sent(2 * MIB);
  answerAll();
  await Promise.all([first.answer, last.answer]);
  expect(api.node.puts).toHaveLength(2);
});

test("a body keeps its turn while the node is still working", () => {
  let isWorking = true;
  const after = (ms: number, ring: () => void) => (timers.set(ring, ms), () => {});
  const room = new Room(MIB, { ...systemClock, after }, () => isWorking);
  new Reservation(room, { wantedBytes: () => MIB, decided: () => {} }).apply(0);
  ringAll(2_000);
  expect(room.bytes).toBe(MIB);
  isWorking = false;
  ringAll(2_000);
  expect(room.bytes).toBe(0);
});
