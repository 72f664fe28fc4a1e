/**
 * The engine of a live restore: compares a bucket or table (the target) with its copy in a backup (the source), and
 * writes what differs (I971).
 */
import { isDeepStrictEqual } from "node:util";
import type { ConflictView } from "@kvorum/core";
import type { Rejected } from "../import-export/entry.js";
import { Progress } from "../terminal/progress.js";
import { racedDeletesIn } from "../import-export/raced-deletes.js";
import type { Terminal } from "../terminal/io.js";
import { plural } from "../terminal/output.js";
import { hasKeys, pagesOf, persistently } from "./collection.js";
import type { Collection, Described, Stored, WriteOptions } from "./collection.js";
import { Fingerprints, standings } from "./fingerprints.js";

export interface Counts {
  /** The number of the backup's keys that the live bucket or table lacks, or of all of them if it must be recreated. */
  added: number;
  /** The number of keys whose live values differ from those in the backup. Only `--replace` overwrites them. */
  overwritten: number;
  /**
   * The number of live keys that the backup lacks, or of all live keys if the bucket or table must be recreated. Only
   * `--replace` deletes them.
   */
  deleted: number;
  unchanged: number;
}

export interface SettingChange {
  readonly name: string;
  /** The setting's current value in the live bucket or table. Null if it is not set. */
  readonly now: unknown;
  readonly backup: unknown;
}

export interface Plan extends Counts {
  /** The number of values in the backup that have expired since it was taken. They are not restored. */
  readonly expired: number;
  /**
   * The keys at which the backup has a value in conflict with a delete. A restore copies only the value and not the
   * delete, so it warns about them. A key is left out if its values have expired, or if the live bucket or table
   * already has the same values and is not recreated.
   */
  readonly raced: readonly ConflictView[];
  readonly settings: readonly SettingChange[];
  /**
   * The names of the settings that differ from the backup's, and that can be changed only by deleting the live bucket
   * or table and creating it again.
   */
  readonly fixed: readonly string[];
  /** The settings of the live bucket or table when the plan was made. Undefined for a table that does not exist. */
  readonly target: Described | undefined;
}

export interface Applied extends Counts {
  readonly failed: readonly Rejected[];
}

export class Sync {
  readonly #fingerprints = new Fingerprints();

  constructor(
    readonly terminal: Terminal,
    readonly source: Collection,
    readonly original: Described,
    readonly target: Collection,
    /**
     * Whether the restore overwrites and deletes keys of the live bucket or table (`--replace`). Otherwise it only adds
     * the missing ones.
     */
    readonly replaces: boolean,
  ) {}

  /**
   * Works out what the restore would change, without changing anything. It reads the whole bucket or table from the
   * backup, so an unreadable backup fails here, before any live data is touched.
   */
  async plan(): Promise<Plan> {
    const expired = await this.#readSource();
    const target = await this.target.describe();
    const wanted = this.original.settings;
    const now = target?.settings;
    const isFilled = target !== undefined && (await hasKeys(this.target.api, target));
    const fixed = now === undefined ? [] : this.target.fixedAgainst(wanted, now, isFilled);
    const settings = Object.keys({ ...wanted, ...now })
      .map((name) => ({ name, now: now?.[name] ?? null, backup: wanted[name] ?? null }))
      .filter((each) => !isDeepStrictEqual(each.now, each.backup));
    const counts = this.#noCounts();
    if (isFilled) {
      await this.#step(`comparing the live ${this.target.noun}`, 0, async (advance) => {
        for await (const _ of this.#surplus(target, counts, advance));
      });
    }
    const raced = await persistently(() =>
      racedDeletesIn(this.source.api, this.original.bucket, (key) => {
        const standing = this.#fingerprints.standingOf(key);
        return standing !== undefined && (standing !== standings.equal || fixed.length > 0);
      }),
    );
    if (fixed.length === 0) return { ...counts, expired, raced, settings, fixed, target };
    const deleted = counts.deleted + counts.overwritten + counts.unchanged;
    return { ...this.#noCounts(), deleted, expired, raced, settings, fixed, target };
  }

