/**
 * Collects the reasons for which a call's attempts have failed at each member, and builds the error for a call that no
 * member has served.
 */
import { isGrant, refusalTexts, type RefusalKind } from "@kvorum/core/client";
import { KvorumError, UnreachableError } from "../base/errors.js";
import type { Tokens } from "./tokens.js";

const SIGNED_OUT =
  'the user is signed out: the token function returned "", and this cluster requires a token or a grant';

export class FailedAttempts {
  #reasons: string[] = [];
  /** Whether the process at every address that was tried speaks another protocol than Kvorum's peer protocol. */
  #isForeign = true;
  /**
   * The reason that a member gave for rejecting this client's token. Undefined if none has rejected it in a handshake.
   */
  #disbelief: string | undefined;
  /** The reason that a member gave for rejecting this client's TLS certificate. */
  #distrust: string | undefined;
  /** Whether a connection was refused because it has led to a member of another cluster. */
  #metOther = false;
  /** Whether a member of the client's own cluster has responded with an error. */
  #metOwn = false;

  get isTokenRejected(): boolean {
    return this.#disbelief !== undefined;
  }

  note(reason: string): void {
    this.#reasons.push(reason);
  }

  /**
   * Notes that the request was not sent to a member, because no connection to it was open. The call's final error may
   * quote `reason`.
   */
  unsent(reason: string): void {
    this.#isForeign = false;
    this.note(reason);
  }

  /**
   * Notes that the connection to a member has failed or was refused, which decides the kind of the call's final error.
   * `isForeign` means that the process at that address speaks another protocol.
   */
  lost(reason: string, isForeign: boolean, refusal: RefusalKind | undefined): void {
    this.#isForeign &&= isForeign;
    if (refusal === "unauthorized") this.#disbelief ??= reason;
    if (refusal === "distrusted") this.#distrust ??= reason;
    this.#metOther ||= refusal === "foreign-cluster";
  }

  /**
   * Notes that a member of the client's own cluster has responded with an error. The call's final error then does not
   * claim that the cluster was replaced, or that no member is at the address.
   */
  answered(): void {
    this.#isForeign = false;
    this.#metOwn = true;
  }

  /**
   * Forgets the error texts so far, because the call starts again with another token. With `wasTokenRejected`, it also
   * forgets that a member has rejected the old token.
   */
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
    // Once `connect` has returned, a client never switches to another cluster, because the contexts and values that the
    // program holds mean nothing there.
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
    // Use the member's own explanation for a rejected certificate or grant. For an ordinary token, members only say
    // that a valid one is needed.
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
