/**
 * Reads the token or client certificate of a request. Also checks the sender's permissions on buckets for the routes
 * that must do so themselves, because their path names no bucket.
 */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { certifiedBy } from "@kvorum/client/internal";
import { ALL_BUCKETS, noScopeText, refusalText, scopeOf, type Credential, type Right, type Scope } from "@kvorum/core";
import type { Exchange } from "./exchange.js";
import { ProblemError } from "./problem.js";

const BEARER = /^Bearer +([\x21-\x7e]+) *$/i;

/**
 * The name in each connection's TLS client certificate, which identifies a client that sends no token. It is cached so
 * that the certificate is not read again for every request.
 */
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
 * Determines the bucket that a request is about, for routes whose path names none. `named` comes from the query or the
 * body. Without it, the request is about the only bucket or table that the token covers, or else about all buckets.
 * @throws ProblemError if the client lacks the permissions `needs` there
 */
export function scoped(exchange: Exchange, needs: readonly Right[], named: string | undefined): Scope {
  const scope = scopeOf(exchange.caller, needs, named);
  if (scope === undefined) throw new ProblemError("forbidden", noScopeText(exchange.caller, needs, named));
  return scope;
}

/**
 * Requires the permission `right` on all buckets. This is for requests that may show or change keys of any bucket, such
 * as the list of the most requested keys.
 * @throws ProblemError if the client lacks the permission, or has it only on some buckets
 */
export function requireAll(exchange: Exchange, right: Right): void {
  if (!hasAll(exchange, right))
    throw new ProblemError("forbidden", `${refusalText("forbidden", right)} on all buckets`);
}

/** Whether the sender has the permission on all buckets, and not only on some named ones. */
export function hasAll({ caller }: Exchange, right: Right): boolean {
  return caller.may(right, ALL_BUCKETS);
}
