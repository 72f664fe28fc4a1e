/** The newest known state of an editor's document. It comes with the pages of a watch, so that a change costs no read (SPEC, I1253). */
import { equalBytes } from "@kvorum/core/client";
import { itemKeyOf, type Key } from "../base/key.js";
import type { ReadOptions } from "../buckets/options.js";
import { LocalData } from "../offline/local-data.js";
import { ReadResult } from "../results/read-result.js";
import { Age } from "../waits/time.js";
import type { DocumentSteps } from "./steps.js";
import { Watching } from "./watching.js";

export class Following {
  newest: ReadResult | undefined;
  /** Whether `newest` has come from the cluster, and not from the local copy. */
  isConfirmed = false;
  /** Whether the cluster may have a state that no page will bring. */
  isStale = true;
  /** Called when `newest` or `error` may have changed. */
  changed: () => void = () => {};
  #watching: Watching | undefined;
  #hasOwnWatch = false;
  #readAge: Age | undefined;

  /** `keep` gets each new state. `shared`: the watch of a list, which offers its pages. */
  constructor(
    readonly steps: DocumentSteps<unknown>,
    readonly key: Key,
    private readonly keep?: (read: ReadResult) => void,
    shared?: Watching,
  ) {
    this.#watching = shared;
  }

  /** Why changes do not arrive. A read or a save that succeeds removes it, until the watch fails again. */
  get error(): Error | undefined {
    return this.#hasOwnWatch ? this.#watching?.error : undefined;
  }

  /** Since the cluster last confirmed `newest`. */
  get ageMs(): number {
    return Math.min(this.#readAge?.ms ?? Infinity, this.#watching?.age?.ms ?? Infinity);
  }

  /** Whether the cluster can be reached, as far as is known. */
  get isLive(): boolean {
    return this.#watching?.isLive === true;
  }

  /** Follows the document with a watch of its own. */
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
    // An owner that lacks a write will get it, and the watch then tells. Fallbacks alone prove nothing.
    this.isStale = read.quorum.fallbacks >= read.quorum.received;
    this.#readAge = age;
    this.#noteResponse();
    this.offer(read, this.newest === before);
    return this.newest as ReadResult;
  }

  /** `after`: the key after a save. */
  wrote(after: ReadResult): void {
    this.#noteResponse();
    this.offer(after, true);
  }

  /** Starts from a state of the local store, unless a later one is known. */
  restore(read: ReadResult): void {
    if (this.isConfirmed || (this.newest !== undefined && !read.vector.dominates(this.newest.vector))) return;
    this.newest = read;
    this.changed();
  }

  /**
   * Pages, reads and the responses to saves overtake each other, so a state that is known already is skipped. One that lacks a known
   * write comes from a replica that is behind, or the key was forgotten and begun anew. It counts only if `isLatest`: it was asked for after the known one.
   * A state of the local store gives way to any, because the cluster may have been restored since.
   */
  offer(read: ReadResult, isLatest: boolean): void {
    const known = this.newest;
    const wasConfirmed = this.isConfirmed;
    this.isConfirmed = true;
    if (known !== undefined && wasConfirmed) {
      const isLater = read.vector.dominates(known.vector);
      const isEarlier = known.vector.dominates(read.vector);
      // Values expire without a write.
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

/** The state of a key that was never written, as far as the client knows. Without `settings`, it has the declared rules. */
export function missingState(
  { transport, options }: Pick<DocumentSteps<unknown>, "transport" | "options">,
  settings: string = JSON.stringify({ merge: options.merge }),
): ReadResult {
  const read = ReadResult.of(transport.primitives.text, new Uint8Array(), "", settings);
  const device = LocalData.of(transport)?.device;
  return device?.restored(read, device.owner.cluster) ?? read;
}

/** A context is sealed by its cluster, so equal ones are of the same. An empty one tells nothing. */
function isSameState(a: ReadResult, b: ReadResult): boolean {
  return (
    a.contextText !== "" && a.contextText === b.contextText && a.settings === b.settings && equalBytes(a.body, b.body)
  );
}
