/** Tracks the access token with which a call's request was last sent, and gets a new one if the cluster rejects it. */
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
  /**
   * The value of `Tokens.generation`, which counts discarded tokens, when the request was last sent. If that counter is
   * now higher, the client has already discarded the request's token, and this call need not do so.
   */
  generation = 0;
  /**
   * Whether the call has already been repeated with a new token after an `unauthorized` error. If so, it does not make
   * the client discard another token, or it could go on renewing tokens that are all rejected. The exception is a
   * watch, which can outlast many tokens, if a member has accepted the current one before.
   */
  hasRenewed = false;
  /**
   * Whether the call has been repeated with a new grant after a `forbidden` error. If the call then succeeds, the rate
   * limit on asking for new grants is reset.
   */
  isReviewed = false;
  /**
   * How often the program's token function had been called (`Tokens.asks`) when this call began. After a `forbidden`
   * error, the client asks for a new grant only if it has fetched none since that moment.
   */
  readonly #asks: number;

  constructor(private readonly source: TokenSource) {
    this.#asks = source.tokens.asks;
  }

  /**
   * Handles a rejected token, and returns whether the call should be repeated with a new one. That needs a token
   * function, which is asked for a new token unless another call has already replaced the rejected one. A call asks
   * only once, except for a watch whose new token a member has accepted, because a watch can last long enough for that
   * token to expire too.
   */
  renew(isWatch: boolean): boolean {
    const { isRenewable, isProven, generation } = this.source.tokens;
    if (!isRenewable) return false;
    if (generation !== this.generation) return true;
    if (this.hasRenewed && !(isWatch && isProven)) return false;
    this.source.renewToken();
    return true;
  }

  /**
   * After a `forbidden` error, asks the program's token function for a new grant, in case the user's permissions have
   * changed, and waits for it until `untilMs`. It does not ask if the client has no such function, if its token is not
   * a grant, or if it has fetched or replaced the grant since the call began. `done` is told whether the client now has
   * another grant than the request had. With `isPatient`, the call also waits while a rate limit delays the token
   * function.
   */
  review(isPatient: boolean, untilMs: number, done: (isNew: boolean) => void): void {
    const { tokens, review } = this.source;
    const end = (): void => done(tokens.generation !== this.generation);
    if (!tokens.isRenewable || tokens.generation !== this.generation) end();
    else review.wait({ asks: this.#asks, isPatient, untilMs, done: end });
  }
}
