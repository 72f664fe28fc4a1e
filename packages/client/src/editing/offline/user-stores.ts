/**
 * Separates the data in an offline store by user, so that one user is never shown another user's documents (I1772). The
 * keys without a prefix belong to the user that the entry `kvorum/owner` names, which may be a client without a grant.
 * The keys of every other user get a prefix of their own.
 *
 * A client whose token function fails, as it does offline, *assumes* that the device's last user is still there. The
 * next grant on this device confirms or refutes that (I2902).
 */
import { hex, randomUUID, sha256, utf8 } from "#platform";
import { PATIENCE_MS, type Tokens } from "../../connection/tokens.js";
import { pause } from "../../base/waits/aborts.js";
import { NAME_BYTES, OWNER_KEY, type Owner, type Records } from "./records.js";
import { ENTRIES, type OwnStore } from "../../base/offline-store.js";

const USERS_KEYS = "kvorum-users/";
/**
 * The key of the entry that names the last user of this offline store. A client opens that user's data if the program's
 * token function fails, as it does offline, so that no token says who the user is.
 */
const LAST_USER_KEY = `${USERS_KEYS}last`;
/** Each assumption that no grant has judged yet has an entry here, which names the assumed user. */
const ASSUMED_KEYS = `${USERS_KEYS}assumed/`;
const REFUTED_KEYS = `${USERS_KEYS}refuted/`;

/** The offline store of a client that has no user. It is always empty. */
const EMPTY: OwnStore = {
  get: async () => undefined,
  put: () => Promise.reject(new Error("it keeps nothing while no user is signed in")),
  delete: async () => {},
  keys: async () => [],
};

/** What `UserStores` needs of the client's device. */
interface Host {
  readonly records: Records;
  readonly transport: { readonly closed: AbortSignal };
  track<T>(work: Promise<T>): Promise<T>;
  /** Called when a grant shows that the client has opened the data of `user` for someone else. */
  closeTo(user: string): void;
}

export class UserStores {
  /**
   * The prefix that separates this user's keys in the offline store from those of other users, once {@link own} has
   * chosen it. It stays empty for the one user, or client without a grant, to whom the unprefixed keys belong.
   */
  prefix = "";
  #own: Promise<OwnStore | undefined> | undefined;
  /** Set while the client's user is only assumed. The assumption gets its `id` when changes are first stored. */
  #assumed: { readonly user: string; id?: string } | undefined;
  #isRefuted = false;
  #reviewed: Promise<void> = Promise.resolve();
  /**
   * Resolves when the first call of the program's token function has returned, failed, or taken too long. The token
   * says whose data to open.
   */
  #asked: Promise<unknown> | undefined;

  constructor(
    private readonly store: OwnStore,
    private readonly tokens: Tokens,
    private readonly host: Host,
  ) {
    tokens.onTaken = () => void this.#review().catch(() => {});
  }

