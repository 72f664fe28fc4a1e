/** `@kvorum/client/express-session`: a store for express-session (docs/guide/adapters.md). */
import session, { type SessionData } from "express-session";
import { PlainStore, type AdapterOptions } from "./adapters/plain-store.js";
import { strictText, utf8 } from "./codecs/utf8.js";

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
  readonly #ttl: number;
  /** The sessions that requests have loaded from the store, each with the expiry that its cookie had then. */
  readonly #loaded = new WeakMap<SessionData, number | undefined>();

  constructor(options: KvorumStoreOptions) {
    super();
    this.#store = new PlainStore(options, { bucket: "express-session", contentType: "application/json" });
    this.#prefix = options.prefix ?? "sess:";
    this.#ttl = options.ttl ?? DAY_SECONDS;
  }

  override createSession(...given: Parameters<session.Store["createSession"]>): session.Session & SessionData {
    const created = super.createSession(...given);
    this.#loaded.set(created, expiryOf(created));
    return created;
  }

  get(id: string, callback: Callback<SessionData | null>): void {
    answer(callback, async () => {
      const found = await this.#store.get(this.#prefix + id);
      return found === undefined ? null : sessionIn(found.value);
    });
  }

  /** A request that began before a logout does not bring the session back by saving it. */
  set(id: string, data: SessionData, callback?: Callback): void {
    answer(callback, () => {
      const [key, value, ttl] = [this.#prefix + id, utf8(JSON.stringify(data)), this.#ttlOf(data)];
      const isLoaded = this.#loaded.has(data) && (data as Partial<session.Session>).id === id;
      const expires = expiryOf(data);
      // Touches extend the key, but not the cookie in its value. Until the request ends, its session has that outdated expiry.
      if (isLoaded && expires !== undefined && expires === this.#loaded.get(data))
        return this.#store.replace(key, value, undefined);
      if (hasExpired(data, ttl)) return this.#store.delete(key);
      return isLoaded ? this.#store.replace(key, value, ttl) : this.#store.set(key, value, ttl);
    });
  }

  override touch(id: string, data: SessionData, callback?: Callback): void {
    answer(callback, () => {
      const [key, ttl] = [this.#prefix + id, this.#ttlOf(data)];
      return hasExpired(data, ttl) ? this.#store.delete(key) : this.#store.touch(key, ttl);
    });
  }

  destroy(id: string, callback?: Callback): void {
    answer(callback, () => this.#store.delete(this.#prefix + id));
  }

  override all(callback: Callback<Record<string, SessionData>>): void {
    answer(callback, async () => {
      const sessions: [string, SessionData][] = [];
      for await (const [key, value] of this.#store.entries(this.#prefix))
        sessions.push([key.slice(this.#prefix.length), sessionIn(value)]);
      return Object.fromEntries(sessions);
    });
  }

  override length(callback: Callback<number>): void {
    answer(callback, async () => {
      let count = 0;
      for await (const _ of this.#store.keys(this.#prefix)) count++;
      return count;
    });
  }

  override clear(callback?: Callback): void {
    answer(callback, () => this.#store.clear(this.#prefix));
  }

  #ttlOf(data: SessionData): number {
    const expires = expiryOf(data);
    return expires === undefined ? this.#ttl : (expires - Date.now()) / 1000;
  }
}

/** The store's own `ttl` of 0 means that the session never expires. */
function hasExpired(data: SessionData, ttl: number): boolean {
  return ttl <= 0 && expiryOf(data) !== undefined;
}

function expiryOf({ cookie }: SessionData): number | undefined {
  return cookie?.expires ? new Date(cookie.expires).getTime() : undefined;
}

function sessionIn(value: Uint8Array): SessionData {
  return JSON.parse(strictText.decode(value)) as SessionData;
}

/** The callback runs outside the promise, so that an exception in it is not taken for one of the store. */
function answer<T>(callback: Callback<T> = () => {}, work: () => Promise<T>): void {
  new Promise<T>((resolve) => resolve(work())).then(
    (result) => process.nextTick(callback, null, result),
    (error: unknown) => process.nextTick(callback, error),
  );
}
