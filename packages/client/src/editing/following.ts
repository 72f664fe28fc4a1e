/**
 * Tracks the newest known state of an editor's document. The responses of a watch include the state, so a change by
 * someone else normally costs no extra read (I1253).
 */
import { equalBytes } from "@kvorum/core/client";
import { itemKeyOf, type Key } from "../base/key.js";
import type { ReadOptions } from "../options/buckets.js";
import { LocalData } from "./offline/local-data.js";
import { ReadResult } from "../base/results/read-result.js";
import { Age } from "../base/waits/time.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";
import { writeBackLater } from "../kinds/documents/write-backs.js";
import { Watching } from "./watching.js";

export class Following {
  newest: ReadResult | undefined;
  /**
   * Whether `newest`, the newest known state of the document, has come from the cluster, and not from the offline
   * store. Until it has, the editor reads the document before it saves, because it may have been deleted.
   */
  isConfirmed = false;
  /**
   * Whether the document must be read, because the watch alone cannot tell its newest state. That is so at the start,
   * after the watch has missed changes, and after a response that may be out of date.
   */
  isStale = true;
  /** Called when `newest` or `error` may have changed. */
  changed: () => void = () => {};
  #watching: Watching | undefined;
  #hasOwnWatch = false;
  #readAge: Age | undefined;

  /**
   * `keep` is called with each new state of the document that comes from the cluster, to cache it in the offline store.
   * `shared` is given for an item of a list editor, which edits a whole collection. It is the list's watch of that
   * collection, whose changes to this document the list passes to {@link offer}.
   */
  constructor(
    readonly steps: DocumentSteps<unknown>,
    readonly key: Key,
    private readonly keep?: (read: ReadResult) => void,
    shared?: Watching,
  ) {
    this.#watching = shared;
  }

  /**
   * The error that keeps the document's watch from delivering changes. A successful read or save clears it, until the
   * watch fails again. Always undefined for an item of a list editor, because the list reports the errors of its watch.
   */
  get error(): Error | undefined {
    return this.#hasOwnWatch ? this.#watching?.error : undefined;
  }

  /**
   * The milliseconds since a read or the watch last confirmed that the newest known state of the document is current,
   * or Infinity if neither has. If this exceeds `SILENCE_MAX_MS` in sender.ts, the editor reads the document before it
   * saves, so that it does not bring back a document that was deleted meanwhile.
   */
  get ageMs(): number {
    return Math.min(this.#readAge?.ms ?? Infinity, this.#watching?.age?.ms ?? Infinity);
  }

  /** Whether the last request of the watch has succeeded, so that the cluster is probably reachable. */
  get isLive(): boolean {
    return this.#watching?.isLive === true;
  }

  /**
   * Watches the document and keeps `newest` up to date, until `signal` aborts. An item of a list editor does not need
   * this, because it shares the list's watch.
   */
  run(signal: AbortSignal): Promise<void> {
    const { sort = "" } = itemKeyOf(this.key);
    this.#watching = new Watching(this.steps, this.key, () => this.changed());
    this.#hasOwnWatch = true;
    return this.#watching.run(signal, async (page) => {
      this.isStale ||= page.isReset;
      for (const change of page.changes) if ((change.sort ?? "") === sort) this.offer(change.read, false);
      if (this.isStale) await this.read({ signal });
    });
  }

  async read(options: ReadOptions = {}): Promise<ReadResult> {
    const before = this.newest;
    const age = new Age();
    const read = await this.steps.read(this.key, options, this.steps.deadline(options));
    LocalData.of(this.steps.transport)?.device.noteReached();
    writeBackLater(this.steps, this.key, read);
    // If one of the key's own replicas has responded, the read need not be repeated: the document's watch will report
    // any write that reaches this replica later. A response from fallbacks alone may be out of date, so `isStale` then
    // asks for another read.
    this.isStale = read.quorum.fallbacks >= read.quorum.received;
    this.#readAge = age;
    this.#noteResponse();
    this.offer(read, this.newest === before);
    return this.newest as ReadResult;
  }

  /**
   * Call it when a save has succeeded. `after` is the key's state from its response, and becomes the newest known state
   * (`newest`) unless a newer state is known.
   */
  wrote(after: ReadResult): void {
    this.#noteResponse();
    this.offer(after, true);
  }

  /**
   * Takes `read`, a state from the offline store, as the newest known state of the document (`newest`). It is ignored
   * if a state from the cluster is already known, or if `newest` has writes that `read` lacks.
   */
  restore(read: ReadResult): void {
    if (this.isConfirmed || (this.newest !== undefined && !read.vector.dominates(this.newest.vector))) return;
    this.newest = read;
    this.changed();
  }

  /**
   * Takes a state from the cluster as the newest known state of the document (`newest`), unless it is older. The
   * responses of the watch, of reads and of saves can arrive in any order, so vector clocks decide:
   * - A state that is already known, or older than the known one, is ignored.
   * - A state that is concurrent with the known one, or has an empty clock, is ambiguous. Either its replica is behind,
   *   or the key was deleted and garbage collected, and perhaps created again. It is taken only if `isLatest`: it is
   *   the response to a save, or was requested after the known state had arrived. Otherwise `isStale` asks for a read.
   * - A state from the offline store is replaced by any state from the cluster, even an older one, because the cluster
   *   may have been restored from a backup since.
   */
  offer(read: ReadResult, isLatest: boolean): void {
    const known = this.newest;
    const wasConfirmed = this.isConfirmed;
    this.isConfirmed = true;
    if (known !== undefined && wasConfirmed) {
      const isLater = read.vector.dominates(known.vector);
      const isEarlier = known.vector.dominates(read.vector);
      // Equal clocks mean the same state, unless `read` has fewer siblings: a version's time to live can end, which
      // removes it without changing the clock.
      if (isLater && isEarlier && read.siblings.length >= known.siblings.length) return;
      if (!isLater && isEarlier && !read.vector.isEmpty) return;
      if (!isLater && !isLatest) return void (this.isStale = true);
    } else if (known !== undefined && isSameState(known, read)) return;
    this.newest = read.copy();
    this.keep?.(this.newest);
    this.changed();
  }

  #noteResponse(): void {
    if (this.#hasOwnWatch) (this.#watching as Watching).error = undefined;
  }
}

/**
 * Builds, without a request, the state that a read would return for a key that was never written. An editor starts from
 * it, for example, for an item that the user adds to a list, or if the offline store says that its document is missing.
 * `settings` is the JSON with the bucket's merge rules that a response would carry. By default it has the rules that
 * the program has declared.
 */
export function missingState(
  { transport, options }: Pick<DocumentSteps<unknown>, "transport" | "options">,
  settings: string = JSON.stringify({ merge: options.merge }),
): ReadResult {
  return ofOwnCluster(transport, ReadResult.of(transport.primitives.text, new Uint8Array(), "", settings));
}

/** Notes that a state which the editor has built itself belongs to the cluster of the offline store. */
export function ofOwnCluster(transport: DocumentSteps<unknown>["transport"], read: ReadResult): ReadResult {
  const device = LocalData.of(transport)?.device;
  return device?.restored(read, device.owner.cluster) ?? read;
}

/**
 * Whether two states are the same, and from the same cluster. Each cluster signs causal contexts with its own secret,
 * so equal contexts come from one cluster. An empty context proves nothing.
 */
function isSameState(a: ReadResult, b: ReadResult): boolean {
  return (
    a.contextText !== "" && a.contextText === b.contextText && a.settings === b.settings && equalBytes(a.body, b.body)
  );
}
