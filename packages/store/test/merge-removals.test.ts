/** A merge keeps a removal until the record that follows it is on disk. */
import { Rng, type Batch, type ReadOutcome, type StorageError } from "@kvorum/core";
import { SimulatedDisk, type LogStorage } from "@kvorum/store";
import { expect, it } from "vitest";
import { testPrimitives } from "../../core/test/primitives.js";
import { opened, SMALL } from "./log-on.js";

const keyOf = (i: number) => ({ partition: 0, hash: testPrimitives.hash64(Uint8Array.of(i)), key: Uint8Array.of(i) });
const put = (i: number, size: number): Batch => ({ records: [{ ...keyOf(i), value: new Uint8Array(size) }] });
const both = (value: Uint8Array | undefined): Batch => ({
  records: [{ ...keyOf(0), value }],
  meta: [{ name: "fact", value }],
});
const applied = (storage: LogStorage, batch: Batch): Promise<StorageError | undefined> =>
  new Promise((done) => storage.apply(batch, done));

it("a removed key and fact stay removed if their next write finds no space during a merge", async () => {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) });
  let refuse: (() => void) | undefined;
  let rewritten: Promise<StorageError | undefined> | undefined;
  const create = disk.create.bind(disk);
  const open = disk.open.bind(disk);
  // The group with the next write waits, and is refused when the merge has decided what it copies.
  disk.create = (name, done) =>
    create(name, (file) => {
      if (typeof file === "string") return done(file);
      const commit = file.commit.bind(file);
      file.commit = (bytes, ended) => {
        if (bytes.length > 2 * SMALL.segmentBytes) refuse = () => ended("full");
        else commit(bytes, ended);
      };
      done(file);
    });
  const storage = await opened(disk, {
    pace: (_bytes, _urgency, go) => {
      refuse?.();
      refuse = undefined;
      setImmediate(go);
    },
  });
  // A merge reads the index file of a segment with removals before it decides on them.
  disk.open = (name, done) => {
    if (name.endsWith(".idx")) rewritten ??= applied(storage, both(new Uint8Array(SMALL.segmentBytes)));
    open(name, done);
  };

  // The oldest segments are nearly all live, so no merge takes them.
  await applied(storage, both(Uint8Array.of(1)));
  for (let i = 1; i <= 20; i++) await applied(storage, put(i, 500));
  for (let i = 0; i < 10; i++) await applied(storage, put(21, 500));
  await applied(storage, both(undefined));
  await applied(storage, put(22, 10));
  for (let i = 0; i < 200; i++) await applied(storage, put(21, 500));
  expect(await rewritten).toBe("full");

  await new Promise<void>((done) => storage.close(done));
  const again = await opened(disk);
  expect([
    await new Promise<ReadOutcome>((done) => again.get(keyOf(0), done)),
    await new Promise<ReadOutcome>((done) => again.getMeta("fact", done)),
  ]).toEqual([{ kind: "absent" }, { kind: "absent" }]);
});
