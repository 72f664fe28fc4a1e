/**
 * Tokens over HTTP. Administrators list, create and revoke them, and create the tokens with which new members join
 * (decision 50). Any caller can ask for its own name.
 */
import { randomBytes } from "node:crypto";
import {
  fail,
  hashOfToken,
  TOKEN_BYTES,
  tokenIdOf,
  tokenText,
  type LinkView,
  type Primitives,
  type TokenAdmin,
  type TokenRecord,
} from "@kvorum/core";
import type { z } from "zod";
import { accessKeyOf } from "../../../dynamodb/model/access-keys.js";
import { readBody } from "../../../network/http/body.js";
import { whenHeard } from "../caught-up.js";
import type { Exchange } from "../exchange.js";
import { readDocument } from "../json-body.js";
import { secondsOf } from "../lifetimes.js";
import { ProblemError } from "../problem.js";
import { decodeSegment, type Target } from "../target.js";
import { joinTokenOrder, tokenOrder } from "./schemas.js";

const PLACE_OF_NAME = 3;
const JOIN_SECONDS = 3_600;

/**
 * Creates a token: its secret text, and the record to store. The record has only a hash of the text, so a lost token
 * cannot be recovered.
 */
export function newToken(
  primitives: Primitives,
  asked: Pick<TokenRecord, "kind" | "name" | "rights" | "buckets" | "grants" | "expiresAtMs">,
  text = tokenText(randomBytes(TOKEN_BYTES)),
): { readonly text: string; readonly record: Parameters<TokenAdmin["addToken"]>[0] } {
  return { text, record: { ...asked, id: tokenIdOf(text) ?? "", hash: hashOfToken(primitives, text) } };
}

export function whoami(exchange: Exchange): void {
  exchange.json(200, { name: exchange.caller.name || null });
}

export function list(exchange: Exchange): void {
  const { access } = exchange.api;
  // If no majority responds, the tokens that this member knows are listed anyway, and marked as partial, so that an
  // administrator can still revoke one. The request fails only if it knows none.
  whenHeard(exchange, (heard) => {
    const tokens = access.tokens().map(documentOf);
    if (!heard.ok && tokens.length === 0) return exchange.fail(heard.failure);
    const links = invitedLinks(exchange);
    exchange.json(200, { required: access.isRequired, tokens, links, partial: !heard.ok || undefined });
  });
}

/**
 * The links that this cluster has offered to other clusters, which are those without an address (`to`) to connect to.
 * They are listed with the tokens, because each has a token that lets the other cluster in until the link is removed.
 */
function invitedLinks({ api }: Exchange): Pick<LinkView, "name" | "buckets">[] {
  return api.node.links.list().flatMap(({ name, buckets, to }) => (to === "" ? [{ name, buckets }] : []));
}

export function create(exchange: Exchange): void {
  order(exchange, tokenOrder, ({ name, rights, buckets = [], ttl, dynamodb, grants }) => ({
    kind: "access",
    name,
    rights,
    buckets,
    dynamodb,
    grants,
    expiresAtMs: ttl === undefined ? 0 : expiryAfter(exchange, ttl),
  }));
}

export function admitMember(exchange: Exchange): void {
  order(exchange, joinTokenOrder, ({ name, ttl = JOIN_SECONDS }) => ({
    kind: "join",
    name,
    rights: [],
    buckets: [],
    expiresAtMs: expiryAfter(exchange, ttl),
  }));
}

function expiryAfter({ api }: Exchange, ttl: number | string): number {
  const seconds = secondsOf(ttl);
  if (seconds === 0) throw new ProblemError("bad-parameter", "the ttl of a token is at least a second");
  return api.clock.wallMs() + 1_000 * seconds;
}

function order<S extends z.ZodType>(
  exchange: Exchange,
  schema: S,
  tokenFor: (asked: z.infer<S>) => Parameters<typeof newToken>[1] & { readonly dynamodb?: boolean | undefined },
): void {
  const { access, primitives, limits } = exchange.api;
  readBody(exchange, limits.httpDocumentBytesMax, (body) => {
    const { dynamodb, ...asked } = tokenFor(readDocument(schema, body));
    const { text, record } = newToken(primitives, asked);
    const key = dynamodb === true ? access.memberKey && accessKeyOf(access.memberKey, record) : undefined;
    const grantKey = record.grants === true ? access.grantKeyOf(record) : undefined;
    exchange.ask<TokenRecord>(
      (reply) => access.addToken(record, reply, exchange.requester),
      (added) => exchange.json(201, { ...documentOf(added), token: text, grantKey, ...key }),
    );
  });
}

export function revoke(exchange: Exchange, target: Target): void {
  const name = decodeSegment(target.path[PLACE_OF_NAME] ?? "", "the token's name");
  const isOfLink = (): boolean => invitedLinks(exchange).some((link) => link.name === name);
  const pointer =
    `${name} is the token of a link: \`kvorum link remove ${name}\` revokes it, ` +
    `and \`kvorum link invite ${name}\` replaces it`;
  exchange.ask<number>(
    (reply) =>
      exchange.api.access.revokeTokens(
        name,
        (outcome) =>
          reply(
            !outcome.ok && outcome.failure.code === "not-found" && isOfLink() ? fail("not-found", pointer) : outcome,
          ),
        exchange.requester,
      ),
    (revoked) => exchange.json(200, { revoked, link: isOfLink() ? name : undefined }),
  );
}

function documentOf({ id, kind, name, rights, buckets, grants, createdAtMs, expiresAtMs }: TokenRecord): object {
  const about = { id, kind, name, rights, buckets: buckets.length === 0 ? null : buckets, grants: grants || undefined };
  return { ...about, created: createdAtMs, expires: expiresAtMs === 0 ? null : expiresAtMs };
}
