// tier: more
/** Streams on whole nodes in virtual time: what the simulator's short runs with small values do not reach. */
import { expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { stampMs } from "../../../src/base/hlc.js";
import { idOf } from "../../../src/base/key-id.js";
import { limits } from "../../../src/base/limits.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import type { StreamPosition, StreamRead } from "../../../src/node/api/streams.js";
import { testPrimitives as primitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const HOUR_MS = 3_600_000;
const BEGINNING = { page: 0, offset: 0 };

/** A cluster whose bucket `b` has the stream `s`, with each new value as a record. */
function streamed(members: number, settings: Partial<NodeSettings> = {}, replicas = 3) {
  const cluster = new TestCluster(1, settings, { partitions: 64, replicas });
  cluster.more = {
    recorderOf: (bucket) => (bucket === "b" ? { shard: "s", recordOf: (_, after) => after } : undefined),
  };
  for (let n = 1; n <= members; n++) cluster.start(`n${n}`);
  cluster.settle();
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { consistency: "consistent" }, done));
  const idFor = (key: string) => idOf(primitives, "b", key, "consistent");
  const read = (from: StreamPosition, at = "n1") =>
    cluster.wait<Outcome<StreamRead>>((done) =>
      cluster.node(at).streams.read({ shard: "s", from, limit: 1_000, bytesMax: Infinity }, done),
    );
  const seek = (atMs: number) =>
    valueOf(cluster.wait<Outcome<StreamPosition>>((done) => cluster.node("n1").streams.seek("s", atMs, done)));
  return {
    cluster,
    idFor,
    read,
    seek,
    put: (value: string, key = "k", at = "n1") => cluster.put(at, key, value, { id: idFor(key) }),
    texts: (from = BEGINNING, at = "n1") => valueOf(read(from, at)).records.map(({ bytes }) => cluster.text(bytes)),
  };
}

function valueOf<T>(outcome: Outcome<T>): T {
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

it("has a change when its writer is answered, through every member, also beyond what the anchor knows (I477)", () => {
  const { put, texts, seek } = streamed(4);
  for (let n = 0; n < 70; n++) {
    const end = seek(Infinity);
    put(`${n}`, `key-${n % 7}`, `n${(n % 4) + 1}`);
    expect(texts(end, `n${((n + 1) % 4) + 1}`)).toEqual([`${n}`]);
  }
  expect(texts()).toHaveLength(70);
});

it("keeps records for a day, never uses a place again, and leaves nothing behind (I480)", () => {
  const { cluster, put, read, seek, texts } = streamed(1, { gossipIntervalMs: 600_000 });
  const sinceADay = () => seek(stampMs(cluster.stampNow()) - limits.streamRetentionMs);
  put("first");
  const first = sinceADay();
  cluster.timeline.run(23 * HOUR_MS);
  put("second");
  expect(texts(sinceADay())).toEqual(["first", "second"]);
  cluster.timeline.run(3 * HOUR_MS);
  put("third");
  expect(texts(sinceADay())).toEqual(["second", "third"]);
  expect(read(first)).toMatchObject({ failure: { code: "not-found" } });
  const end = seek(Infinity);
  cluster.timeline.run(26 * HOUR_MS);
  expect(seek(Infinity)).toEqual(BEGINNING);
  put("fourth");
  expect(texts(end)).toEqual(["fourth"]);
  expect(sinceADay().page).toBeGreaterThan(end.page);
});

it("takes writes while the stream's owner is down until an outbox is full, and publishes them later (I481)", () => {
  const { cluster, idFor, put, texts } = streamed(2, {}, 1);
  const ownerOf = (id: Uint8Array) => cluster.node("n1").ring.owners(cluster.node("n1").keyOfId(id).partition)[0];
  const away = ownerOf(idOf(primitives, "_kvorum", "stream/s", "ordered-consistent", "")) as string;
  const there = away === "n1" ? "n2" : "n1";
  const key = ["a", "b", "c", "d", "e", "f", "g"].find((each) => ownerOf(idFor(each)) === there) as string;
  cluster.kill(away);
  const values = ["0", "1", "2", "3"].map((digit) => digit.repeat(limits.outboxBytesMax / 3 + 1));
  expect(values.map((value) => put(value, key, there))).toMatchObject([
    { ok: true },
    { ok: true },
    { ok: true },
    { failure: { code: "overloaded", effect: "none" } },
  ]);
  cluster.restart(away);
  cluster.timeline.run(15_000);
  expect(texts().map((text) => text[0])).toEqual(["0", "1", "2"]);
  expect(put("4", key, there).ok).toBe(true);
});
