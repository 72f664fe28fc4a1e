/**
 * Manages the records of unsent changes on the device whose locks this client holds. It takes over (*adopts*) the
 * records that closed tabs and earlier runs have left. Each record goes to an editor that shows its document, or else
 * to a background editor, which only sends it (I1641, I1642).
 */
import { randomUUID, warn } from "#platform";
import { KvorumError } from "../../base/errors.js";
import { pause } from "../../base/waits/aborts.js";
import { now } from "../../base/waits/time.js";
import type { Device } from "./device.js";
import type { Release } from "./locks.js";
import { keyOf, UnreadableRecord, UNSENT_KEYS, type Unsent, documentOf, unreadableError } from "./records.js";
import type { Described } from "./pending.js";

/** A record of unsent changes whose lock this client holds. */
export interface Owned {
  readonly key: string;
  readonly release: Release;
  /**
   * The trust key (see keeper.ts) that the stored record names. It is empty if the record is not trusted, and undefined
   * until the record is first written.
   */
  trust: string | undefined;
  /** Set while the record waits for an editor. It is the record's contents, or the error of reading them. */
  waiting: Adopted | Error | undefined;
  editor: RecordEditor | undefined;
}

export interface Adopted extends Unsent {
  /** Whether saves may have been sent that the record does not mention, because it may be out of date. */
  readonly isInDoubt: boolean;
  /**
   * The editor that takes over calls this with the promise of its `flush`. That settles the calls which were waiting
   * for the previous editor to save.
   */
  readonly onFlush?: ((flushed: Promise<void>) => void) | undefined;
}

export interface RecordEditor {
  /** Whether the program has closed the editor, so that it only sends its remaining changes. */
  readonly isClosed: boolean;
  /** Ends the editor at once, and returns its unsaved changes for another editor. */
  handOver(): Promise<Adopted | undefined>;
  /** Writes the record again, because the store has lost it. */
  rewrite(): void;
  /** Drops the editor's unsaved changes, and removes its record. */
  discard(): Promise<void>;
  /** The editor's unsaved changes, which may be newer than its record. */
  describe(): Promise<Described | undefined>;
}

/**
 * How long an opening editor waits for the lock of a record. After a reload, the new page may start before the old
 * page's locks are released.
 */
const GRACE_MS = 200;
/** How long another tab may take to discard its record. */
const DISCARD_MS = 5_000;
/**
 * The least time between two routine searches for records that closed tabs have left. A client searches only while it
 * can reach the cluster.
 */
const SEARCH_MS = 5_000;

export class Outbox {
  /** True while a watch is waiting for its first response from the cluster, at its start or after an error. */
  isCutOff = false;
  readonly #owned = new Map<string, Owned>();
  /**
   * The records whose locks other tabs hold, by key. Each promise resolves when that lock was released, and this client
   * has tried to adopt the record.
   */
  readonly #awaited = new Map<string, Promise<void>>();
  /** The writes to the device that are in progress and may create a new record. */
  readonly #expected = new Set<Promise<void>>();
  /**
   * For each bucket that the program has opened, the prefix of its records' keys, and a function that starts a background
   * editor for such a record.
   */
  readonly #deliverers = new Map<string, { readonly prefix: string; readonly deliver: (owned: Owned) => void }>();
  /** The end of a queue in which searches and calls of `take` run, one at a time. */
  #turn: Promise<unknown> = Promise.resolve();
  #takers = 0;
  #searchedMs = -Infinity;

