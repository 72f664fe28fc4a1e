/**
 * How a replica reads, merges and writes a key (Dynamo §4.3), also when the store fails or several callers change the
 * key at once.
 */
import { describe, expect, it } from "vitest";
import { keyIdOf } from "../../../src/base/key-id.js";
import { defaultSettings } from "../../../src/node/api/settings.js";
import type { Batch } from "../../../src/ports/storage.js";
import { Actors } from "../../../src/node/replica/actors.js";
import { Journal } from "../../../src/receipts/journal.js";
import { InFlightEpochs } from "../../../src/replication/in-flight-epochs.js";
import { BucketTags } from "../../../src/node/replica/bucket-tags.js";
import { DeletedBuckets } from "../../../src/node/replica/deleted-buckets.js";
import { PartitionStats } from "../../../src/node/replica/partition-stats.js";
import type { Change, Held } from "../../../src/node/replica/held.js";
import type { StoredStatus } from "../../../src/wire/shared/statuses.js";
import { Replica } from "../../../src/node/replica/replica.js";
import { States } from "../../../src/node/replica/states.js";
import { EMPTY_STATE } from "../../../src/versions/key-state.js";
import { EMPTY_CONTEXT } from "../../../src/versions/context.js";
import { write } from "../../../src/versions/write.js";
import { NO_STAMP, stampAt } from "../../../src/base/hlc.js";
import { testPrimitives } from "../../primitives.js";
import { Timeline } from "../timeline.js";
import { TestStorage } from "../test-storage.js";

const INSTANCE = 7;
const key = keyIdOf(testPrimitives, 64, "b", "k");

function replicaOn(readDelayMs: number) {
  const timeline = new Timeline();
  const storage = new TestStorage((delayMs, run) => void timeline.after(delayMs, run));
  storage.readDelayMs = readDelayMs;
  const batches: Batch[] = [];
  const apply = storage.apply.bind(storage);
  storage.apply = (batch, done) => {
    batches.push(batch);
    apply(batch, done);
  };
  const states = new States(testPrimitives, new Uint8Array(32));
  const actors = new Actors(INSTANCE, 1, { boot: 1, birth: 0 });
  const found: number[] = [];
  const toRepair: Uint8Array[] = [];
  const replica = new Replica({
    feedNumbers: { of: () => undefined },
    hasFastPath: true,
    journal: new Journal({
      primitives: testPrimitives,
      storage,
      clock: timeline,
      partitions: 16,
      settings: defaultSettings,
    }),
    primitives: testPrimitives,
    storage,
    states,
    actors,
    stats: new PartitionStats(testPrimitives),
    tags: new BucketTags(testPrimitives),
    entries: { changes: () => undefined },
    trees: { changed: () => {}, doubt: () => {} },
    overwritten: { keep: () => [], keepMissing: () => [], keepDiscarded: () => [] },
    purges: { seeState: () => {} },
    deleted: new DeletedBuckets(states, { deletedAt: () => NO_STAMP, floorOf: () => NO_STAMP, isDropped: () => false }),
    epochs: new InFlightEpochs(1_000, 0),
    placements: { isOwner: () => true, isSyncing: () => false },
    modeOf: () => "siblings",
    raiseWith: () => [],
    onDamage: () => void found.push(timeline.nowMs),
    onWrite: () => {},
    onChange: (_key, _before, _body, _digest, done) => done,
    onDoubtful: ({ id }) => void toRepair.push(id),
    onFull: () => {},
    onDamageReplaced: () => {},
  });
  /** A blind write by this node, as its coordinator decides it. */
  const decideWrite =
    (value: string) =>
    (held: Held): Change => {
      const record = held.kind === "absent" ? undefined : held.record;
      const before = record === undefined ? EMPTY_STATE : states.parse(record.body).state;
      const fresh = actors.next;
      const written = write(before, {
        mode: "siblings",
        instance: INSTANCE,
        fresh,
        context: EMPTY_CONTEXT,
        stamp: stampAt(1),
        deleted: false,
        lifetime: actors.inForce(record?.lifetime),
        contentType: "",
        value: Uint8Array.of(...value.split("").map((c) => c.charCodeAt(0))),
        origin: { node: "n1", fallback: false, context: false },
      });
      if (written.lifetime === fresh) actors.take();
      const incomplete = held.kind === "unknown" && held.damaged;
      return { body: states.encode(written.state), incomplete, lifetime: written.lifetime };
    };
  const held = (): Held => {
    let answer: Held | undefined;
    replica.read(key, (found) => (answer = found));
    timeline.run(100);
    return answer as Held;
  };
  const valuesHeld = (): number => {
    const now = held();
    return now.kind === "state" ? states.parse(now.record.body).state.siblings.length : 0;
  };
  return { timeline, storage, states, actors, replica, batches, found, toRepair, decideWrite, held, valuesHeld };
}

