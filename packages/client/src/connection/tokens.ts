/** The token that a client greets with. If the program gave a function, that is asked for the first one, and again when members refuse it. All grants must be of one user. */
import { fieldsOfPart, type Clock } from "@kvorum/core/client";
import { nodeText } from "../base/primitives.js";
import { tokenProblem } from "../buckets/option-check.js";
import { reasonOf } from "../errors.js";

/** A token, or a function that gives one. The function gives `""` if the user is signed out. */
export type Token = string | (() => string | PromiseLike<string>);

/** A function that has failed is not asked again sooner. The pause doubles with each failure. */
const PAUSE_FIRST_MS = 100;
const PAUSE_MAX_MS = 2_000;
/** A function that has not settled by then is asked again. Its result is still taken if it comes first. */
export const PATIENCE_MS = 10_000;

export class Tokens {
  /** Empty if the client has none. Undefined while the function has yet to give one. */
  current: string | undefined;
  /** Counts the tokens that were given up. */
  generation = 0;
  /** Whether a member has accepted the current token. */
  isProven = false;
  /** Set if the function has failed since it gave the last token. */
  failure: Error | undefined;
  /** Set while the function gives the grant of another user. The client then acts as if it were signed out (I1285). */
  otherUser: string | undefined;
  /** How often the function was asked, and the number of the latest ask that has given a token. */
  asks = 0;
  answered = 0;
  /** The `sub` of the first grant. */
  user: string | undefined;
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

  /** The user of the last token that was not empty; undefined if that is no grant. */
  get lastUser(): string | undefined {
    return claimsOf(this.#last).user;
  }

  drop(): void {
    this.current = this.#asking = undefined;
    this.isProven = false;
    this.generation++;
  }

  /** Asks the function, once for all who wait. Resolves when it has answered, and rejects with an error for people. */
  ask(): Promise<void> {
    if (this.#asking === undefined || this.clock.monotonicMs() >= this.#askAgainMs) {
      this.#askAgainMs = this.clock.monotonicMs() + PATIENCE_MS;
      this.#asking = this.#call();
    }
    return this.#asking;
  }

  /** Ends the pause after a failure of the function. */
  hurry(): void {
    if (this.failure !== undefined) this.#askAgainMs = 0;
  }

  /** Calls the function. Rejects if it gives no token. */
  async fetch(): Promise<string> {
    const number = ++this.asks;
    const { given } = this;
    const token: unknown = await (given as () => unknown)();
    if (typeof token !== "string") throw new TypeError(`it must return a string, not ${typeof token}`);
    // The result is not quoted: it may be a secret with a small flaw.
    const problem = token === "" ? undefined : tokenProblem(token);
    if (problem !== undefined) throw new TypeError(`it returned something other than a token; ${problem}`);
    this.answered = Math.max(this.answered, number);
    return token.trim();
  }

  /** Takes a grant in place of the current one, if it is the same user's, and allows something else. */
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

/** `rights` differs if a grant may allow something else. A token that is no grant has no user. */
function claimsOf(grant: string): { readonly user: string | undefined; readonly rights: string } {
  const [head = "", body = ""] = grant.split(".");
  const { kid } = fieldsOfPart(nodeText, head);
  const { sub, allow, limits } = fieldsOfPart(nodeText, body);
  return { user: typeof sub === "string" ? sub : undefined, rights: JSON.stringify([kid, allow, limits]) };
}
