/** `@kvorum/client/express-session`: a store for express-session (docs/guide/adapters.md). */
import { PlainStore, warn } from "@kvorum/client/internal";
import session, { type SessionData } from "express-session";
import { nextTick, utf8 } from "#platform";
import { lasting, until, type Draft, type Expiry, type Stored } from "./adapters/changes.js";
import type { AdapterOptions } from "./adapters/client-source.js";
import { strictText } from "./codecs/utf8.js";

export interface KvorumStoreOptions extends AdapterOptions {
  /** Stands before each session's id, so that several applications can share a bucket. Default: `sess:`. */
  readonly prefix?: string | undefined;
  /** Seconds for which a session is kept after its last request, if its cookie has no expiry; 0 for ever. Default: one day. */
  readonly ttl?: number | undefined;
}

type Callback<T = void> = (error: unknown, result?: T) => void;

const DAY_SECONDS = 86_400;

/** `session({ store: new KvorumStore({ client }), … })`. */
export class KvorumStore extends session.Store {
  readonly #store: PlainStore;
  readonly #prefix: string;
  readonly #ttl: Expiry;
  /** The sessions that requests have loaded from the store, each with the expiry that its cookie had then. */
  readonly #loaded = new WeakMap<SessionData, number | undefined>();

  constructor(options: KvorumStoreOptions) {
    super();
    this.#store = new PlainStore(options, "express-session");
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

  /** A request that began before a logout does not bring the session back by saving it. */
  set(id: string, data: SessionData, callback?: Callback): void {
    answer(callback, () => {
      const key = this.#prefix + id;
      const isLoaded = this.#loaded.has(data) && (data as Partial<session.Session>).id === id;
      const expires = expiryOf(data);
      // Other requests may have extended the session since this one has loaded it.
      if (isLoaded && expires !== undefined && expires === this.#loaded.get(data)) {
        const stored = storedOf(data);
        return this.#store.write(key, (old) => old && { ...stored, ttl: old.ttl, expires: old.expires });
      }
      const draft = this.#draftOf(data);
      return this.#store.write(key, isLoaded ? (old) => old && draft : draft);
    });
  }

  /** Stores the cookie, and leaves the rest. A request that changes only `cookie.maxAge` ends with a touch. */
  override touch(id: string, data: SessionData, callback?: Callback): void {
    answer(callback, () => {
      const cookie = JSON.parse(JSON.stringify(data.cookie ?? {})) as session.Cookie;
      const hasMaxAge = "originalMaxAge" in (data.cookie ?? {});
      return this.#store.write(this.#prefix + id, (old) => {
        const found = sessionIn(old);
        if (found === undefined) return old;
        // A program may pass a cookie with only an expiry. Later requests still renew the session by its max age.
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

  /** Undefined if the cookie has expired. */
  #draftOf(data: SessionData): Draft | undefined {
    if (hasExpired(data)) return undefined;
    const expires = expiryOf(data);
    return { ...storedOf(data), ...(expires === undefined ? this.#ttl : until(expires)) };
  }
}

function hasExpired(data: SessionData): boolean {
  return (expiryOf(data) ?? Infinity) <= Date.now();
}

/** A `maxAge` of Infinity makes an invalid date, which counts as none. */
function expiryOf({ cookie }: SessionData): number | undefined {
  const ms = cookie?.expires ? new Date(cookie.expires).getTime() : NaN;
  return Number.isNaN(ms) ? undefined : ms;
}

function storedOf(data: SessionData): Stored {
  return { value: utf8(JSON.stringify(data)), contentType: "application/json" };
}

/** Undefined if there is none, or it has expired. */
function sessionIn(stored: Stored | undefined): SessionData | undefined {
  if (stored === undefined) return undefined;
  const data = JSON.parse(strictText.decode(stored.value)) as SessionData;
  // The key's expiry counts. The cookie is behind it after the save of a slow request, or a touch by release 0.2.
  if (stored.expires !== undefined && stored.expires > (expiryOf(data) ?? Infinity))
    Object.assign(data.cookie, { expires: new Date(stored.expires).toISOString() });
  return hasExpired(data) ? undefined : data;
}

/** The callback runs outside the promise, so that an exception in it is not taken for one of the store. */
function answer<T>(callback: Callback<T> | undefined, work: () => Promise<T>): void {
  new Promise<T>((resolve) => resolve(work())).then(
    (result) => callback && nextTick(() => callback(null, result)),
    (error: NodeJS.ErrnoException | undefined) => {
      if (!callback) return warn("KVORUM_UNHEARD_ERROR", `a call of the session store has failed: ${String(error)}`);
      // express-session takes this code for "no such session". Here it is a file that is missing, such as a certificate.
      nextTick(() => callback(error?.code === "ENOENT" ? new Error(error.message, { cause: error }) : error));
    },
  );
}
