/**
 * The watch of an editor or a list editor. It keeps retrying after errors, and reports whether changes are arriving.
 */
import { sharedLimits } from "@kvorum/core/client";
import { errorAt } from "../base/error-at.js";
import { nextPage } from "../calls/watch.js";
import { itemKeyOf, shownKey, type Key } from "../base/key.js";
import { retryPauseMs } from "../base/retryable.js";
import { LocalData } from "./offline/local-data.js";
import type { ChangePage } from "../port/transport.js";
import { pause } from "../base/waits/aborts.js";
import { Age } from "../base/waits/time.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";

export class Watching {
  /**
   * The error that keeps the watch from delivering changes. A first failure is retried without setting it, unless the
   * client is closed. It is cleared when the watch works again, or by the editor after a successful read or save.
   */
  error: Error | undefined;
  /**
   * The time since the watch's last successful request began. It tells an editor how out of date its knowledge of the
   * document may be.
   */
  age: Age | undefined;
  /** Whether the watch's last request has succeeded, so that the cluster is probably reachable. */
  isLive = false;

  /** `changed` is called each time the watch sets or clears `error`. */
  constructor(
    readonly steps: DocumentSteps<unknown>,
    readonly key: Key,
    readonly changed: () => void,
  ) {}

  /**
   * Passes each page of changes to `take`, until `signal` aborts or the client is closed. It never rejects. An error of
   * a request or of `take` is retried, and from the second failure in a row it is reported in `error`. The first
   * request, and each one after a failure, asks for a response at once, instead of waiting for a change, so that the
   * editor soon learns that the cluster is reachable.
   */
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
        // Retry the first failure at once and silently. The loss of one node need not concern the user.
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
