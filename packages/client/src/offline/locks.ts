/** Gives each record of unsent changes one owner, so that two tabs never send it both (SPEC, I1642). A lock ends with its tab. */

export type Release = () => void;

export interface Locks {
  /** Undefined if another client has the lock. */
  tryTake(name: string): Promise<Release | undefined>;
  /** Waits until the other client lets go. Undefined if `signal` aborts first. */
  take(name: string, signal: AbortSignal): Promise<Release | undefined>;
}

interface LockManager {
  request(name: string, options: object, hold: (lock: unknown) => unknown): Promise<unknown>;
}

/** Undefined in a page that was not loaded over HTTPS or from localhost. */
export function webLocks(): Locks | undefined {
  const manager = (globalThis as { readonly navigator?: { readonly locks?: LockManager } }).navigator?.locks;
  if (manager === undefined) return undefined;
  const request = (name: string, options: object): Promise<Release | undefined> =>
    new Promise((resolve, reject) => {
      const hold = (lock: unknown): unknown => (lock ? new Promise<void>((end) => resolve(end)) : resolve(undefined));
      manager.request(name, options, hold).catch(reject);
    });
  return {
    tryTake: (name) => request(name, { ifAvailable: true }),
    take: (name, signal) => request(name, { signal }).catch(() => undefined),
  };
}

/** For the clients of one process that share a store. */
export class ProcessLocks implements Locks {
  /** For each lock that is held, the promise of its release. */
  readonly #held = new Map<string, Promise<void>>();

  async tryTake(name: string): Promise<Release | undefined> {
    if (this.#held.has(name)) return undefined;
    let end: Release;
    const released = new Promise<void>((resolve) => (end = resolve));
    this.#held.set(name, released);
    return () => {
      if (this.#held.get(name) === released) this.#held.delete(name);
      end();
    };
  }

  async take(name: string, signal: AbortSignal): Promise<Release | undefined> {
    while (this.#held.has(name)) await this.#held.get(name);
    return signal.aborted ? undefined : this.tryTake(name);
  }
}