  /**
   * Carries out the plan. `isStale` says that the plan has waited for the user's confirmation, during which clients may
   * have written.
   */
  async apply(plan: Plan, existing: WriteOptions["existing"], isStale: boolean): Promise<Applied> {
    const { target } = this;
    if (plan.fixed.length > 0) await target.drop();
    const to = await target.prepare(this.original.settings);
    const { added, overwritten, deleted, unchanged } = plan;
    let counts: Counts = { added, overwritten, deleted, unchanged };
    // Compare the live keys with the backup again in three cases. Clients may have written while the user was asked for
    // confirmation. Settings may just have been changed, and a bucket that is no longer last-write-wins can show
    // siblings that it hid before. Or keys must be deleted, and the plan has only their number and not their names.
    if (isStale || plan.settings.length > 0 || (this.replaces && deleted > 0)) {
      counts = this.#noCounts();
      const what = `${this.replaces ? "searching for newer" : "comparing"} ${target.unit}s`;
      const total = sizeOf(plan);
      await this.#step(what, plan.fixed.length > 0 ? 0 : total, async (advance) => {
        const surplus = this.#surplus(to, counts, advance);
        if (this.replaces) await target.delete(surplus, to);
        else for await (const _ of surplus);
      });
    }
    if (!this.replaces) Object.assign(counts, { overwritten: 0, deleted: 0 });
    if (plan.fixed.length > 0) counts.deleted += plan.deleted;
    const total = counts.added + counts.overwritten;
    let failed: readonly Rejected[] = [];
    if (total > 0) {
      const lapsed: Stored[] = [];
      const writeDue = (): Promise<readonly Rejected[]> =>
        this.#step(`writing ${target.unit}s`, total, (onWritten) =>
          target.write(this.#due(lapsed), to, { existing, onWritten }),
        );
      failed = await writeDue();
      // Keys may have swapped their unique values since the backup, and then neither can be written first.
      if (this.replaces && failed.length > 0 && failed.every(({ isNotUnique }) => isNotUnique === true)) {
        await target.delete(this.#differing(to), to);
        failed = await writeDue();
      }
      if (lapsed.length > 0) await target.delete(only(lapsed), to);
    }
    if (failed.length === 0) await target.finish(this.original.settings, (line) => this.terminal.say(line));
    return { ...counts, failed };
  }

  /**
   * Finds a key that {@link apply} would write or delete, and that `matches` accepts. It changes no data. The caller
   * uses it to refuse a restore beforehand if that would change keys which a link to another cluster makes read-only.
   */
  async firstChange({ target, deleted }: Plan, matches: (key: string) => boolean): Promise<Stored | undefined> {
    const deletes = this.replaces && deleted > 0 && target ? [this.#surplus(target, this.#noCounts(), () => {})] : [];
    for (const pages of [this.#due([]), ...deletes]) {
      for await (const page of pages) {
        const found = page.find(({ key }) => matches(key));
        if (found !== undefined) return found;
      }
    }
    return undefined;
  }

  /**
   * Reads the backup's copy of the bucket or table into `#fingerprints`, as hashes of its keys and values, with which
   * the live keys are then compared. Returns how many of its values have expired, and were left out.
   */
  async #readSource(): Promise<number> {
    let expired = 0;
    await this.#step("reading the backup", 0, async (advance) => {
      for await (const page of this.#sourcePages()) {
        for (const stored of page) {
          const versions = this.#live(stored);
          expired += stored.versions.length - versions.length;
          if (versions.length > 0) this.#fingerprints.add(stored, versions);
        }
        advance(page.length);
      }
    });
    return expired;
  }

  /**
   * Compares each key of the live bucket or table with the backup, adds the result to `counts`, and yields the keys
   * that the backup lacks, which a restore with `--replace` deletes.
   */
  async *#surplus(of: Described, counts: Counts, advance: (by: number) => void): AsyncGenerator<readonly Stored[]> {
    this.#fingerprints.reset();
    for await (const page of pagesOf(this.target.api, of, "quorum")) {
      const surplus = page.filter((stored) => {
        const standing = this.#fingerprints.compare(stored, stored.versions);
        counts[standing === undefined ? "deleted" : standing === standings.equal ? "unchanged" : "overwritten"]++;
        if (standing !== undefined) counts.added--;
        return standing === undefined;
      });
      advance(page.length);
      yield surplus;
    }
  }

  /** Compares the live keys with the backup again, and yields those that both have, but with different values. */
  async *#differing(of: Described): AsyncGenerator<readonly Stored[]> {
    this.#fingerprints.reset();
    for await (const page of pagesOf(this.target.api, of, "quorum"))
      yield page.filter((stored) => this.#fingerprints.compare(stored, stored.versions) === standings.different);
  }

  /**
   * Yields the backup's keys that must be written. These are the keys that the live bucket or table lacks, and with
   * `--replace` also those that differ there. If the backup's value of a differing key has expired since the plan was
   * made, the key is added to `lapsed` instead, so that the caller can delete it.
   */
  async *#due(lapsed: Stored[]): AsyncGenerator<readonly Stored[]> {
    for await (const page of this.#sourcePages()) {
      yield page.flatMap((stored) => {
        const standing = this.#fingerprints.standingOf(stored);
        if (standing !== standings.missing && !(standing === standings.different && this.replaces)) return [];
        const versions = this.#live(stored);
        if (versions.length === 0 && standing === standings.different) lapsed.push(stored);
        return versions.length === 0 ? [] : { ...stored, versions };
      });
    }
  }

  /**
   * Lists the backup's keys through the temporary cluster that was started from it. An eventually consistent bucket is
   * read from all replicas, because a write with `w=1` may be on only one, and every pass must find the same values.
   */
  #sourcePages(): AsyncGenerator<readonly Stored[]> {
    return pagesOf(this.source.api, this.original, "all");
  }

  #live({ versions }: Stored): Stored["versions"] {
    const nowMs = Date.now();
    return versions.filter((version) => !this.source.hasExpired(version, this.original.settings, nowMs));
  }

  #noCounts(): Counts {
    return { added: this.#fingerprints.size, overwritten: 0, deleted: 0, unchanged: 0 };
  }

  async #step<T>(what: string, total: number, work: (advance: (by: number) => void) => Promise<T>): Promise<T> {
    const { unit } = this.target;
    const digits = (count: number): string => count.toLocaleString("en-US");
    // Without a terminal there is no progress bar, and a short step would leave no line in the log. So print the step's
    // name.
    if (this.terminal.io.stderr.isTTY !== true) this.terminal.say(what);
    const progress = new Progress(this.terminal.io.stderr, total, (done) =>
      total === 0 ? `${what}: ${plural(done, unit)}` : `${what}: ${digits(done)} of ${digits(total)}`,
    );
    return await work((by) => progress.advance(by)).finally(() => progress.end());
  }
}

/** How many keys the live bucket or table had at the time of the plan. */
export function sizeOf({ overwritten, deleted, unchanged }: Counts): number {
  return overwritten + deleted + unchanged;
}

async function* only<T>(item: T): AsyncGenerator<T> {
  yield item;
}