  /**
   * The part of the offline store that belongs to the client's user. It is chosen once, which may have to wait for the
   * client's first token. While nobody is signed in, the choice is put off, and this returns a store that is always
   * empty. So it does once the client has turned out to have opened another user's data.
   */
  async own(): Promise<OwnStore> {
    const { tokens } = this;
    if (tokens.current === undefined) await (this.#asked ??= this.#ask());
    const isSignedOut = tokens.isRenewable && tokens.current === "" && tokens.lastUser === undefined;
    if (this.#isRefuted || (this.#own === undefined && isSignedOut)) return EMPTY;
    let own: OwnStore | undefined;
    try {
      own = await (this.#own ??= this.#choose());
    } finally {
      if (own === undefined) this.#own = undefined;
    }
    return own ?? EMPTY;
  }

  /** The ID with which to store changes while the client's user is only assumed, and otherwise undefined. */
  async assumption(): Promise<string | undefined> {
    const assumed = this.#assumed;
    if (assumed === undefined || assumed.id !== undefined) return assumed?.id;
    const id = randomUUID();
    await this.store.put(ASSUMED_KEYS + id, this.host.records.ofOwner({ user: assumed.user }));
    return (assumed.id ??= id);
  }

  async isRefuted(assumption: string): Promise<boolean> {
    return Boolean(await this.store.get(REFUTED_KEYS + assumption));
  }

  /**
   * Notes in the offline store that this client's user was the last to use it. A client that gets no token, as when it
   * starts offline, opens that user's data. Call it after the store has been cleared, which removes the earlier note.
   */
  async remember(): Promise<void> {
    const user = this.tokens.lastUser ?? this.tokens.user;
    if (user !== undefined && this.tokens.current !== "")
      await this.store.put(LAST_USER_KEY, this.host.records.ofOwner({ user }));
  }

  /**
   * Removes the entry that names the offline store's last user, if it names this client's user. A client that starts
   * without a token then no longer opens that user's data.
   */
  async forget(): Promise<void> {
    if ((await this.#ownerAt(LAST_USER_KEY))?.user === (this.tokens.lastUser ?? this.#assumed?.user))
      await this.store.delete(LAST_USER_KEY);
  }

  async #ask(): Promise<void> {
    const answered = new AbortController();
    const waited = pause(PATIENCE_MS, { closed: this.host.transport.closed, signal: answered.signal });
    await Promise.race([this.tokens.ask(), waited]).catch(() => {});
    answered.abort();
  }

  /** Notes who is signed in, and judges the assumptions of all of the store's clients by that. */
  #review(): Promise<void> {
    const { tokens, store, host } = this;
    const isSignedOut = tokens.isRenewable && tokens.current === "" && tokens.otherUser === undefined;
    const user = isSignedOut ? undefined : (tokens.otherUser ?? tokens.lastUser ?? null);
    const assumed = this.#assumed;
    const isRefuted = assumed !== undefined && user !== undefined && user !== assumed.user;
    if (user === assumed?.user) this.#assumed = undefined;
    if (isRefuted && !this.#isRefuted) {
      this.#isRefuted = true;
      host.closeTo(assumed.user);
    }
    const refute = (id: string): Promise<unknown> => store.put(REFUTED_KEYS + id, host.records.ofOwner({}));
    const review = async (): Promise<void> => {
      if (host.transport.closed.aborted) return;
      if (user === undefined) return void (await store.delete(LAST_USER_KEY));
      // Another tab may have confirmed this client's assumption before the user changed.
      if (isRefuted && assumed.id !== undefined) await refute(assumed.id);
      for (const key of tokens.isRenewable || user !== null ? await store.keys(ASSUMED_KEYS) : []) {
        if ((await this.#ownerAt(key))?.user !== user) await refute(key.slice(ASSUMED_KEYS.length));
        await store.delete(key);
      }
      const last = await this.#ownerAt(LAST_USER_KEY);
      if (user !== (last?.user ?? null)) await store.put(LAST_USER_KEY, host.records.ofOwner({ user }));
    };
    return (this.#reviewed = host.track(this.#reviewed.then(review, review)));
  }

  /** Undefined if no user is known, and the unprefixed keys belong to one who may have left. */
  async #choose(): Promise<OwnStore | undefined> {
    const { store, tokens } = this;
    const [first, last] = await Promise.all([this.#ownerAt(OWNER_KEY), this.#ownerAt(LAST_USER_KEY)]);
    const isKnown = tokens.current !== undefined || tokens.lastUser !== undefined;
    if (!isKnown && last === undefined && typeof first?.user === "string") return undefined;
    const user = isKnown ? (tokens.lastUser ?? null) : (last ?? first)?.user;
    // The client is about to open this user's offline data, so bind it to this user. It then ignores the tokens of any
    // other user, who would otherwise see that data.
    if (typeof user === "string") tokens.user ??= user;
    if (isKnown) await this.#review();
    else if (typeof user === "string") this.#assumed = { user };
    const isFirst = first === undefined ? typeof user !== "string" : first.user === undefined || first.user === user;
    if (isFirst) return store;
    this.prefix = `${USERS_KEYS}${hex(sha256(utf8(JSON.stringify(user)), NAME_BYTES))}/`;
    return prefixed(store, this.prefix);
  }

  async #ownerAt(key: string): Promise<Owner | undefined> {
    const bytes = await this.store.get(key);
    try {
      return bytes ? this.host.records.owner(bytes) : undefined;
    } catch {
      // Treat a damaged entry as missing. Unsent changes are still not saved for the wrong user or cluster, because
      // each entry of them also names its own.
      return undefined;
    }
  }
}

export function prefixed(store: OwnStore, prefix: string): OwnStore {
  const together = store[ENTRIES];
  const bare = (key: string): string => key.slice(prefix.length);
  return {
    get: (key) => store.get(prefix + key),
    put: (key, bytes) => store.put(prefix + key, bytes),
    delete: (key) => store.delete(prefix + key),
    keys: async (start) => (await store.keys(prefix + start)).map(bare),
    ...(together && {
      [ENTRIES]: async (start: string) =>
        (await together(prefix + start)).map(([key, bytes]) => [bare(key), bytes] as const),
    }),
  };
}
