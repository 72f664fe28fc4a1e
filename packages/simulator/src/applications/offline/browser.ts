/** What the tabs of one user share: a store that is slow and sometimes fails, and Web Locks. A tab may crash before or after any call. */
import type { OfflineStore } from "@kvorum/client";
import { LocalData, ON_CLEARED } from "@kvorum/client/internal";
import type { Rng } from "@kvorum/core";
import type { Timeline } from "../../world/timeline.js";
import { replace, sleep } from "../virtual-time.js";

/** A tab, as its browser sees it. */
export interface Process {
  readonly hasEnded: boolean;
  /** Resolves when the tab has ended. */
  readonly ended: Promise<void>;
  crash(): void;
}

interface LockOptions {
  readonly ifAvailable?: boolean;
  readonly signal?: AbortSignal;
}

export class Browser {
  /** A full store refuses `put`, and a broken one every call. */
  store: "good" | "full" | "broken" = "good";
  /** The chance that a tab crashes just before a call of the store takes effect, and again just after. */
  crashChance = 0;
  readonly #data = new Map<string, Uint8Array>();
  /** For each lock that is held, the promise of its release. */
  readonly #locks = new Map<string, Promise<unknown>>();
  readonly #callMs: number;
  readonly #onCleared = new Map<Process, () => void>();

  constructor(
    private readonly timeline: Timeline,
    private readonly rng: Rng,
  ) {
    this.#callMs = rng.pick([2, 20, 200]);
  }

  /** The documents of all tabs that have a record of unsent changes. */
  get hasUnsent(): boolean {
    return this.#data.keys().some((key) => key.includes("/unsent/"));
  }

  /** Evicts the store, and tells the open tabs, as a browser does. */
  clear(): void {
    this.#data.clear();
    for (const [tab, tell] of this.#onCleared) if (!tab.hasEnded) tell();
  }

  /** Gives a tab's client the store. The client looks for Web Locks once, before this call returns. */
  attach(tab: Process, transport: Parameters<typeof LocalData.open>[1]): Promise<unknown> {
    const locks = { request: this.#request.bind(this, tab) };
    const replaced = [replace(globalThis, "WorkerGlobalScope", Object), replace(globalThis, "navigator", { locks })];
    const opening = LocalData.open(this.#storeOf(tab), transport);
    for (const restore of replaced) restore();
    return opening;
  }

  #storeOf(tab: Process): OfflineStore & { [ON_CLEARED](listener: () => void): void } {
    const data = this.#data;
    return {
      [ON_CLEARED]: (listener) => void this.#onCleared.set(tab, listener),
      get: (key) => this.#call(tab, false, () => data.get(key)),
      put: (key, bytes) => this.#call(tab, true, () => data.set(key, bytes.slice())),
      delete: (key) => this.#call(tab, false, () => data.delete(key)),
      keys: (prefix) =>
        this.#call(tab, false, () => this.rng.shuffle([...data.keys()].filter((key) => key.startsWith(prefix)))),
    };
  }

  async #call<T>(tab: Process, needsSpace: boolean, run: () => T): Promise<T> {
    await this.#wait(tab);
    if (this.store === "broken") throw new Error("the disk fails");
    if (this.store === "full" && needsSpace) throw new DOMException("", "QuotaExceededError");
    const result = run();
    await this.#wait(tab);
    return result;
  }

  async #wait(tab: Process): Promise<void> {
    if (!tab.hasEnded) await sleep(this.timeline, this.rng.float() * this.#callMs);
    if (!tab.hasEnded && this.rng.chance(this.crashChance)) tab.crash();
    if (tab.hasEnded) throw new Error("the tab has ended");
  }

  async #request(tab: Process, name: string, options: LockOptions, hold: (lock: unknown) => unknown): Promise<unknown> {
    await sleep(this.timeline, this.rng.float());
    if (options.ifAvailable === true && this.#locks.has(name)) return hold(null);
    while (this.#locks.has(name)) await this.#locks.get(name);
    options.signal?.throwIfAborted();
    const released = Promise.race([hold({ name }), tab.ended]).then(() => this.#locks.delete(name));
    this.#locks.set(name, released);
    return released;
  }
}
