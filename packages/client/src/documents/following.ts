/** The newest known state of an editor's document. It comes with the pages of a watch, so that a change costs no read (SPEC, I1253). */
import { sharedLimits } from "@kvorum/core/client";
import { errorAt } from "../buckets/error-at.js";
import { nextPage } from "../buckets/watch.js";
import { itemKeyOf, shownKey, type Key } from "../base/key.js";
import { retryPauseMs } from "../base/retryable.js";
import type { ReadResult } from "../results/read-result.js";
import { pause } from "../waits/aborts.js";
import { Age } from "../waits/time.js";
import type { DocumentSteps } from "./steps.js";

export class Following {
  newest: ReadResult | undefined;
  /** Why changes do not arrive. A read or a save that succeeds removes it, until the watch fails again. */
  error: Error | undefined;
  /** Since the cluster last confirmed `newest`. */
  age = new Age();
  /** Whether the cluster may have a state that no page will bring. */
  #isStale = true;

  /** `changed` is called when `newest` or `error` may have changed. */
  constructor(
    readonly steps: DocumentSteps<unknown>,
    readonly key: Key,
    readonly changed: () => void,
  ) {}

  /** Never rejects. No error ends it but that of a closed client. */
  async run(signal: AbortSignal): Promise<void> {
    const { name: bucket, transport } = this.steps;
    const { key, sort = "" } = itemKeyOf(this.key);
    const wait = (ms: number): Promise<void> => pause(ms, { signal, closed: transport.closed }).catch(() => {});
    let [cursor, failures] = ["", 0];
    while (!signal.aborted) {
      try {
        const waitMs = this.newest === undefined || failures > 0 ? 0 : sharedLimits.watchWaitMs;
        const age = new Age();
        const page = await nextPage(transport, { bucket, key, prefix: sort, cursor, waitMs }, signal);
        cursor = page.cursor;
        this.#isStale ||= page.isReset;
        for (const change of page.changes) if ((change.sort ?? "") === sort) this.#offer(change.read, false);
        if (this.#isStale) await this.read(signal);
        this.age = age;
        if (failures > 0) this.#report(undefined);
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        // The loss of one member is no trouble for the person, unless the next attempt fails too.
        if (failures++ === 0 && !transport.closed.aborted) continue;
        this.#report(errorAt(shownKey(bucket, this.key), error) as Error);
        if (transport.closed.aborted) return;
        await wait(retryPauseMs(error, failures - 1));
      }
    }
  }

  async read(signal?: AbortSignal): Promise<ReadResult> {
    const [before, age] = [this.newest, new Age()];
    const read = await this.steps.read(this.key, {}, this.steps.deadline({ signal }));
    // An owner that lacks a write will get it, and the watch then tells. Fallbacks alone prove nothing.
    this.#isStale = read.quorum.fallbacks >= read.quorum.received;
    this.#offer(read, this.newest === before);
    [this.age, this.error] = [age, undefined];
    return this.newest as ReadResult;
  }

  /** `after`: the key after a save. */
  wrote(after: ReadResult): void {
    this.error = undefined;
    this.#offer(after, true);
  }

  /**
   * Pages, reads and the responses to saves overtake each other, so a state that is known already is skipped. One that lacks a known
   * write comes from a replica that is behind, or the key was forgotten and begun anew. It counts only if `isLatest`: it was asked for after the known one.
   */
  #offer(read: ReadResult, isLatest: boolean): void {
    const known = this.newest;
    if (known !== undefined) {
      const [isLater, isEarlier] = [read.vector.dominates(known.vector), known.vector.dominates(read.vector)];
      // Values expire without a write.
      if (isLater && isEarlier && read.siblings.length >= known.siblings.length) return;
      if (!isLater && isEarlier && !read.vector.isEmpty) return;
      if (!isLater && !isLatest) return void (this.#isStale = true);
    }
    this.newest = read.copy();
    this.changed();
  }

  #report(error: Error | undefined): void {
    this.error = error;
    this.changed();
  }
}