describe.each([
  ["a store that answers at once", 0],
  ["a store that answers later", 3],
])("a replica on %s", (_, readDelayMs) => {
  it("reads, changes and writes a key in one step, even if a change is requested while another is being decided", () => {
    const { replica, timeline, decideWrite, valuesHeld } = replicaOn(readDelayMs);
    const statuses: StoredStatus[] = [];
    const done = (status: StoredStatus): void => void statuses.push(status);
    replica.modify(
      key,
      (held) => {
        const change = decideWrite("outer")(held);
        // A client may send its next request from within the callback that answers the last one.
        replica.modify(key, decideWrite("inner"), done);
        return change;
      },
      done,
    );
    for (let i = 0; i < 8; i++) replica.modify(key, decideWrite(`${i}`), done);
    timeline.run(200);
    expect(statuses).toEqual(Array.from({ length: 10 }, () => "durable"));
    expect(valuesHeld()).toBe(10);
  });

  it("can still write a key after a change of it has thrown an error", () => {
    const { replica, timeline, decideWrite, valuesHeld } = replicaOn(readDelayMs);
    const broken = (): Change => {
      throw new Error("broken");
    };
    const run = (): void => {
      replica.modify(key, broken, () => {});
      timeline.run(100);
    };
    expect(run).toThrow("broken");
    replica.modify(key, decideWrite("v"), () => {});
    timeline.run(100);
    expect(valuesHeld()).toBe(1);
  });

  it("does not write a state that adds nothing, and confirms it only when the existing state is on disk", () => {
    const { replica, timeline, decideWrite, batches, states, held } = replicaOn(readDelayMs);
    replica.modify(key, decideWrite("v"), () => {});
    const body = (held() as { record: { body: Uint8Array } }).record.body;
    let told = false;
    replica.modify(key, decideWrite("w"), () => {});
    replica.merge(key, states.parse(body.slice()), false, () => (told = true));
    timeline.run(readDelayMs * 2);
    expect(told).toBe(false);
    timeline.run(100);
    expect(told).toBe(true);
    expect(batches.filter((batch) => (batch.records ?? []).length > 0)).toHaveLength(2);
  });

  it("uses a new actor after the disk was full, because a dot of the failed write may have been sent", () => {
    const { replica, timeline, storage, decideWrite, actors, held } = replicaOn(readDelayMs);
    replica.modify(key, decideWrite("v"), () => {});
    timeline.run(100);
    const before = held();
    storage.full = true;
    const statuses: StoredStatus[] = [];
    replica.modify(key, decideWrite("w"), (status) => {
      statuses.push(status);
      storage.full = false;
      // The actor is replaced before any caller hears that the write failed.
      expect(before.kind === "state" && actors.inForce(before.record.lifetime)).toBe(undefined);
    });
    timeline.run(100);
    expect(statuses).toEqual(["full"]);
    expect(held()).toEqual(before);
  });

  it("reports a damaged record once, however often it is read, and again if it is damaged again", () => {
    const { replica, timeline, storage, decideWrite, states, found, held } = replicaOn(readDelayMs);
    const place = { partition: key.partition, hash: key.hash, key: key.id };
    replica.modify(key, decideWrite("v"), () => {});
    const body = (held() as { record: { body: Uint8Array } }).record.body.slice();
    storage.damage(place);
    for (let i = 0; i < 5; i++) expect(held()).toEqual({ kind: "unknown", record: undefined, damaged: true });
    expect(found).toHaveLength(1);
    replica.merge(key, states.parse(body), true, () => {});
    timeline.run(100);
    expect(held().kind).toBe("state");
    storage.damage(place);
    held();
    expect(found).toHaveLength(2);
    expect(replica.damagedRecords).toBe(2);
  });

  it("names a damaged record for repair when it is read, after a scan has reported only its hash", () => {
    const { replica, timeline, storage, found, toRepair, decideWrite, held } = replicaOn(readDelayMs);
    replica.modify(key, decideWrite("v"), () => {});
    timeline.run(100);
    storage.damage({ partition: key.partition, hash: key.hash, key: key.id });
    replica.reporting(key.partition, () => {})({ damaged: 1, hashes: [key.hash] });
    expect([found.length, toRepair]).toEqual([1, []]);
    // The repair gives up if no other owner knows the hash, but a hint may have brought them the key since.
    held();
    expect([found.length, toRepair]).toEqual([1, [key.id]]);
  });

  it('answers "unknown" for a damaged record until the states of all other owners were merged, and keeps what was merged before', () => {
    const { replica, timeline, storage, decideWrite, states, held } = replicaOn(readDelayMs);
    replica.modify(key, decideWrite("v"), () => {});
    const body = (held() as { record: { body: Uint8Array } }).record.body.slice();
    storage.damage({ partition: key.partition, hash: key.hash, key: key.id });
    replica.merge(key, states.parse(body), false, () => {});
    timeline.run(100);
    expect(held()).toMatchObject({ kind: "unknown", damaged: true, record: { incomplete: true } });
    replica.modify(key, decideWrite("w"), () => {});
    timeline.run(100);
    expect(held()).toMatchObject({ kind: "unknown", damaged: true, record: { incomplete: true } });
    replica.merge(key, states.parse(body), true, () => {});
    timeline.run(100);
    expect(held()).toMatchObject({ kind: "state", record: { incomplete: false } });
  });

  it("writes a hint in the same batch as its state, and also if the state adds nothing", () => {
    const { replica, timeline, decideWrite, batches, states, held } = replicaOn(readDelayMs);
    const meta = [{ name: "hint/1", value: new Uint8Array([1]) }];
    replica.modify(
      key,
      (found) => ({ ...decideWrite("v")(found), meta }),
      () => {},
    );
    timeline.run(100);
    const body = (held() as { record: { body: Uint8Array } }).record.body.slice();
    const named: number[] = [];
    replica.merge(
      key,
      states.parse(body),
      false,
      () => {},
      (merged) => (named.push(merged.length), meta),
    );
    timeline.run(100);
    // The first record of a bucket is written together with the bucket's number.
    expect(batches.map(({ records = [], meta: kept = [] }) => [records.length, kept.length])).toEqual([
      [1, 2],
      [0, 1],
    ]);
    expect(named).toEqual([body.length]);
  });

  it("removes a key together with its actor and its hints", () => {
    const { replica, timeline, decideWrite, batches, actors, held } = replicaOn(readDelayMs);
    replica.modify(key, decideWrite("v"), () => {});
    timeline.run(100);
    const before = held();
    const statuses: StoredStatus[] = [];
    const meta = [{ name: "hint/1", value: undefined }];
    replica.modify(
      key,
      () => ({ remove: true, meta }),
      (status) => statuses.push(status),
    );
    timeline.run(100);
    expect(statuses).toEqual(["durable"]);
    expect(held()).toEqual({ kind: "absent" });
    expect(batches.at(-1)).toMatchObject({ records: [{ value: undefined }], meta });
    replica.modify(key, decideWrite("w"), () => {});
    timeline.run(100);
    const births = [before, held()].map((each) => (each.kind === "state" ? each.record.lifetime?.birth : undefined));
    expect(births).toEqual([1, 2]);
    expect(actors.next.birth).toBe(3);
  });

  it("replaces its actor if another member's state contains dots of this node that the node has lost", () => {
    const { replica, timeline, storage, decideWrite, states, held } = replicaOn(readDelayMs);
    replica.modify(key, decideWrite("v"), () => {});
    timeline.run(100);
    const older = storage.disk.partitions.get(key.partition)?.[0]?.value.slice() as Uint8Array;
    replica.modify(key, decideWrite("w"), () => {});
    const newer = (held() as { record: { body: Uint8Array } }).record.body.slice();
    // An older record is on disk again: the second write is lost.
    storage.apply({ records: [{ partition: key.partition, hash: key.hash, key: key.id, value: older }] }, () => {});
    replica.merge(key, states.parse(newer), false, () => {});
    expect(held()).toMatchObject({ kind: "state", record: { lifetime: undefined } });
  });
});
