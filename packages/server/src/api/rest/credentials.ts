/** Reads the token or client certificate of a request, and checks the sender's rights if the path names no bucket. */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { certifiedBy } from "@kvorum/client/internal";
import { ALL_BUCKETS, noScopeText, refusalText, scopeOf, type Credential, type Right, type Scope } from "@kvorum/core";
import type { Exchange } from "./exchange.js";
import { ProblemError } from "./problem.js";

const BEARER = /^Bearer +([\x21-\x7e]+) *$/i;

/** The names in the certificates of clients that send no token. */
const certificates = new WeakMap<Socket, string>();

export function credentialOf({ headers, socket }: IncomingMessage): Credential {
  const token = tokenOf(headers);
  return token === undefined ? { certificate: certificateOf(socket) } : { token };
}

function tokenOf({ authorization = "" }: IncomingHttpHeaders): string | undefined {
  return BEARER.exec(authorization)?.[1];
}

function certificateOf(socket: Socket): string | undefined {
  const known = certificates.get(socket);
  if (known !== undefined) return known;
  const certified = certifiedBy(socket);
  const name = certified?.role === "client" ? certified.names[0] : undefined;
  if (name !== undefined) certificates.set(socket, name);
  return name;
}

/**
 * What a request is about, if its path names no bucket. A token for a single bucket or table
 * need not name it. @throws ProblemError if the client has no right on it
 */
export function scoped(exchange: Exchange, needs: readonly Right[], named: string | undefined): Scope {
  const scope = scopeOf(exchange.caller, needs, named);
  if (scope === undefined) throw new ProblemError("forbidden", noScopeText(exchange.caller, needs, named));
  return scope;
}

/** For requests that show or change keys of any bucket. @throws ProblemError if the client has rights on some buckets only */
export function requireAll(exchange: Exchange, right: Right): void {
  if (!hasAll(exchange, right))
    throw new ProblemError("forbidden", `${refusalText("forbidden", right)} on all buckets`);
}

/** Whether the sender may do this with all buckets, also those that it does not know. */
export function hasAll({ caller }: Exchange, right: Right): boolean {
  return caller.may(right, ALL_BUCKETS);
}
