/** The watch of an editor or a list editor. It outlasts every error, and tells whether changes arrive. */
import { sharedLimits } from "@kvorum/core/client";
import { errorAt } from "../buckets/error-at.js";
import { nextPage } from "../buckets/watch.js";
import { itemKeyOf, shownKey, type Key } from "../base/key.js";
import { retryPauseMs } from "../base/retryable.js";
import { LocalData } from "../offline/local-data.js";
import type { ChangePage } from "../transports/transport.js";
import { pause } from "../waits/aborts.js";
import { Age } from "../waits/time.js";
import type { DocumentSteps } from "./steps.js";

export class Watching {
  /** Why changes do not arrive. */
  error: Error | undefined;
  /** Since the cluster last confirmed that the watcher has all changes. */
  age: Age | undefined;
  /** Whether the last request has succeeded. */
  isLive = false;

  /** `changed` is called when `error` has changed. */
  constructor(
    readonly steps: DocumentSteps<unknown>,
    readonly key: Key,
    readonly changed: () => void,
  ) {}

  /** Never rejects. No error ends it but that of a closed client. If `take` rejects, that is reported, and the next page does not wait. */
  async run(signal: AbortSignal, take: (page: ChangePage) => Promise<void>): Promise<void> {
    const { name: bucket, transport } = this.steps;
    const { key, sort = "" } = itemKeyOf(this.key);
    const wait = (ms: number): Promise<void> => pause(ms, { signal, closed: transport.closed }).catch(() => {});
    let cursor = "";
    let failures = 0;
    while (!signal.aborted) {
      LocalData.of(transport)?.device.retry();
      try {
        if (!this.isLive) LocalData.of(transport)?.noteWaiting();
        const waitMs = this.isLive ? sharedLimits.watchWaitMs : 0;
        const age = new Age();
        const page = await nextPage(transport, { bucket, key, prefix: sort, cursor, waitMs }, signal);
        cursor = page.cursor;
        LocalData.of(transport)?.noteReached(failures > 0);
        await take(page);
        this.age = age;
        this.isLive = true;
        if (failures > 0) this.#report(undefined);
        failures = 0;
      } catch (error) {
        this.isLive = false;
        if (signal.aborted) return;
        // The loss of one member is no trouble for the person, unless the next attempt fails too.
        if (failures++ === 0 && !transport.closed.aborted) continue;
        this.#report(errorAt(shownKey(bucket, this.key), error) as Error);
        if (transport.closed.aborted) return;
        await wait(retryPauseMs(error, failures - 1));
      }
    }
  }

  #report(error: Error | undefined): void {
    this.error = error;
    this.changed();
  }
}
