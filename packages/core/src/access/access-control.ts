/** What the parts of a node and its APIs use of access control. `node/access/access.ts` implements it. */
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
   * Makes a change of tokens on a majority of the members; an urgent one also without. `novelty` names what it
   * introduces, if all members must know that. The node sets this when it is composed.
   */
  onQuorum: <T>(
    make: (done: Reply<T>) => void,
    reply: Reply<T>,
    rules: {
      readonly isUrgent?: boolean;
      readonly novelty?: string | undefined;
      readonly requester?: Requester | undefined;
    },
  ) => void;
  /** Whether this member may have missed a new token. The node sets this when it is composed. */
  seemsCutOff: () => boolean;
  /** Whether the credential could be that of a token which this member has not heard of. */
  isUnheardOf(credential: Credential): boolean;
  /** By which members know each other; undefined if they don't prove anything. A new member gets it with its welcome. */
  readonly memberKey: Uint8Array | undefined;
  /** The usable token with this id, for an API that checks a signature itself. The id alone proves nothing. */
  holderOf(id: string): { readonly caller: Caller; readonly record: TokenRecord } | undefined;
  /** Why a node may not join; undefined if it may. `isFinal`: no other member would say otherwise later. */
  joinProblem(joiner: Joiner): { readonly why: string; readonly isFinal: boolean } | undefined;
  /** Writes to disk that the joiner has used its token, so that no other node can. */
  useJoinToken(joiner: Joiner, done: (isKept: boolean) => void): void;
  /** Reports that a request was refused. */
  denied(about: Readonly<Record<string, unknown>>): void;
}

/** For administrators: the tokens of the cluster. */
export interface TokenAdmin {
  /** All that can still be used, by name. */
  tokens(): readonly TokenRecord[];
  addToken(
    token: Omit<TokenRecord, "createdAtMs" | "revokedAtMs" | "usedBy">,
    reply: Reply<TokenRecord>,
    requester?: Requester,
  ): void;
  /** With which applications sign grants of this token; undefined if this node has no key to derive it from. */
  grantKeyOf(token: Pick<TokenRecord, "id" | "hash">): string | undefined;
  /** Revokes all tokens of this name, or the one with this id. Returns how many. */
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
