/**
 * Manages the entries of unsent changes in the offline store (*records*, in this folder) whose locks this client holds.
 * It takes over (*adopts*) the records that closed tabs and earlier runs have left. Each record goes to an editor that
 * shows its document, or else to a background editor, which only sends it (I1641, I1642). A record stays in the store
 * unsent if it cannot be read, or until the program opens its bucket.
 */
import { randomUUID, warn } from "#platform";
import { KvorumError } from "../../base/errors.js";
import { pause } from "../../base/waits/aborts.js";
import { now } from "../../base/waits/time.js";
import type { Device } from "./device.js";
import type { Release } from "./locks.js";
import { keyOf, UnreadableRecord, UNSENT_KEYS, type Unsent, documentOf, unreadableError } from "./records.js";
import type { Described } from "./pending.js";

/**
 * An entry of unsent changes in the offline store whose lock this client holds, so that no other tab sends them. `key`
 * is the entry's key in that store, and `release` releases the lock.
 */
export interface Owned {
  readonly key: string;
  readonly release: Release;
  /**
   * The key of a separate marker in the offline store, which vouches that this entry mentions every save that was sent.
   * If rewriting the entry fails, the marker is deleted, so that the next editor knows that it may be out of date
   * (keeper.ts). Empty if the entry has no such marker, and undefined until the entry is first written.
   */
  trust: string | undefined;
  /** Set while no editor has taken over the entry. It is the entry's contents, or the error of reading them. */
  waiting: Adopted | Error | undefined;
  editor: RecordEditor | undefined;
}

export interface Adopted extends Unsent {
  /**
   * Whether the offline store's entry with these changes may be out of date, so that saves may have been sent that it
   * does not mention. The editor must then find out whether saving the changes could apply them twice.
   */
  readonly isInDoubt: boolean;
  /**
   * Set if a closed editor has handed these changes over. The editor that takes them calls this function with the
   * promise of its own `flush`. The calls of `flush` and `close` that still wait on the closed editor then settle with
   * that promise.
   */
  readonly onFlush?: ((flushed: Promise<void>) => void) | undefined;
}

export interface RecordEditor {
  /** Whether the program has closed the editor, so that it only sends its remaining changes. */
  readonly isClosed: boolean;
  /** Ends the editor at once, and returns its unsaved changes for another editor. */
  handOver(): Promise<Adopted | undefined>;
  /** Writes the editor's unsaved changes to the offline store again, because the store has lost them. */
  rewrite(): void;
  /** Drops the editor's unsaved changes, and removes them from the offline store. */
  discard(): Promise<void>;
  /**
   * Describes the editor's unsaved changes for `kv.offline.pending()`. They may be newer than what the offline store
   * has. Undefined if there are none.
   */
  describe(): Promise<Described | undefined>;
}

/**
 * How long, in milliseconds, an opening editor waits for another tab to release the lock on its document's unsent
 * changes. After a reload, the new page may start before the old page's locks are released. If the lock is still held
 * after this time, the editor opens without those changes.
 */
const GRACE_MS = 200;
/**
 * How long, in milliseconds, `discard` waits for another tab to drop its unsent changes and release their lock. If the
 * changes are still there after that, `discard` fails.
 */
const DISCARD_MS = 5_000;
/**
 * The least time between two routine searches of the offline store for unsent changes that closed tabs have left, in
 * milliseconds. Each response to an editor's watch starts such a search if this time has passed. The end of an outage,
 * or the first opening of a bucket, starts one at once.
 */
const SEARCH_MS = 5_000;

export class Outbox {
  /**
   * Whether the cluster counts as unreachable: an editor's watch is waiting for its first response, at its start or
   * after an error. This client could not send the unsent changes of a tab that closes meanwhile, so it does not take
   * them over when that tab releases their lock, unless an editor is opening or changes are being discarded.
   */
  isCutOff = false;
  readonly #owned = new Map<string, Owned>();
  /**
   * The entries of unsent changes whose locks other tabs hold, by their keys in the offline store. Each promise
   * resolves when that lock was released, and this client has tried to take the entry over.
   */
  readonly #awaited = new Map<string, Promise<void>>();
  /**
   * The writes to the offline store that are in progress and may create a new entry of unsent changes. An opening
   * editor waits for them, so that it does not miss that entry.
   */
  readonly #expected = new Set<Promise<void>>();
  /**
   * For each bucket of documents that the program has opened: the prefix of the offline store's keys for its unsent
   * changes, and a function that sends one such entry, through an editor that shows nothing and ends once the changes
   * are saved.
   */
  readonly #deliverers = new Map<string, { readonly prefix: string; readonly deliver: (owned: Owned) => void }>();
  /**
   * Resolves when the last queued task has ended. The tasks that look for unsent changes in the offline store
   * (`search`, `take` and `discard`) are chained to it, so that they run one at a time.
   */
  #turn: Promise<unknown> = Promise.resolve();
  #takers = 0;
  #searchedMs = -Infinity;

