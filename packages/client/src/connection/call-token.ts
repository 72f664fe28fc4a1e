/** The token with which a call's request was last sent, and what the call does if the cluster does not accept it. */
import type { GrantReview } from "./grant-review.js";
import type { Tokens } from "./tokens.js";

export interface TokenSource {
  readonly tokens: Tokens;
  readonly review: GrantReview;
  /**
   * Discards the current token, and stops using the connections that were opened with it. The next request connects
   * with a new token.
   */
  renewToken(): void;
}

export class CallToken {
  /** The value of `Tokens.generation` when the request was last sent. It shows whether the token has been replaced since. */
  generation = 0;
  /** Whether the call has already been repeated with a new token. */
  hasRenewed = false;
  /** Whether the call has been repeated with a new grant after a `forbidden` error. */
  isReviewed = false;
  /** The value of `Tokens.asks` when the call began. It shows whether a grant was fetched before or after that moment. */
  readonly #asks: number;

  constructor(private readonly source: TokenSource) {
    this.#asks = source.tokens.asks;
  }

  /**
   * Has a rejected token replaced, if the program gave a token function, and returns whether there will be another. A
   * call asks only once, unless it is a watch, which can last long enough for the second token to expire too.
   */
  renew(isWatch: boolean): boolean {
    const { isRenewable, isProven, generation } = this.source.tokens;
    if (!isRenewable) return false;
    if (generation !== this.generation) return true;
    if (this.hasRenewed && !(isWatch && isProven)) return false;
    this.source.renewToken();
    return true;
  }

  /** After a `forbidden` error, asks the token function for a new grant. `done` learns whether that differs. */
  review(isPatient: boolean, untilMs: number, done: (isNew: boolean) => void): void {
    const { tokens, review } = this.source;
    const end = (): void => done(tokens.generation !== this.generation);
    if (!tokens.isRenewable || tokens.generation !== this.generation) end();
    else review.wait({ asks: this.#asks, isPatient, untilMs, done: end });
  }
}
