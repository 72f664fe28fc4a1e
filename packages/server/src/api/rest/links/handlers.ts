/**
 * Links to other clusters (sites) over HTTP: list them, invite another site, connect to a site that has invited this
 * one, compare all keys again (resync), and remove a link (decision 85).
 */
import { randomBytes } from "node:crypto";
import { entryCovers, linkStatusOf, quote, TOKEN_BYTES, tokenText, withoutPause } from "@kvorum/core";
import type { LinkStatus, LinkView } from "@kvorum/core";
import { readBody } from "../../../network/http/body.js";
import { whenHeard } from "../caught-up.js";
import type { Exchange } from "../exchange.js";
import { checkDocument, parsing, readDocument, USUAL_EXTENT } from "../json-body.js";
import { msOfSeconds } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Route } from "../operation.js";
import { decodeSegment } from "../target.js";
import { linkInvitation, linkOrder, resyncOrder } from "./schemas.js";

const PLACE_OF_NAME = 3;
const EXAMPLE = '{"buckets":["carts"]} or {"to":"https://hq.example","token":"…"}';

export function list(exchange: Exchange): void {
  const { links } = exchange.api.node;
  exchange.json(200, { links: links.list().map((view) => statusOf(exchange, view)), now: Math.ceil(links.nowMs()) });
}

/**
 * Wraps a handler that changes a link. A token that is limited to some buckets may change only links of those buckets
 * (I654).
 */
export function changing(change: (exchange: Exchange, name: string, body: Uint8Array) => void): Route["handle"] {
  return (exchange, { path }) => {
    const name = decodeSegment(path[PLACE_OF_NAME] ?? "", "the link's name");
    readBody(exchange, exchange.api.limits.httpDocumentBytesMax, (body) => {
      if (exchange.caller.buckets === undefined) return change(exchange, name, body);
      // Another member may have created the link just now. So this member fetches the latest metadata from a majority
      // before it checks that the token covers the link's buckets.
      whenHeard(exchange, (heard) => {
        const known = exchange.api.node.links.list().filter((link) => link.name === name);
        if (!heard.ok && known.length === 0) return exchange.fail(heard.failure);
        for (const { buckets } of known) requireBuckets(exchange, buckets);
        change(exchange, name, body);
      });
    });
  };
}

export function put(exchange: Exchange, name: string, body: Uint8Array): void {
  const document = withoutPause(parsing(body, USUAL_EXTENT, EXAMPLE));
  const isCall = typeof document === "object" && document !== null && ("to" in document || "token" in document);
  (isCall ? add : invite)(exchange, name, document);
}

function invite(exchange: Exchange, name: string, document: unknown): void {
  const { buckets, prefix, readOnly, keepDeletes } = checkDocument(linkInvitation, document);
  const keepDeletesMs = keepDeletes === undefined ? undefined : msOfSeconds("keepDeletes", keepDeletes);
  requireBuckets(exchange, buckets);
  const token = tokenText(randomBytes(TOKEN_BYTES));
  exchange.ask<LinkView>(
    (reply) =>
      exchange.api.node.linkAdmin.invite(
        name,
        { buckets, prefix, readOnly, token, keepDeletesMs },
        reply,
        exchange.requester,
      ),
    (view) => answer(exchange, view, { change: "invite", keepDeletesMs }, token),
  );
}

function add(exchange: Exchange, name: string, document: unknown): void {
  const asked = checkDocument(linkOrder, document);
  const order = { ...asked, forbids: (buckets: readonly string[]) => denialOf(exchange, buckets) };
  exchange.ask<LinkView>(
    (reply) => exchange.api.node.linkAdmin.add(name, order, reply, exchange.requester),
    (view) => answer(exchange, view, { change: "add", to: view.to, merge: asked.merge, insecure: asked.insecure }),
  );
}

export function resync(exchange: Exchange, name: string, body: Uint8Array): void {
  const merge = body.length > 0 && readDocument(resyncOrder, body, '{"merge":true}').merge === true;
  exchange.ask<LinkView>(
    (reply) => exchange.api.node.linkAdmin.resync(name, merge, reply, exchange.requester),
    (view) => answer(exchange, view, { change: "resync", merge }),
  );
}

export function remove(exchange: Exchange, name: string): void {
  exchange.ask<true>(
    (reply) => exchange.api.node.linkAdmin.remove(name, reply, exchange.requester),
    () => exchange.send(204, {}, undefined),
  );
}

/**
 * Responds with the link's status, and writes a line to the audit log with the link's buckets and the details of the
 * change in `about`. The request's usual audit line has only the path, which does not tell which data goes where.
 */
function answer(exchange: Exchange, view: LinkView, about: object, token?: string): void {
  const { api, caller } = exchange;
  const { name: link, buckets, prefix, readOnly } = view;
  const narrowing = { ...(prefix !== "" && { prefix }), ...(readOnly && { readOnly }) };
  api.log("info", "audit", { door: "http", by: caller.name, link, buckets: buckets.join(), ...narrowing, ...about });
  exchange.json(200, { ...statusOf(exchange, view), token });
}

function statusOf({ caller }: Exchange, view: LinkView): LinkStatus {
  return linkStatusOf(view, (bucket) => caller.may("list", bucket));
}

function requireBuckets(exchange: Exchange, buckets: readonly string[]): void {
  const denial = denialOf(exchange, buckets);
  if (denial !== undefined) throw new ProblemError("forbidden", denial);
}

/**
 * The reason why the caller's token may not link these buckets, or undefined if it may. A denial is also written to the
 * log.
 */
function denialOf({ caller, api, request }: Exchange, buckets: readonly string[]): string | undefined {
  const other = buckets.find((bucket) => caller.buckets?.some((entry) => entryCovers(entry, bucket)) === false);
  if (other === undefined) return undefined;
  const from = request.socket.remoteAddress;
  const { method } = request;
  api.access.denied({ door: "http", by: caller.name, from, method, path: "/v1/links/:name", why: "forbidden" });
  return `the request's token has no permissions on the bucket ${quote(other)}, and so none on its links`;
}
