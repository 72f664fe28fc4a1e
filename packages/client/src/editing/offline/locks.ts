/**
 * Locks that give each entry of unsent changes in the offline store to one client at a time, so that two tabs never
 * both send it. A lock is released when its tab closes (I1642).
 */

export type Release = () => void;

export interface Locks {
  /** Takes the lock without waiting. Undefined if another client holds it. */
  tryTake(name: string): Promise<Release | undefined>;
  /** Waits until the lock is free, and takes it. Undefined if `signal` aborts first. */
  take(name: string, signal: AbortSignal): Promise<Release | undefined>;
}

interface LockManager {
  request(name: string, options: object, hold: (lock: unknown) => unknown): Promise<unknown>;
}

/**
 * Locks that all tabs share, by the browser's Web Locks API. Undefined where that is missing, as in a page that was
 * loaded neither over HTTPS nor from localhost.
 */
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

/** Locks in memory, for the clients of one process that share an offline store. */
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
