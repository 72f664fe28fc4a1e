/**
 * A random history of one place: backups with and without pruning, members that are down or cut off, files that are
 * lost, archived or changed, replaced clusters, wrong clocks, killed runs, and two runs at once. The model remembers each
 * byte that was stored and what the members had, so it knows by itself which backups are still whole.
 */
import { Rng } from "@kvorum/core";
import { gunzipSync } from "node:zlib";
import { vi } from "vitest";
import type { Backup } from "../../../src/backups/cluster/catalog.js";
import type { BackupStore } from "../../../src/backups/cluster/store.js";
import type { BackupSource } from "../../../src/backups/cluster/take-backup.js";
import { down, memberOf, MemoryStore, type Log } from "./memory-place.js";

export const NAMES = ["n1", "n2", "n3", "n4"];
/** Each partition lacks another member. So a backup can spare any one of them, and no two. */
export const RING = NAMES.map((_, partition) => ({ partition, owners: NAMES.filter((_, at) => at !== partition) }));
const STEPS = 30;
const HOUR_MS = 3_600_000;

export interface Run {
  readonly cluster: string;
  readonly members: readonly BackupSource[];
  readonly isEncrypted: boolean;
  readonly keep: number | undefined;
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
}

/** What the commands do. */
export interface Commands {
  /** Returns the name of the backup if it is reported as whole. */
  backUp(store: BackupStore, run: Run): Promise<string | undefined>;
  look(store: BackupStore): Promise<{
    /** The names of the backups that are listed as whole. */
    readonly listed: readonly string[];
    /** The name of the backup that a restore takes by default; undefined if it refuses. */
    readonly chosen: string | undefined;
    readonly restore: (name: string) => Promise<Record<string, Log>>;
  }>;
}

interface Taken {
  readonly name: string;
  readonly cluster: string;
  readonly logs: Readonly<Record<string, Log>>;
  /** The files in the place that each member needs. */
  readonly needs: readonly (readonly string[])[];
  /** Orders the backups: one is newer than another for certain only if it began in a later step. */
  readonly step: number;
}

export class History {
  readonly story: string[] = [];
  readonly #rng: Rng;
  readonly #store = new MemoryStore();
  readonly #taken: Taken[] = [];
  readonly #harmed = new Set<string>();
  readonly #keep: number;
  readonly #tiers: Pick<Run, "keepHourly" | "keepDaily">;
  #logs: Record<string, Log> = {};
  #cluster = "";
  #isEncrypted: boolean;
  #step = 0;
  #serial = 0;

  constructor(
    readonly commands: Commands,
    seed: number,
  ) {
    this.#rng = new Rng(seed);
    this.#keep = 1 + this.#below(3);
    this.#tiers = { keepHourly: this.#one([undefined, 2, 5]), keepDaily: this.#one([undefined, 3]) };
    this.#isEncrypted = this.#below(4) === 0;
    this.#replaceCluster();
  }

  /** Needs a fake `Date`. @throws Error with the promise that was broken */
  async run(): Promise<void> {
    vi.setSystemTime(Date.UTC(2026, 0, 1));
    for (; this.#step < STEPS; this.#step++) {
      // Sometimes back, and sometimes so far ahead that what killed runs left is removed.
      vi.setSystemTime(Date.now() + this.#one([0, 0, 0, 1, 1, 1, 30, -5]) * HOUR_MS + 1_000 + this.#below(60_000));
      const dice = this.#below(20);
      if (dice < 4) this.#harm();
      else if (dice === 4) this.#replaceCluster();
      else if (dice === 5) this.#isEncrypted = !this.#isEncrypted;
      else await this.#backUp(dice < 9 ? 2 : 1);
      await this.#check();
    }
  }

  #replaceCluster(): void {
    this.#cluster = `c${this.#serial++}`;
    this.#logs = Object.fromEntries(NAMES.map((name) => [name, {}]));
    this.story.push(`cluster ${this.#cluster}`);
  }

  /** Each member writes, and may lose the end of its open segment, close that, or merge one away. */
  #write(): void {
    for (const name of NAMES) {
      const files = Object.entries(this.#logs[name] ?? {});
      const closed = files.filter(([, text]) => text.includes("closed") && this.#below(5) > 0);
      const [file, text] = files.find(([, each]) => !each.includes("closed")) ?? [`${this.#serial++}.log`, "open"];
      const left = this.#below(6) === 0 ? text.slice(0, 1 + this.#below(text.length)) : text;
      const added = this.#one(["", ` ${this.#serial++}`, ` ${this.#serial++}`, ` closed ${this.#serial++}`]);
      this.#logs = { ...this.#logs, [name]: { ...Object.fromEntries(closed), [file]: left + added } };
    }
  }

  #harm(): void {
    const { files } = this.#store;
    const folder = this.#one(["files/", "files/", "files/", "backups/", "running/"]);
    const name = this.#one([...files.keys()].filter((each) => each.startsWith(folder) && !this.#harmed.has(each)));
    const file = files.get(name);
    if (file === undefined) return;
    const how = this.#one(["lose", "archive", "cut", "empty", "flip"]);
    this.story.push(`${how} ${name}`);
    this.#harmed.add(name);
    const contents = Buffer.from(file.contents);
    // Not the last byte, which is a catalog's line end.
    const at = this.#below(contents.length - 1);
    contents.writeUInt8(contents.readUInt8(at) ^ 1, at);
    if (how === "lose") files.delete(name);
    else if (how === "archive") file.isArchived = true;
    else this.#store.write(name, how === "flip" ? contents : file.contents.subarray(0, how === "cut" ? at : 0));
  }

