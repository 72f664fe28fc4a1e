// tier: more
/** Random histories of a place (model.ts). `KVORUM_BACKUP_SEED=N` runs that one alone. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { drawKeys, parseIdentities } from "../../../src/backups/cluster/age/age-keys.js";
import { findBackup } from "../../../src/backups/cluster/choose.js";
import { listBackups, timeOf } from "../../../src/backups/cluster/catalog.js";
import { partitionGroups } from "../../../src/backups/cluster/coverage.js";
import { Place } from "../../../src/backups/cluster/place.js";
import { pruneBackups } from "../../../src/backups/cluster/prune.js";
import { contentsOf } from "../../../src/backups/cluster/restore-backup.js";
import { wholeOf } from "../../../src/backups/node/read-backup.js";
import { takeCutBackup, type Log } from "./memory-place.js";
import { History, RING, type Commands } from "./model.js";

const ONE = process.env["KVORUM_BACKUP_SEED"];
const COUNT = process.env["KVORUM_TEST_LONG"] === undefined ? 15 : 500;
const SEEDS = ONE === undefined ? Array.from({ length: COUNT }, (_, at) => at + 1) : [Number(ONE)];
const { recipient, identity } = drawKeys();
const identities = parseIdentities(identity);

const commands: Commands = {
  async backUp(store, { cluster, members, isEncrypted, ...retention }) {
    const recipients = isEncrypted ? [recipient] : [];
    const { place, taken } = await takeCutBackup({
      store,
      cluster,
      members,
      recipients,
      partitions: partitionGroups(RING),
    });
    await pruneBackups(place, cluster, retention);
    return taken.state === "whole" ? taken.name : undefined;
  },
  async look(store) {
    const place = await Place.read(store);
    const judged = await Promise.all(place.backups.map((each) => place.judge(each)));
    return {
      listed: judged.filter(({ state }) => state === "whole").map(({ name }) => name),
      chosen: (await findBackup(place).catch(() => undefined))?.found.name,
      restore: (name) => restored(place, name),
    };
  },
};

async function restored(place: Place, name: string): Promise<Record<string, Log>> {
  const { found } = await findBackup(place, { at: timeOf(name) });
  const logs: Record<string, Record<string, string>> = {};
  for (const member of found.backup.members) {
    for (const file of member.files) {
      const contents = await wholeOf(contentsOf({ store: place.store, found, identities }, file));
      (logs[member.name] ??= {})[file.name.slice("log/".length)] = contents.toString();
    }
  }
  return logs;
}

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

async function runAll(tested: Commands): Promise<void> {
  for (const seed of SEEDS) {
    const history = new History(tested, seed);
    await history.run().catch((error: unknown) => {
      throw new Error(`seed ${seed}: ${(error as Error).message}\n${history.story.join("\n")}`);
    });
  }
}

it(
  "what is listed as whole restores, and the newest whole backup of each cluster and all pieces of kept backups stay",
  { timeout: 1_800_000 },
  async () => {
    await expect(runAll(commands)).resolves.toBeUndefined();
  },
);

it.runIf(ONE === undefined)("the model finds a place that trusts its catalogs", async () => {
  vi.spyOn(Place.prototype, "faultOf").mockResolvedValue(undefined);
  await expect(runAll(commands)).rejects.toThrow(/is (listed|reported) as whole|restore takes/);
});

it.runIf(ONE === undefined)("the model finds pruning that keeps only the newest backups", async () => {
  const backUp: Commands["backUp"] = async (store, run) => {
    const name = await commands.backUp(store, { ...run, keep: undefined, keepHourly: undefined, keepDaily: undefined });
    const { backups } = await Place.read(store);
    for (const old of backups.slice(0, -(run.keep ?? Infinity))) await store.remove(`backups/${old.name}.json`);
    return name;
  };
  await expect(runAll({ ...commands, backUp })).rejects.toThrow(/whole backups? of/);
});

it.runIf(ONE === undefined)(
  "the model finds pruning that removes a backup with the pieces that it has stored",
  async () => {
    const backUp: Commands["backUp"] = async (store, run) => {
      const before = await listBackups(store);
      const name = await commands.backUp(store, run);
      const after = await listBackups(store);
      for (const old of before.filter((each) => !after.includes(each)))
        for (const file of await store.list(`files/${old}/`)) await store.remove(file.name);
      return name;
    };
    await expect(runAll({ ...commands, backUp })).rejects.toThrow(/needs it|lacks files/);
  },
);