  constructor(readonly device: Device) {
    device.onCleared(() => this.#owned.forEach(({ editor }) => editor?.rewrite()));
  }

  /** The records whose locks this client holds, by their keys. */
  get owned(): ReadonlyMap<string, Owned> {
    return this.#owned;
  }

  /** The bucket of a record, if the program has opened it. */
  bucketOf(key: string): string | undefined {
    return [...this.#deliverers].find(([, { prefix }]) => key.startsWith(prefix))?.[0];
  }

  /**
   * From now on, passes each record of this bucket that has no editor to `deliver`, which sends it in the background.
   */
  deliverWith(bucket: string, deliver: (owned: Owned) => void): void {
    const isNew = !this.#deliverers.has(bucket);
    this.#deliverers.set(bucket, { prefix: keyOf("unsent", bucket), deliver });
    if (isNew) this.search(true);
  }

  search(isUrgent: boolean): void {
    if (!isUrgent && now() - this.#searchedMs < SEARCH_MS) return;
    this.#searchedMs = now();
    // Errors of the store are ignored here, because the editors report them.
    this.#inTurn(() => this.#adoptAll([...this.#deliverers.values()].map(({ prefix }) => prefix))).then(
      () => this.#deliver(),
      () => {},
    );
  }

  /**
   * Finds the records for an editor that is opening, and passes them to `use`. `names` are the bucket, the key and, for
   * a single document, its sort key. Records that an open editor has are left out. Any record for which `use` starts no
   * editor is sent in the background.
   * @throws KvorumError if the store fails.
   */
  async take(names: readonly string[], use: (records: readonly Owned[]) => void): Promise<void> {
    const prefix = keyOf("unsent", ...names);
    await this.#withRecords(prefix, GRACE_MS, async () => {
      await Promise.all(this.#ownedAt(prefix).map((owned) => this.#recall(owned)));
      use(this.#ownedAt(prefix).filter(({ waiting }) => waiting !== undefined));
    });
  }

  /**
   * Drops the unsent changes whose records begin with `prefix`, in all tabs.
   * @throws KvorumError if the store fails, or another tab keeps its record.
   */
  async discard(prefix: string): Promise<void> {
    const { device } = this;
    await device.askToDiscard(prefix);
    await this.#withRecords(prefix, DISCARD_MS, () => this.discardOwn(prefix));
    if ((await device.keys(prefix)).length > 0)
      throw new KvorumError(
        "storage-failed",
        "the changes were not discarded: another tab has them, or the store fails",
      );
  }

  /** Like {@link discard}, for the records that this client holds. */
  async discardOwn(prefix: string): Promise<void> {
    const discard = (owned: Owned): Promise<void> => {
      owned.waiting = undefined;
      return owned.editor?.discard() ?? this.remove(owned);
    };
    await Promise.all(this.#ownedAt(prefix).map(discard));
  }

  /**
   * Runs `work` when this client holds all records with the prefix that it can get within `waitMs`. No record goes to a
   * background editor meanwhile.
   */
  async #withRecords(prefix: string, waitMs: number, work: () => Promise<void>): Promise<void> {
    this.#takers++;
    try {
      await this.#inTurn(async () => {
        await this.#adoptAll([prefix]);
        const awaited = [...this.#awaited].flatMap(([key, adopted]) => (key.startsWith(prefix) ? adopted : []));
        if (awaited.length > 0) await Promise.race([Promise.all(awaited), this.#pause(waitMs)]);
        await Promise.all(this.#expected);
        await work();
      });
    } finally {
      this.#takers--;
      this.#deliver();
    }
  }

  #ownedAt(prefix: string): Owned[] {
    return [...this.#owned.values()].filter(({ key }) => key.startsWith(prefix));
  }

  /**
   * Makes `take` wait for the write that creates an editor's record. Otherwise an editor that opens just after another
   * was closed would miss that one's changes.
   */
  expect(write: Promise<void>): void {
    this.#expected.add(write);
    void write.then(() => this.#expected.delete(write));
  }

  /** Creates and locks a new record, without writing it to the store yet. */
  async create(names: readonly string[], editor: RecordEditor): Promise<Owned> {
    const key = keyOf("unsent", ...names) + randomUUID();
    const release = (await this.device.locks.tryTake(key)) as Release;
    const owned = { key, release, trust: undefined, waiting: undefined, editor };
    this.#owned.set(key, owned);
    return owned;
  }

  async remove(owned: Owned): Promise<void> {
    if (owned.trust !== undefined) await this.device.delete(owned.key);
    this.#letGo(owned);
  }

  /** Counts the documents that have unsent changes, in all tabs. */
  async count(): Promise<number> {
    await this.device.settled();
    const stored = this.device.isUsable ? await this.device.keys(UNSENT_KEYS) : [];
    // Include this client's own records, because writing one to the store may have failed.
    const keys = [...stored, ...this.#owned.keys()];
    return new Set(keys.map(documentOf)).size;
  }

  /** Releases the locks of all records. Background and closed editors end, and open ones continue in memory. */
  async clear(): Promise<void> {
    const all = [...this.#owned.values()];
    await Promise.all(all.map(async ({ editor }) => editor?.isClosed && editor.handOver()));
    for (const owned of all) this.#letGo(owned);
    // The changes of open editors no longer count as kept.
    for (const { editor } of all) if (editor?.isClosed === false) editor.rewrite();
  }

  #letGo(owned: Owned): void {
    this.#owned.delete(owned.key);
    owned.release();
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.device.track(this.#turn.then(work));
    this.#turn = done.catch(() => {});
    return done;
  }

  #pause(ms: number): Promise<void> {
    return pause(ms, { closed: this.device.transport.closed }).catch(() => {});
  }

  /** Takes a record back from an editor that the program has closed, so that a new editor can continue from it. */
  async #recall(owned: Owned): Promise<void> {
    if (owned.editor?.isClosed !== true) return;
    owned.waiting = await owned.editor.handOver();
    owned.editor = undefined;
  }

  async #adoptAll(prefixes: readonly string[]): Promise<void> {
    const { device } = this;
    const { closed } = device.transport;
    const keys = (await Promise.all(prefixes.map((prefix) => device.keys(prefix)))).flat();
    const adopt = async (key: string): Promise<void> => {
      const release = await device.locks.tryTake(key);
      if (release !== undefined) return this.#adopt(key, release);
      const adopted = device.locks
        .take(key, closed)
        .then((late) => late && this.#adoptLate(key, late))
        .catch(() => {})
        .then(() => {
          this.#awaited.delete(key);
          this.#deliver();
        });
      this.#awaited.set(key, adopted);
    };
    await Promise.all(keys.filter((key) => !this.#owned.has(key) && !this.#awaited.has(key)).map(adopt));
  }

  /**
   * Adopts a record whose lock another tab has just released. But if the cluster is unreachable and no editor is
   * opening, this client could neither send nor show the changes, so it releases the lock again. The other tab may be
   * reloading, and would otherwise come back without its user's changes.
   */
  async #adoptLate(key: string, release: Release): Promise<void> {
    if (!this.isCutOff || this.#takers > 0) return this.device.track(this.#adopt(key, release));
    release();
    this.#searchedMs = -Infinity;
  }

  /**
   * Reads a record whose lock this client has just taken, and adds it to `#owned`. It is read only now, because the
   * previous holder may have changed it, or saved and removed it.
   */
  async #adopt(key: string, release: Release): Promise<void> {
    const { device } = this;
    const { generation } = device;
    const own = (trust: string, waiting: Adopted | Error): void => {
      if (device.mayWrite(generation) && !device.transport.closed.aborted)
        this.#owned.set(key, { key, release, trust, waiting, editor: undefined });
    };
    try {
      const bytes = await device.get(key);
      const unsent = bytes && device.records.unsent(bytes);
      if (unsent === undefined) return;
      const isInDoubt = unsent.trust === "" || (await device.get(unsent.trust)) === undefined;
      own(unsent.trust, { ...unsent, isInDoubt });
    } catch (error) {
      if (!(error instanceof UnreadableRecord)) throw error;
      own("", unreadableError(error));
    } finally {
      if (!this.#owned.has(key)) release();
    }
  }

  #deliver(): void {
    if (this.#takers > 0 || this.device.transport.closed.aborted) return;
    for (const owned of this.#owned.values()) {
      if (owned.waiting instanceof Error) warnOfUnsent(owned, owned.waiting);
      else if (owned.waiting !== undefined)
        for (const { prefix, deliver } of this.#deliverers.values()) if (owned.key.startsWith(prefix)) deliver(owned);
    }
  }
}

const warned = new WeakSet<object>();

/**
 * Warns, once for each record, about unsent changes that no open editor shows and that cannot be sent unless the
 * program acts.
 */
export function warnOfUnsent(owned: Owned, error: Error): void {
  if (warned.has(owned)) return;
  warned.add(owned);
  warn("KVORUM_UNSENT", `changes stay on this device, unsent: ${error.message}`);
}
