/** `@kvorum/client/express-session`: a store for express-session (docs/guide/adapters.md). */
import { PlainStore, warn } from "@kvorum/client/internal";
import session, { type SessionData } from "express-session";
import { nextTick, utf8 } from "#platform";
import { lasting, until, type Draft, type Expiry, type Stored } from "./adapters/changes.js";
import type { AdapterOptions } from "./adapters/client-source.js";
import { strictText } from "./values/codecs/utf8.js";

export interface KvorumStoreOptions extends AdapterOptions {
  /** The prefix of each session's key, so that several applications can share a bucket. Default: `sess:`. */
  readonly prefix?: string | undefined;
  /**
   * Seconds for which a session is kept after its last request, if its cookie has no expiry. With 0 it never expires.
   * Default: one day.
   */
  readonly ttl?: number | undefined;
}

type Callback<T = void> = (error: unknown, result?: T) => void;

const DAY_SECONDS = 86_400;

/** A session store for express-session. Use it as `session({ store: new KvorumStore({ client }), … })`. */
export class KvorumStore extends session.Store {
  readonly #store: PlainStore;
  readonly #prefix: string;
  readonly #ttl: Expiry;
  /**
   * The sessions that requests have loaded from the store, each with the expiry that its cookie had then. `set` uses
   * this to avoid recreating a session that was destroyed meanwhile, and to tell whether the request has changed the
   * expiry.
   */
  readonly #loaded = new WeakMap<SessionData, number | undefined>();

  constructor(options: KvorumStoreOptions) {
    super();
    // The argument `true` makes a delete win over a concurrent write. A logout must end the session, even if another
    // request saves it at the same moment.
    this.#store = new PlainStore(options, "express-session", ["prefix", "ttl"], true);
    this.#prefix = options.prefix ?? "sess:";
    this.#ttl = lasting(options.ttl ?? DAY_SECONDS);
  }

  override createSession(...given: Parameters<session.Store["createSession"]>): session.Session & SessionData {
    const created = super.createSession(...given);
    this.#loaded.set(created, expiryOf(created));
    return created;
  }

  get(id: string, callback: Callback<SessionData | null>): void {
    answer(callback, async () => sessionIn(await this.#store.get(this.#prefix + id)) ?? null);
  }

  /**
   * Saves a session. If the session was loaded from the store and has been destroyed since, nothing is written, so a
   * request that began before a logout cannot bring the session back.
   */
  set(id: string, data: SessionData, callback?: Callback): void {
    answer(callback, () => {
      const key = this.#prefix + id;
      const isLoaded = this.#loaded.has(data) && (data as Partial<session.Session>).id === id;
      const expires = expiryOf(data);
      // If this request has not changed the cookie's expiry since it loaded the session, keep the stored expiry,
      // because other requests may have extended the session in the meantime.
      if (isLoaded && expires !== undefined && expires === this.#loaded.get(data)) {
        const stored = storedOf(data);
        return this.#store.write(key, (old) => old && { ...stored, ttl: old.ttl, expires: old.expires });
      }
      const draft = this.#draftOf(data);
      return this.#store.write(key, isLoaded ? (old) => old && draft : draft);
    });
  }

  /**
   * Stores the session's cookie and expiry, and leaves its other data unchanged. With `resave: false`, express-session
   * calls this at the end of a request that has changed nothing, or only `cookie.maxAge`. A session that has expired or
   * was destroyed is not written again.
   */
  override touch(id: string, data: SessionData, callback?: Callback): void {
    answer(callback, () => {
      const cookie = JSON.parse(JSON.stringify(data.cookie ?? {})) as session.Cookie;
      const hasMaxAge = "originalMaxAge" in (data.cookie ?? {});
      return this.#store.write(this.#prefix + id, (old) => {
        const found = sessionIn(old);
        if (found === undefined) return old;
        // A program that calls `touch` itself may pass a cookie with only an expiry. Keep the stored `originalMaxAge`,
        // the lifetime by which express-session extends the session at each later request.
        if (!hasMaxAge) cookie.originalMaxAge = found.cookie?.originalMaxAge;
        const draft = this.#draftOf({ ...found, cookie });
        return draft && { ...draft, isTouch: true };
      });
    });
  }

