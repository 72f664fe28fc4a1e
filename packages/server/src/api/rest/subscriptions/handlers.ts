/** Subscriptions over HTTP: create, run, list and delete them (decision 114). */
import { subscriptionRequestOf } from "@kvorum/core";
import type { SubscriptionRequest, SubscriptionSaid, SubscriptionView } from "@kvorum/core";
import { readBody } from "../../../network/http/body.js";
import { credentialOf } from "../credentials.js";
import type { Exchange } from "../exchange.js";
import { readDocument } from "../json-body.js";
import { bucketOf, checkedBucket, durationOf, mergedFormOf, msOfSeconds } from "../parameters.js";
import { decodeSegment, type Target } from "../target.js";
import { changeJson, mergedChangesJson, type ChangeJson } from "../watch/change-json.js";
import { subscriptionOrder, workReport, type SubscriptionList, type SubscriptionStatus } from "./schemas.js";

const PLACE_OF_NAME = 4;
/**
 * The size limit for the body in which a subscription's worker reports on the changes that it was given. It names each
 * change by its ticket, a string that contains the change's key, so a report can be large.
 */
const REPORT_BYTES_MAX = 1024 * 1024;

export function list(exchange: Exchange, target: Target): void {
  const named = target.query.get("bucket") || undefined;
  exchange.ask<readonly SubscriptionView[]>(
    (reply) => exchange.api.node.subscriptions.list(named && checkedBucket(named), reply),
    (views) => {
      const subscriptions = views.map((view) => statusOf(view, exchange.caller.may("list", view.bucket)));
      exchange.json(200, { subscriptions, unreached: [...(views[0]?.unreached ?? [])] } satisfies SubscriptionList);
    },
  );
}

export function open(exchange: Exchange, target: Target): void {
  readBody(exchange, exchange.api.limits.httpDocumentBytesMax, (body) => {
    const { from, keep, key, prefix } =
      body.length === 0 ? subscriptionOrder.parse({}) : readDocument(subscriptionOrder, body, '{"from":"now"}');
    const keepMs = keep === undefined ? undefined : msOfSeconds("keep", keep);
    const request = { ...namedIn(target), key, prefix, isFromNow: from === "now", keepMs };
    serve(exchange, { ...request, kind: "open-subscription" }, () => exchange.send(204, {}, undefined));
  });
}

export function work(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const { query } = target;
  const form = mergedFormOf(query);
  const waitMs = durationOf(query, "wait", { least: 0, most: api.limits.watchWaitMs, unless: api.limits.watchWaitMs });
  readBody(exchange, REPORT_BYTES_MAX, (body) => {
    const report =
      body.length === 0 ? workReport.parse({}) : readDocument(workReport, body, '{"done":["…"],"limit":10}');
    const failed = report.failed.map(({ ticket, error }) => ({ ticket, problem: error }));
    const request = { ...namedIn(target), ...report, failed, waitMs };
    serve(exchange, { ...request, kind: "work-on-subscription" }, (said) => {
      const send = (changes: readonly ChangeJson[]): void =>
        exchange.send(200, { "content-type": "application/json" }, workJson(said, changes));
      if (form === undefined) send(said.changes.map((change) => changeJson(api.primitives, change)));
      else exchange.awaits(mergedChangesJson(api, request.bucket, said.changes, form), send);
    });
  });
}

export function remove(exchange: Exchange, target: Target): void {
  serve(exchange, { ...namedIn(target), kind: "delete-subscription" }, () => exchange.send(204, {}, undefined));
}

function namedIn(target: Target): Omit<SubscriptionRequest, "kind"> {
  const name = decodeSegment(target.path[PLACE_OF_NAME] ?? "", "the subscription's name");
  return { bucket: bucketOf(target), name, hops: 0, lacksList: false };
}

/**
 * Passes a request about a subscription to the node. The permissions are checked before that, and again before the
 * response, because the token may be revoked while the request waits for changes.
 */
function serve(exchange: Exchange, request: SubscriptionRequest, answer: (said: SubscriptionSaid) => void): void {
  const { api, caller, connection } = exchange;
  exchange.ask<SubscriptionSaid>((reply) => {
    const allowed = subscriptionRequestOf(caller, request);
    if (!allowed.ok) return reply(allowed);
    const checked: typeof reply = (outcome) => {
      const still = subscriptionRequestOf(api.access.identify(credentialOf(exchange.request)), request);
      reply(still.ok ? outcome : still);
    };
    api.node.subscriptions.serve(allowed.value, checked, connection.hangup);
  }, answer);
}

/**
 * The response to a subscription's worker. `changes` are serialized JSON objects. Each gets its `ticket` as a first
 * field: the string by which the worker later reports on that change.
 */
function workJson(said: SubscriptionSaid, changes: readonly ChangeJson[]): Buffer {
  const pieces = changes.flatMap((change, at) => [
    Buffer.from(`${at === 0 ? "" : ","}{"ticket":"${said.changes[at]?.ticket}",`),
    Buffer.concat([change].flat().map((piece) => Buffer.from(piece))).subarray(1),
  ]);
  const restart = said.restart === undefined ? "" : `,"restart":${JSON.stringify(said.restart)}`;
  return Buffer.concat([Buffer.from('{"changes":['), ...pieces, Buffer.from(`]${restart}}`)]);
}

function statusOf(view: SubscriptionView, mayList: boolean): SubscriptionStatus {
  const { bucket, name, key, prefix, state, backlog, failing } = view;
  return {
    bucket,
    name,
    ...(mayList && key !== "" && { key }),
    ...(mayList && prefix !== "" && { prefix }),
    state,
    backlog,
    estimated: view.isEstimate,
    ageSeconds: view.ageMs / 1_000,
    failing,
    failingKeys: mayList ? [...view.failingKeys] : [],
    keepSeconds: view.keepMs / 1_000,
    lastRunAt: view.lastRunAtMs,
    endsAt: view.endsAtMs,
  };
}
