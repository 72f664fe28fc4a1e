/** The interface to access control that the parts of a node and its APIs use. `node/access/access.ts` implements it. */
import { fail, type Outcome } from "../base/failure.js";
import type { Requester } from "../base/requester.js";
import { everyone, type Authorizer, type Caller, type Credential } from "./rights.js";
import type { TokenRecord } from "./token-record.js";

type Reply<T> = (outcome: Outcome<T>) => void;

/** A node that asks to join. */
export interface Joiner {
  readonly name: string;
  readonly instance: number;
  readonly token: string | undefined;
}

export interface AccessControl extends Authorizer {
  /** Whether the cluster asks for credentials. */
  readonly isRequired: boolean;
  /** The time that the cluster agrees on. The node sets this when it is composed. */
  nowMs: () => number;
  /** The members, each with the address that it has published. The node sets this when it is composed. */
  members: () => readonly { readonly instance: number; readonly address: string | undefined }[];
  /**
   * Runs the token change `make`, and reports success once a majority of the members have stored it. With `isUrgent`,
   * the change is made even if no majority can be reached. The node sets this when it is composed.
   */
  onQuorum: <T>(
    make: (done: Reply<T>) => void,
    reply: Reply<T>,
    rules: {
      readonly isUrgent?: boolean;
      readonly requester?: Requester | undefined;
    },
  ) => void;
  /**
   * Whether this member seems to be separated from the majority, and so may not have heard of a new token. The node
   * sets this when it is composed.
   */
  seemsCutOff: () => boolean;
  /** Whether the credential could belong to a valid token that this member has not heard of yet. */
  isUnheardOf(credential: Credential): boolean;
  /**
   * The shared secret key with which members authenticate each other; undefined if they don't. A new member receives it
   * in the `welcome` message.
   */
  readonly memberKey: Uint8Array | undefined;
  /**
   * Returns the valid token with this id, for an API that verifies a request's signature itself. The id alone does not
   * authenticate a caller.
   */
  holderOf(id: string): { readonly caller: Caller; readonly record: TokenRecord } | undefined;
  /**
   * Returns why a node may not join, or undefined if it may. `isFinal` is false if a later attempt may succeed, because
   * this member may not have heard of the join token yet.
   */
  joinProblem(joiner: Joiner): { readonly why: string; readonly isFinal: boolean } | undefined;
  /** Records on disk that the joining node has used its join token, so that no other node can use it. */
  useJoinToken(joiner: Joiner, done: (isKept: boolean) => void): void;
  /** Writes to the audit log that a request was refused. */
  denied(about: Readonly<Record<string, unknown>>): void;
}

/** For administrators: the tokens of the cluster. */
export interface TokenAdmin {
  /** All tokens that can still be used, sorted by name. */
  tokens(): readonly TokenRecord[];
  addToken(
    token: Omit<TokenRecord, "createdAtMs" | "revokedAtMs" | "usedBy">,
    reply: Reply<TokenRecord>,
    requester?: Requester,
  ): void;
  /**
   * Returns the key with which applications sign grants for this token. It is derived from the secret key with which
   * the cluster's members authenticate to each other, so the result is undefined if this node does not have that
   * secret.
   */
  grantKeyOf(token: Pick<TokenRecord, "id" | "hash">): string | undefined;
  /** Revokes all tokens with this name, or the token with this id. Replies with the number of revoked tokens. */
  revokeTokens(name: string, reply: Reply<number>, requester?: Requester): void;
}

const isOpen = (): Outcome<never> => fail("not-found", "this node keeps no tokens");

/** The access control of a node that asks for no credentials. */
export const openAccess: AccessControl & TokenAdmin = {
  isRequired: false,
  nowMs: () => 0,
  members: () => [],
  onQuorum: (make, reply) => make(reply),
  seemsCutOff: () => false,
  isUnheardOf: () => false,
  memberKey: undefined,
  identify: () => everyone,
  grantProblem: () => undefined,
  holderOf: () => undefined,
  joinProblem: () => undefined,
  useJoinToken: (_joiner, done) => done(true),
  denied: () => {},
  tokens: () => [],
  addToken: (_token, reply) => reply(isOpen()),
  grantKeyOf: () => undefined,
  revokeTokens: (_name, reply) => reply(isOpen()),
};
