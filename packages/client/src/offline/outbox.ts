/**
 * The records of unsent changes that a client owns. It adopts those of closed tabs and earlier runs, and gives each to an editor: to
 * one that shows the document, or else to one in the background (SPEC, I1641, I1642).
 */
import { randomUUID, warn } from "#platform";
import { ValidationError } from "../errors.js";
import { pause } from "../waits/aborts.js";
import { now } from "../waits/time.js";
import type { Device } from "./device.js";
import type { Release } from "./locks.js";
import { keyOf, UnreadableRecord, UNSENT_KEYS, type Unsent } from "./records.js";

/** A record whose lock this client has. */
export interface Owned {
  readonly key: string;
  readonly release: Release;
  /** The trust key that the record in the store names. Undefined while the store has no record. */
  trust: string | undefined;
  /** Set while no editor has the record: what it says, or why that cannot be read. */
  waiting: Adopted | Error | undefined;
  editor: RecordEditor | undefined;
}

export interface Adopted extends Unsent {
  /** Whether saves may have been sent that the record does not name. */
  readonly isInDoubt: boolean;
  /** Gets the promise of the next editor's `flush`, for those who wait for the last one's. */
  readonly onFlush?: ((flushed: Promise<void>) => void) | undefined;
}

export interface RecordEditor {
  /** Whether the program has closed it, so that it only delivers. */
  readonly isClosed: boolean;
  /** Ends the editor at once, and gives what it has not saved. */
  handOver(): Promise<Adopted | undefined>;
}

/** A page that is reloaded may start before its predecessor's locks have ended. */
const GRACE_MS = 200;
/** How often a client that reaches the cluster looks for the records of tabs that were closed since. */
const SEARCH_MS = 5_000;

export class Outbox {
  /** Set while a watch waits for the cluster. */
  isCutOff = false;
  readonly #owned = new Map<string, Owned>();
  /** The records of other tabs, until those let go of them. */
  readonly #awaited = new Map<string, Promise<void>>();
  /** The writes that may create a record. */
  readonly #expected = new Set<Promise<void>>();
  /** For each bucket that the program has opened, by the prefix of its keys: starts an editor in the background. */
  readonly #deliverers = new Map<string, (owned: Owned) => void>();
  /** Searches and hand-overs run one after the other. */
  #turn: Promise<unknown> = Promise.resolve();
  #takers = 0;
  #searchedMs = -Infinity;

  constructor(readonly device: Device) {}

  /** From now on, the bucket's records are delivered. */
  deliverWith(bucket: string, deliver: (owned: Owned) => void): void {
    const prefix = keyOf("unsent", bucket);
    const isNew = !this.#deliverers.has(prefix);
    this.#deliverers.set(prefix, deliver);
    if (isNew) this.search(true);
  }

  search(isUrgent: boolean): void {
    if (!isUrgent && now() - this.#searchedMs < SEARCH_MS) return;
    this.#searchedMs = now();
    // A store that fails is reported by the editors.
    this.#inTurn(() => this.#adoptAll([...this.#deliverers.keys()])).then(
      () => this.#deliver(),
      () => {},
    );
  }

  /**
   * Calls `use` with the records of a document, or of a key's documents, that no open editor has. Those that it gives no editor are
   * delivered in the background. @throws KvorumError if the store fails.
   */
  async take(names: readonly string[], use: (records: readonly Owned[]) => void): Promise<void> {
    const prefix = keyOf("unsent", ...names);
    this.#takers++;
    try {
      await this.#inTurn(async () => {
        await this.#adoptAll([prefix]);
        const awaited = [...this.#awaited].flatMap(([key, adopted]) => (key.startsWith(prefix) ? adopted : []));
        if (awaited.length > 0) await Promise.race([Promise.all(awaited), this.#grace()]);
        await Promise.all(this.#expected);
        const records = (): Owned[] => [...this.#owned.values()].filter(({ key }) => key.startsWith(prefix));
        await Promise.all(records().map((owned) => this.#recall(owned)));
        use(records().filter(({ waiting }) => waiting !== undefined));
      });
    } finally {
      this.#takers--;
      this.#deliver();
    }
  }

  /** Lets `take` wait for an editor's first write. Otherwise an editor that is opened just after another's close would lack its changes. */
  expect(write: Promise<void>): void {
    this.#expected.add(write);
    void write.then(() => this.#expected.delete(write));
  }

  /** A new record, which the store does not have yet. */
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

  /** The documents with unsent changes, of all tabs. */
  async count(): Promise<number> {
    await this.device.settled();
    const stored = await this.device.keys(UNSENT_KEYS);
    // The store may have refused a record.
    const keys = [...stored, ...this.#owned.keys()];
    return new Set(keys.map((key) => key.slice(0, key.lastIndexOf("/")))).size;
  }

  /** Gives up all records. The editors in the background end, and those of the program go on in memory. */
  async clear(): Promise<void> {
    const all = [...this.#owned.values()];
    await Promise.all(all.map(async ({ editor }) => editor?.isClosed && editor.handOver()));
    for (const owned of all) this.#letGo(owned);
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

  #grace(): Promise<void> {
    return pause(GRACE_MS, { closed: this.device.transport.closed }).catch(() => {});
  }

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
   * Another tab has let go of a record. If this client can neither show nor send it, the record stays free: that tab may be reloading,
   * and would otherwise come back without its user's changes.
   */
  async #adoptLate(key: string, release: Release): Promise<void> {
    if (!this.isCutOff || this.#takers > 0) return this.device.track(this.#adopt(key, release));
    release();
    this.#searchedMs = -Infinity;
  }

  /** The record is read under its lock: its last owner may have saved it meanwhile. */
  async #adopt(key: string, release: Release): Promise<void> {
    const { device } = this;
    const { generation } = device;
    const own = (trust: string, waiting: Adopted | Error): void => {
      if (generation === device.generation && !device.transport.closed.aborted)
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
      const message = `a record of unsent changes on this device ${error.message}; discard() removes it`;
      own("", new ValidationError("bad-value", message));
    } finally {
      if (!this.#owned.has(key)) release();
    }
  }

  #deliver(): void {
    if (this.#takers > 0 || this.device.transport.closed.aborted) return;
    for (const owned of this.#owned.values()) {
      if (owned.waiting instanceof Error) warnOfUnsent(owned, owned.waiting);
      else if (owned.waiting !== undefined)
        for (const [prefix, deliver] of this.#deliverers) if (owned.key.startsWith(prefix)) deliver(owned);
    }
  }
}

const warned = new WeakSet<object>();

/** For changes that no open editor shows, and that cannot be sent without the program. Once for each record. */
export function warnOfUnsent(owned: Owned, error: Error): void {
  if (warned.has(owned)) return;
  warned.add(owned);
  warn("KVORUM_UNSENT", `changes stay on this device, unsent: ${error.message}`);
}
