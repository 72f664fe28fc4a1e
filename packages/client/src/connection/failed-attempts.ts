/** Collects why members did not take a call's request, and words the error for a call that none has answered. */
import { isGrant, refusalTexts, type RefusalKind } from "@kvorum/core/client";
import { KvorumError, UnreachableError } from "../base/errors.js";
import type { Tokens } from "./tokens.js";

const SIGNED_OUT =
  'the user is signed out: the token function returned "", and this cluster requires a token or a grant';

export class FailedAttempts {
  #reasons: string[] = [];
  /** Whether every member that was asked speaks another protocol. */
  #isForeign = true;
  /** The reason that a member gave for rejecting this client's token. */
  #disbelief: string | undefined;
  /** The reason that a member gave for rejecting this client's TLS certificate. */
  #distrust: string | undefined;
  /** Whether a member of another cluster has rejected the connection. */
  #metOther = false;
  /** Whether a member of the client's own cluster has responded with an error. */
  #metOwn = false;

  get isTokenRejected(): boolean {
    return this.#disbelief !== undefined;
  }

  note(reason: string): void {
    this.#reasons.push(reason);
  }

  /** The request was not sent, because no connection was open. */
  unsent(reason: string): void {
    this.#isForeign = false;
    this.note(reason);
  }

  /** A connection has failed or was refused. */
  lost(reason: string, isForeign: boolean, refusal: RefusalKind | undefined): void {
    this.#isForeign &&= isForeign;
    if (refusal === "unauthorized") this.#disbelief ??= reason;
    if (refusal === "distrusted") this.#distrust ??= reason;
    this.#metOther ||= refusal === "foreign-cluster";
  }

  /** A member has responded with an error. */
  answered(): void {
    this.#isForeign = false;
    this.#metOwn = true;
  }

  /** The call starts again with another token, to which the reasons so far do not apply. */
  startAgain(wasTokenRejected: boolean): void {
    this.#reasons = [];
    if (wasTokenRejected) this.#disbelief = undefined;
  }

  error(effect: "none" | "unknown", tokens: Tokens): KvorumError {
    const joined = this.#reasons.filter(Boolean).join("; ");
    const reasons = joined && `: ${joined}`;
    if (reasons !== "" && this.#isForeign)
      return new KvorumError(
        "protocol",
        `no member was found at this address${reasons}. \`kvorum members\` shows the peer ports`,
      );
    // A client never switches to another cluster, because the contexts and values that the program holds mean nothing
    // there.
    if (this.#metOther && !this.#metOwn) {
      const message = `the cluster was restored or replaced: connect again, and read again${reasons}`;
      return new KvorumError("cluster-changed", message, { effect });
    }
    if ((this.#distrust ?? this.#disbelief) !== undefined)
      return new KvorumError("unauthorized", this.#whyUnauthorized(tokens), { effect });
    const { failure } = tokens;
    if (failure !== undefined) return new UnreachableError(failure.message, { effect, cause: failure.cause });
    return new UnreachableError(`no member ${effect === "none" ? "took" : "answered"} the request${reasons}`, {
      effect,
    });
  }

  #whyUnauthorized({ current = "", isRenewable, user, otherUser }: Tokens): string {
    // Members explain what is wrong with a grant, but not what is wrong with an ordinary token.
    const why = this.#distrust ?? (isGrant(current) ? this.#disbelief : undefined);
    const signedOut = otherUser === undefined ? SIGNED_OUT : otherUserText(user, otherUser);
    return why ?? (isRenewable && current === "" ? signedOut : refusalTexts.unauthorized);
  }
}

function otherUserText(user: string | undefined, other: string): string {
  const own = JSON.stringify(user);
  const given = JSON.stringify(other);
  return `the token function returned a grant for another user: its sub is ${given}, and this client belongs to ${own}; sign in as ${own} again, or close the client and connect anew`;
}