  async #backUp(runs: number): Promise<void> {
    const before = this.#whole();
    await Promise.all(Array.from({ length: runs }, () => this.#oneRun()));
    const after = this.#whole();
    for (const cluster of new Set(before.map((each) => each.cluster))) {
      const [had, has] = [before, after].map((all) => all.filter((each) => each.cluster === cluster)) as [
        Taken[],
        Taken[],
      ];
      if ((has.at(-1)?.step ?? -1) < (had.at(-1) as Taken).step) {
        throw new Error(`the newest whole backup of ${cluster} is gone`);
      }
      if (has.length < Math.min(had.length, this.#keep))
        throw new Error(`too few whole backups of ${cluster} are left`);
    }
  }

  async #oneRun(): Promise<void> {
    this.#write();
    const cluster = this.#cluster;
    const logs = this.#logs;
    const away = NAMES.filter(() => this.#below(8) === 0);
    const members = NAMES.map((name) => {
      const isAway = away.includes(name);
      return isAway && this.#below(2) === 0 ? down(name) : memberOf(name, logs[name] as Log, { isCut: isAway });
    });
    const keep = this.#below(4) === 0 ? undefined : this.#keep;
    let requestsLeft = this.#below(5) === 0 ? this.#below(60) : Infinity;
    this.story.push(`backup without [${away.join()}], keep ${keep}, killed after ${requestsLeft}`);
    const store = new MemoryStore(this.#store.files, async () => {
      // Mostly short pauses, and some in which the other run does all its work.
      for (let turns = this.#one([0, 0, 0, 1, 3, 10, 10, 30, 30, 2000]); turns > 0; turns--) await Promise.resolve();
      if (requestsLeft-- <= 0) throw new Error("killed");
      vi.setSystemTime(Date.now() + 1);
    });
    const write = store.write.bind(store);
    store.write = (path, contents) => {
      write(path, contents);
      const [, name] = /^backups\/(.*)\.json$/.exec(path) ?? [];
      if (name === undefined) return;
      const packed = Buffer.from((JSON.parse(contents.toString()) as { members: string }).members, "base64");
      const needs = (JSON.parse(gunzipSync(packed).toString()) as Backup["members"]).map(({ files }) => [
        path,
        ...files.flatMap(({ pieces }) => pieces.map(({ stored }) => stored)),
      ]);
      this.#taken.push({ name, cluster, logs, needs, step: this.#step });
    };
    const run = { cluster, members, keep, ...(keep !== undefined && this.#tiers), isEncrypted: this.#isEncrypted };
    const name = await this.commands.backUp(store, run).catch((error: unknown): undefined => {
      // Another run may have pruned this backup already.
      const isExcused = requestsLeft < 0 || away.length === NAMES.length || this.#isOvertaken(logs);
      if (!isExcused) throw new Error(`a backup failed: ${String(error)}`);
    });
    if (requestsLeft < 0 || this.#isOvertaken(logs)) return;
    if ((name !== undefined) !== (away.length === 0)) throw new Error(`a backup is reported wrongly: ${name}`);
    if (name !== undefined && !this.#whole().some((each) => each.name === name)) {
      throw new Error(`${name} is reported as whole, and lacks files`);
    }
  }

  #isOvertaken(logs: Taken["logs"]): boolean {
    const own = this.#taken.find((each) => each.logs === logs);
    const isAlone = this.#taken.every((each) => each === own || each.step < this.#step);
    return own !== undefined && !isAlone && !this.#store.files.has(`backups/${own.name}.json`);
  }

  async #check(): Promise<void> {
    for (const { name, needs } of this.#taken.filter((each) => this.#store.files.has(`backups/${each.name}.json`))) {
      const gone = needs.flat().find((stored) => !this.#store.files.has(stored) && !this.#harmed.has(stored));
      if (gone !== undefined) throw new Error(`${gone} was removed, although ${name} needs it`);
    }
    const { listed, chosen, restore } = await this.commands.look(this.#store).catch((error: unknown) => {
      throw new Error(`the backups can't be listed: ${String(error)}`);
    });
    for (const name of listed) {
      const restored = await restore(name).catch(String);
      if (JSON.stringify(restored) === JSON.stringify(this.#taken.find((each) => each.name === name)?.logs)) continue;
      throw new Error(`${name} is listed as whole, and does not restore: ${JSON.stringify(restored)}`);
    }
    const unlisted = this.#whole().find(({ name }) => !listed.includes(name));
    if (unlisted !== undefined) throw new Error(`${unlisted.name} is whole, and is not listed so`);
    const enough = this.#taken.filter((each) => this.#intact(each) >= NAMES.length - 1);
    const isRight =
      chosen === undefined
        ? enough.length === 0
        : enough.some(({ name, step }) => name === chosen && step === enough.at(-1)?.step);
    if (!isRight) throw new Error(`restore takes ${chosen} instead of ${enough.at(-1)?.name}`);
  }

  #whole(): Taken[] {
    return this.#taken.filter((each) => this.#intact(each) === NAMES.length);
  }

  /** How many members of the backup can be restored. */
  #intact({ needs }: Taken): number {
    return needs.filter((files) => files.every((name) => this.#store.files.has(name) && !this.#harmed.has(name)))
      .length;
  }

  #below(count: number): number {
    return this.#rng.below(Math.max(1, count));
  }

  #one<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)] as T;
  }
}