  constructor(readonly device: Device) {
    device.onCleared(() => this.#owned.forEach(({ editor }) => editor?.rewrite()));
  }

  /** The entries of unsent changes whose locks this client holds, by their keys in the offline store. */
  get owned(): ReadonlyMap<string, Owned> {
    return this.#owned;
  }

  /**
   * The name of the bucket that the unsent changes under this key of the offline store belong to. The key has only a
   * hash of that name, so the result is undefined unless the program has opened the bucket.
   */
  bucketOf(key: string): string | undefined {
    return [...this.#deliverers].find(([, { prefix }]) => key.startsWith(prefix))?.[0];
  }

  /**
   * From now on, passes each of this bucket's readable entries of unsent changes that no editor has taken over to
   * `deliver`, which sends the changes in the background.
   */
  deliverWith(bucket: string, deliver: (owned: Owned) => void): void {
    const isNew = !this.#deliverers.has(bucket);
    this.#deliverers.set(bucket, { prefix: keyOf("unsent", bucket), deliver });
    if (isNew) this.search(true);
  }

  search(isUrgent: boolean): void {
    if (!isUrgent && now() - this.#searchedMs < SEARCH_MS) return;
    this.#searchedMs = now();
    // Errors of the offline store are ignored here, because the editors' own calls on it fail too, and they report
    // that.
    this.#inTurn(() => this.#adoptAll([...this.#deliverers.values()].map(({ prefix }) => prefix))).then(
      () => this.#deliver(),
      () => {},
    );
  }

  /**
   * Finds the entries of unsent changes that earlier editors have left in the offline store, and passes them to `use`,
   * so that an editor that is opening can continue from them. `names` are the bucket, the key and, for a single
   * document, its sort key. Entries that an open editor has, or that another tab keeps locked, are left out. If a
   * closed editor of this client is still sending an entry, that editor is ended and the entry included. Any readable
   * entry for which `use` starts no editor is sent in the background.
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
   * Drops the unsent changes whose keys in the offline store begin with `prefix`, in all tabs.
   * @throws KvorumError if the store fails, or another tab does not drop its changes in time.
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

  /**
   * Drops the unsent changes whose keys in the offline store begin with `prefix`, but only those whose locks this
   * client holds. {@link discard} has each tab do this, because the tab that holds an entry's lock may have an editor
   * that would still send the changes.
   */
  async discardOwn(prefix: string): Promise<void> {
    const discard = (owned: Owned): Promise<void> => {
      owned.waiting = undefined;
      return owned.editor?.discard() ?? this.remove(owned);
    };
    await Promise.all([...this.#ownedAt(prefix).map(discard), this.device.texts.discard(prefix)]);
  }

  /**
   * Takes the locks of the offline store's entries of unsent changes whose keys begin with `prefix`, and then runs
   * `work`. It waits at most `waitMs` for entries that other tabs have locked, and then runs `work` without them.
   * Normally, an entry that this client has locked and that no editor uses is at once sent to the cluster in the
   * background. That is put off until `work` has ended, so that `work` can give the entry to an opening editor, or
   * discard it.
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
   * Registers `write`, a running write to the offline store that may create a new entry of unsent changes. An editor
   * that is opening waits for it before it is given such entries (`take`). Otherwise it would miss the changes of an
   * editor that was closed just before.
   */
  expect(write: Promise<void>): void {
    this.#expected.add(write);
    void write.then(() => this.#expected.delete(write));
  }

  /**
   * Chooses and locks a new key in the offline store for the unsent changes of `editor`, without writing anything yet.
   * The lock comes first, so that no other tab can take the entry over and send it too. `names` are the document's
   * bucket, key and sort key.
   */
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

  /** Counts the documents that have unsent changes in this client, or that other clients have in the offline store. */
  async count(): Promise<number> {
    await this.device.settled();
    const stored = this.device.isUsable ? await this.device.keys(UNSENT_KEYS) : [];
    // Include the entries whose locks this client holds, because writing one to the store may have failed.
    const keys = [...stored, ...this.#owned.keys(), ...this.device.texts.pending().map(([prefix]) => prefix)];
    return new Set(keys.map(documentOf)).size;
  }

  /**
   * Releases this client's locks on all entries of unsent changes, because the client is closing or the user's data is
   * being erased. An editor that the program has closed, and that was only still sending its changes, is ended. An open
   * editor keeps running, with its changes in memory.
   */
  async clear(): Promise<void> {
    const all = [...this.#owned.values()];
    await Promise.all(all.map(async ({ editor }) => editor?.isClosed && editor.handOver()));
    for (const owned of all) this.#letGo(owned);
    // The open editors can no longer rely on the offline store. `rewrite` resets their count of the changes that it
    // holds, so that their `isKept` becomes false while they have unsaved changes.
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

  /**
   * Takes an entry of unsent changes back from an editor that the program has closed, so that a new editor can continue
   * from it.
   */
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
   * Takes over an entry of unsent changes whose lock another tab has just released. But if the cluster is unreachable
   * and neither an opening editor nor a `discard` is waiting for entries, this client could neither send nor show the
   * changes, so it releases the lock again. The other tab may be reloading, and would otherwise come back without its
   * user's changes.
   */
  async #adoptLate(key: string, release: Release): Promise<void> {
    if (!this.isCutOff || this.#takers > 0) return this.device.track(this.#adopt(key, release));
    release();
    this.#searchedMs = -Infinity;
  }

  /**
   * Reads an entry of unsent changes whose lock this client has just taken, and adds it to `#owned`. It is read only
   * now, because the previous holder may have changed it, or saved and removed it. The lock is released again if the
   * entry is gone, the store fails, the user's data was erased, or the client is closed.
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
 * Warns that unsent changes are stuck in the offline store, because they are unreadable or a closed editor's save was
 * refused. There may be no open editor to show that error. It warns once for each entry.
 */
export function warnOfUnsent(owned: Owned, error: Error): void {
  if (warned.has(owned)) return;
  warned.add(owned);
  warn("KVORUM_UNSENT", `changes stay on this device, unsent: ${error.message}`);
}