  destroy(id: string, callback?: Callback): void {
    answer(callback, () => this.#store.write(this.#prefix + id, undefined));
  }

  override all(callback: Callback<Record<string, SessionData>>): void {
    answer(callback, async () => {
      const sessions: [string, SessionData][] = [];
      for await (const entry of this.#sessions()) sessions.push(entry);
      return Object.fromEntries(sessions);
    });
  }

  override length(callback: Callback<number>): void {
    answer(callback, async () => {
      let count = 0;
      for await (const _ of this.#sessions()) count++;
      return count;
    });
  }

  override clear(callback?: Callback): void {
    answer(callback, () => this.#store.deleteAll(this.#store.keys(this.#prefix)));
  }

  async *#sessions(): AsyncGenerator<[string, SessionData]> {
    for await (const [key, stored] of this.#store.entries(this.#prefix)) {
      const data = sessionIn(stored);
      if (data !== undefined) yield [key.slice(this.#prefix.length), data];
    }
  }

  /** Returns what to store for a session: its bytes and its expiry. Returns undefined if the cookie has expired. */
  #draftOf(data: SessionData): Draft | undefined {
    if (hasExpired(data)) return undefined;
    const expires = expiryOf(data);
    return { ...storedOf(data), ...(expires === undefined ? this.#ttl : until(expires)) };
  }
}

function hasExpired(data: SessionData): boolean {
  return (expiryOf(data) ?? Infinity) <= Date.now();
}

/**
 * Returns when the session's cookie expires, in milliseconds since the epoch, or undefined if it has no expiry. A
 * `maxAge` of Infinity makes an invalid date, which counts as no expiry.
 */
function expiryOf({ cookie }: SessionData): number | undefined {
  const ms = cookie?.expires ? new Date(cookie.expires).getTime() : NaN;
  return Number.isNaN(ms) ? undefined : ms;
}

function storedOf(data: SessionData): Stored {
  return { value: utf8(JSON.stringify(data)), contentType: "application/json" };
}

/** Decodes a stored session. Returns undefined if nothing is stored, or if the session has expired. */
function sessionIn(stored: Stored | undefined): SessionData | undefined {
  if (stored === undefined) return undefined;
  const data = JSON.parse(strictText.decode(stored.value)) as SessionData;
  // If the key expires later than the stored cookie says, the key's expiry counts. That happens because a slow request
  // saves the cookie that it has loaded, while other requests may have extended the key's expiry since.
  if (stored.expires !== undefined && stored.expires > (expiryOf(data) ?? Infinity))
    Object.assign(data.cookie, { expires: new Date(stored.expires).toISOString() });
  return hasExpired(data) ? undefined : data;
}

/**
 * Runs `work`, and passes its result or error to a Node-style callback. The callback runs in a later tick, so that an
 * exception in it is an ordinary uncaught exception, and not the rejection of a promise.
 */
function answer<T>(callback: Callback<T> | undefined, work: () => Promise<T>): void {
  new Promise<T>((resolve) => resolve(work())).then(
    (result) => callback && nextTick(() => callback(null, result)),
    (error: NodeJS.ErrnoException | undefined) => {
      if (!callback) return warn("KVORUM_UNHEARD_ERROR", `a call of the session store has failed: ${String(error)}`);
      // express-session treats the code ENOENT as "no such session". Here it means a missing file, such as a
      // certificate, so the error is wrapped in one without that code.
      nextTick(() => callback(error?.code === "ENOENT" ? new Error(error.message, { cause: error }) : error));
    },
  );
}
