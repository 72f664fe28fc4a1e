/**
 * The token that a client sends in its handshakes. If the program gave a token function, that is called for the first
 * token, and again when members reject the current one. After a `forbidden` error, grant-review.ts may call it too. All
 * grants of one client must be for the same user.
 */
import { fieldsOfPart, type Clock, isGrant, tokenIdOf, tokenIdOfGrantKey } from "@kvorum/core/client";
import { nodeText } from "../base/primitives.js";
import { reasonOf } from "../base/errors.js";

/**
 * An access token or a grant, or a function that returns one. The function should return `""` if the user is signed
 * out.
 */
export type Token = string | (() => string | PromiseLike<string>);

/**
 * After the program's token function has failed to give the client a token, it is not called again for this long,
 * unless a browser's network returns or its tab is shown. The pause doubles with each further failure, up to
 * `PAUSE_MAX_MS`.
 */
const PAUSE_FIRST_MS = 100;
const PAUSE_MAX_MS = 2_000;
/**
 * If the program's token function has not returned after this long, it may be called again. If the client has no token
 * meanwhile, the result of the earlier call is still used if it arrives first. If the client still has a grant, and has
 * only asked whether there is one with new permissions, it stops waiting after this long, and keeps its grant.
 */
export const PATIENCE_MS = 10_000;

export class Tokens {
  /**
   * The current token. It is empty if the client has none, and undefined while the client is waiting for the token
   * function to return one.
   */
  current: string | undefined;
  /**
   * The number of tokens that were discarded. Calls and connections compare it to see whether the token that they used
   * is still the current one.
   */
  generation = 0;
  /**
   * Whether a member has accepted the current token in a handshake. If so, a later rejection probably means that the
   * token has expired. A watch then asks for a new token without a pause, even if it has renewed its token before.
   */
  isProven = false;
  /**
   * The error of the token function, if it has failed while the client had no token. It is cleared when the client gets
   * one.
   */
  failure: Error | undefined;
  /**
   * If the client has needed a token, and the token function has returned a grant for a user other than `user`: that
   * other user. A client belongs to one user, so the grant is not used, and the client acts as if it were signed out
   * (I1285).
   */
  otherUser: string | undefined;
  /**
   * How many times the program's token function has been called. A request notes this number when it begins. If it then
   * fails with `forbidden`, the number shows whether a grant has been fetched since, or whether to ask for a new one.
   */
  asks = 0;
  /**
   * The sequence number, counted from 1, of the latest call of the token function that has returned a valid result. If
   * it is higher than `asks` was when a request began, a grant has been fetched since. That grant is recent enough, so
   * the client does not fetch another if the request fails with `forbidden`.
   */
  answered = 0;
  /**
   * The user that this client belongs to: the `sub` claim of the first grant that its token function has returned. It
   * stays undefined for a client with a fixed token.
   */
  user: string | undefined;
  /** Called when the token function has said who is signed in: this client's user, another one, or nobody. */
  onTaken: () => void = () => {};
  #asking: Promise<void> | undefined;
  #askAgainMs = 0;
  #failures = 0;
  #last = "";

  constructor(
    readonly given: Token = "",
    readonly clock: Clock,
  ) {
    if (typeof given === "string") this.current = this.#last = given;
  }

  get isRenewable(): boolean {
    return typeof this.given === "function";
  }

  /**
   * The user of the latest token that was not empty. It is undefined if that token is not a grant. The client's offline
   * data is stored under this user, who stays known while the token is missing or being renewed.
   */
  get lastUser(): string | undefined {
    return claimsOf(this.#last).user;
  }

  drop(): void {
    this.current = this.#asking = undefined;
    this.isProven = false;
    this.generation++;
  }

  /**
   * Gets a new token from the token function, and makes it the current one. Concurrent callers share one call of the
   * function, for up to `PATIENCE_MS`. If the function fails, this rejects with an error whose message can be shown to
   * people. During the pause that follows (`PAUSE_FIRST_MS`), it rejects with the same error without calling the
   * function.
   */
  ask(): Promise<void> {
    if (this.#asking === undefined || this.clock.monotonicMs() >= this.#askAgainMs) {
      this.#askAgainMs = this.clock.monotonicMs() + PATIENCE_MS;
      this.#asking = this.#call();
    }
    return this.#asking;
  }

  /**
   * Lets the token function be called again at once, if it has failed and its backoff is still running. This is for
   * when a browser is online again or its tab is shown, because the function may then succeed.
   */
  hurry(): void {
    if (this.failure !== undefined) this.#askAgainMs = 0;
  }

  /**
   * Calls the token function and returns its result, without making that the current token, so that the caller can
   * first decide whether to use it. Rejects if the result is neither a token nor empty.
   */
  async fetch(): Promise<string> {
    const number = ++this.asks;
    const { given } = this;
    const token: unknown = await (given as () => unknown)();
    if (typeof token !== "string") throw new TypeError(`it must return a string, not ${typeof token}`);
    // The error does not quote the result, because that may be a real secret, such as a token with one wrong character.
    const problem = token === "" ? undefined : tokenProblem(token);
    if (problem !== undefined) throw new TypeError(`it returned something other than a token; ${problem}`);
    this.answered = Math.max(this.answered, number);
    return token.trim();
  }

  /**
   * Makes `grant` the current token, if it is for the same user, and differs from the current one in its permissions,
   * its limits or the key that has signed it. Changing the token means reconnecting, which is useless for a grant that
   * allows the same. Returns whether the token was replaced.
   */
  replace(grant: string): boolean {
    const given = claimsOf(grant);
    const held = claimsOf(this.current ?? "");
    if (given.user !== this.user || given.user === undefined || given.rights === held.rights) return false;
    this.drop();
    this.current = this.#last = grant;
    return true;
  }

  #take(token: string): void {
    const { user } = claimsOf(token);
    this.user ??= user;
    this.otherUser = user === this.user ? undefined : user;
    this.current = this.otherUser === undefined ? token : "";
    this.failure = undefined;
    this.#failures = 0;
    this.#last = this.current || this.#last;
    this.onTaken();
  }

  async #call(): Promise<void> {
    const { generation } = this;
    const isAwaited = (): boolean => generation === this.generation && this.current === undefined;
    try {
      const token = await this.fetch();
      if (isAwaited()) this.#take(token);
    } catch (cause) {
      if (!isAwaited()) return;
      this.failure = new Error(`the token function has failed: ${reasonOf(cause)}`, { cause });
      this.#askAgainMs = this.clock.monotonicMs() + Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** this.#failures++);
      throw this.failure;
    }
  }
}

/**
 * Reads the claims of a grant, without verifying its signature. `user` is undefined for a token that is not a grant.
 * `rights` joins the ID of the signing key, the permissions and the limits into one text, so that a comparison shows
 * whether a new grant may allow other things than the current one.
 */
function claimsOf(grant: string): { readonly user: string | undefined; readonly rights: string } {
  const [head = "", body = ""] = grant.split(".");
  const { kid } = fieldsOfPart(nodeText, head);
  const { sub, allow, limits } = fieldsOfPart(nodeText, body);
  return { user: typeof sub === "string" ? sub : undefined, rights: JSON.stringify([kid, allow, limits]) };
}

export function tokenProblem(given: string): string | undefined {
  const text = given.trim();
  if (tokenIdOfGrantKey(text) !== undefined)
    return "token is a grant key: keep it on your server, and give clients the result of signGrant";
  return tokenIdOf(text) !== undefined || isGrant(text)
    ? undefined
    : "token must be a string that begins with kvorum_, or a grant";
}
