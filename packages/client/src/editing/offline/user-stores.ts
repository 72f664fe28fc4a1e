/**
 * Separates the data in an offline store by user, so that one user is never shown another user's documents (I1772). The
 * keys without a prefix belong to the user that the entry `kvorum/owner` names, which may be a client without a grant.
 * The keys of every other user get a prefix of their own.
 */
import { hex, sha256, utf8 } from "#platform";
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

/** The offline store that a client uses until its first user signs in. It is always empty, and drops all writes. */
const EMPTY: OwnStore = {
  get: async () => undefined,
  put: async () => {},
  delete: async () => {},
  keys: async () => [],
};

export class UserStores {
  /**
   * The prefix that separates this user's keys in the offline store from those of other users, once {@link own} has
   * chosen it. It stays empty for the one user, or client without a grant, to whom the unprefixed keys belong.
   */
  prefix = "";
  #own: Promise<OwnStore> | undefined;
  /**
   * Resolves when the first call of the program's token function has returned, failed, or taken too long. The token
   * says whose data to open.
   */
  #asked: Promise<unknown> | undefined;

  constructor(
    private readonly store: OwnStore,
    private readonly records: Records,
    private readonly tokens: Tokens,
    private readonly closed: AbortSignal,
  ) {}

  /**
   * The part of the offline store that belongs to the client's user. It is chosen once, which may have to wait for the
   * client's first token. If the program's token function has returned an empty token and none has named a user yet,
   * nobody is signed in. The choice is then put off, and this returns a store that is always empty.
   */
  async own(): Promise<OwnStore> {
    const { tokens } = this;
    if (tokens.current === undefined) await (this.#asked ??= this.#ask());
    const isSignedOut = tokens.isRenewable && tokens.current === "" && tokens.lastUser === undefined;
    if (this.#own === undefined && isSignedOut) return EMPTY;
    return (this.#own ??= this.#choose().catch((error: unknown) => {
      this.#own = undefined;
      throw error;
    }));
  }

  /**
   * Notes in the offline store that this client's user was the last to use it. A client that gets no token, as when it
   * starts offline, opens that user's data. Call it after the store has been cleared, which removes the earlier note.
   */
  async remember(): Promise<void> {
    const user = this.tokens.lastUser ?? this.tokens.user;
    if (user !== undefined) await this.store.put(LAST_USER_KEY, this.records.ofOwner({ user }));
  }

  /**
   * Removes the entry that names the offline store's last user, if it names this client's user. A client that starts
   * without a token then no longer opens that user's data.
   */
  async forget(): Promise<void> {
    if ((await this.#ownerAt(LAST_USER_KEY))?.user === this.tokens.lastUser) await this.store.delete(LAST_USER_KEY);
  }

  async #ask(): Promise<void> {
    const answered = new AbortController();
    const waited = pause(PATIENCE_MS, { closed: this.closed, signal: answered.signal });
    await Promise.race([this.tokens.ask(), waited]).catch(() => {});
    answered.abort();
  }

  async #choose(): Promise<OwnStore> {
    const { store, tokens } = this;
    const [first, last] = await Promise.all([this.#ownerAt(OWNER_KEY), this.#ownerAt(LAST_USER_KEY)]);
    const isKnown = tokens.current !== undefined || tokens.lastUser !== undefined;
    const user = isKnown ? (tokens.lastUser ?? null) : (last ?? first)?.user;
    // The client is about to open this user's offline data, so bind it to this user. It then ignores the tokens of any
    // other user, who would otherwise see that data.
    if (typeof user === "string") tokens.user ??= user;
    if (isKnown && user !== (last?.user ?? null)) await store.put(LAST_USER_KEY, this.records.ofOwner({ user }));
    const isFirst = first === undefined ? typeof user !== "string" : first.user === undefined || first.user === user;
    if (isFirst) return store;
    this.prefix = `${USERS_KEYS}${hex(sha256(utf8(JSON.stringify(user)), NAME_BYTES))}/`;
    return prefixed(store, this.prefix);
  }

  async #ownerAt(key: string): Promise<Owner | undefined> {
    const bytes = await this.store.get(key);
    try {
      return bytes ? this.records.owner(bytes) : undefined;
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
