// tier: more
/** The snapshot of a cut has exactly what was durable at its moment, however the log goes on (I502). */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { limits } from "@kvorum/core";
import { expect, it, onTestFinished } from "vitest";
import { encodeIdentity } from "../../../../core/src/node/api/identity.js";
import { count } from "../../../../core/test/counts.js";
import { openDataFolder } from "../../../src/storage/data-folder/data-folder.js";
import type { Snapshot } from "../../../src/backups/node/snapshot-port.js";
import { openLogStorage } from "../../../src/storage/open-log-storage.js";
import { checkFolder } from "../../../src/storage/offline/check-folder.js";
import { createPrimitives } from "../../../src/storage/offline/log-folder.js";
import { receiveBackup } from "../../../src/backups/node/receive-backup.js";
import { FolderSnapshots } from "../../../src/backups/node/snapshots.js";

const KEYS = 40;
const keyOf = (at: number) => ({ partition: 0, hash: BigInt(at), key: Uint8Array.of(at) });

it.each(Array.from({ length: count(1, 30) }, (_, at) => 53 + at))(
  "with one after every %i writes, among merges",
  async (every) => {
    const folder = await mkdtemp(join(tmpdir(), "kvorum-cuts-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const primitives = await createPrimitives();
    const data = await openDataFolder(join(folder, "data"), { engine: "log", createdBy: "test" });
    const log = await openLogStorage({ path: data.storagePath, primitives, sizes: { segmentBytes: 4096 } });
    const identity = {
      name: "n1",
      clusterId: 1n,
      instance: 1,
      partitions: 64,
      replicas: 3,
      secret: new Uint8Array(32),
    };
    log.apply({ meta: [encodeIdentity(primitives, identity)] }, () => {});
    const snapshots = await FolderSnapshots.open(data.path, () => log.snapshot());
    const durable = new Map<number, string>();
    const expected: Map<number, string>[] = [];
    for (let n = 1; expected.length <= limits.backupCutsMax; n++) {
      // Some keys are written rarely, so that merges have something to copy.
      const key = n % 3 === 0 ? n % KEYS : n % 4;
      const text = String(n).padEnd(150);
      const written = new Promise((done) =>
        log.apply({ records: [{ ...keyOf(key), value: Buffer.from(text) }] }, done),
      );
      if (n % every === 0) snapshots.cuts.keep(expected.push(new Map(durable)) - 1, log.snapshot());
      await written;
      durable.set(key, text);
    }
    await new Promise<void>((done) => log.close(done));
    await data.release();
    expect(log.stats().merges).toBeGreaterThan(0);
    // The oldest has given way, and no later snapshot is sent in its place.
    expect(await snapshots.take(undefined, undefined, 0)).toEqual({ kind: "gone" });
    for (let cut = 1; cut < expected.length; cut++) {
      const taken = (await snapshots.take(undefined, undefined, cut)) as Snapshot;
      const { to } = await receiveBackup(taken.stream, join(folder, `copy-${cut}`));
      await taken.discard();
      expect(await checkFolder(to)).toMatchObject({ damagedRecords: [], problems: [] });
      const copy = await openLogStorage({ path: join(to, "log"), primitives });
      const found = new Map<number, string>();
      await new Promise((done) =>
        copy.scan(
          0,
          0n,
          BigInt(KEYS),
          ({ hash, value }) => Boolean(found.set(Number(hash), Buffer.from(value).toString())),
          done,
        ),
      );
      await new Promise<void>((done) => copy.close(done));
      expect(found).toEqual(expected[cut]);
    }
    expect((await readdir(data.path)).filter((name) => name.startsWith("backup"))).toEqual([]);
  },
);
