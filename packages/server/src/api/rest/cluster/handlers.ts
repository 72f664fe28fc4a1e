/**
 * The cluster over HTTP: its members, its ring, the report on data at risk, repairs, and the state of one key on all
 * replicas. The handlers that change the membership are in member-changes.ts.
 */
import {
  linkStatusOf,
  withKeyHidden,
  type Explanation,
  type JobsView,
  type RepairView,
  type RiskView,
  type SubscriptionView,
} from "@kvorum/core";
import { asked } from "../../../base/node-failure.js";
import { STATED_TOPIC, statedLines } from "../../../dynamodb/catalog/unprovided.js";
import { MEMORY_TOPIC, memoryLines } from "../../../observability/memory-risk.js";
import { withSubscriptions } from "../../../observability/subscription-risk.js";
import type { Exchange } from "../exchange.js";
import { work } from "../keys/key-work.js";
import { checkedNames, keyNamesOf, timeoutOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Target } from "../target.js";

export function cluster(exchange: Exchange): void {
  const view = exchange.api.node.cluster();
  const { oldest } = view.tombstones;
  const mayList = (bucket: string): boolean => exchange.caller.may("list", bucket);
  const tombstones = { ...view.tombstones, oldest: oldest && withKeyHidden(oldest, mayList) };
  const links = exchange.api.node.links.list().map((link) => linkStatusOf(link, mayList));
  exchange.json(200, { ...view, tombstones, ...(links.length > 0 && { links }), ...exchange.api.resources?.() });
}

/**
 * Lists the URLs of the members that serve HTTP, to which an application can fail over. The URLs use the scheme (http
 * or https) of this request's connection.
 */
export function nodes(exchange: Exchange): void {
  const scheme = "encrypted" in exchange.request.socket ? "https" : "http";
  const members = exchange.api.node.cluster().members.filter(({ http }) => http !== "");
  exchange.json(200, { nodes: members.map(({ name, http }) => ({ name, url: `${scheme}://${http}` })) });
}

/**
 * Responds with the owners of a key if the query names a bucket and a key, and with the whole ring if it names neither.
 */
export function ring(exchange: Exchange, { query }: Target): void {
  const { node } = exchange.api;
  const bucket = query.get("bucket") ?? "";
  const key = query.get("key") ?? "";
  if (bucket === "" && key === "") return exchange.json(200, node.ringView());
  if (bucket === "" || key === "") {
    throw new ProblemError(
      "bad-parameter",
      "give both bucket and key for the replicas of one key, or neither for the ring",
    );
  }
  const { sort } = checkedNames(exchange.api, { bucket, key, sort: query.get("sort") });
  exchange.json(200, node.place(node.keyOf(bucket, key, undefined, sort).id));
}

export function digests(exchange: Exchange): void {
  exchange.json(200, exchange.api.node.digests());
}

export function risk(exchange: Exchange, { query }: Target): void {
  const { node, tables } = exchange.api;
  const timeoutMs = timeoutOf(exchange, query);
  const reportsOn = (topic: string): Promise<ReadonlyMap<string, string>> =>
    asked((reply) => node.apiReports.ask(topic, timeoutMs, reply));
  const answers = Promise.all([
    asked<RiskView>((reply) => node.risk(timeoutMs, reply, (bucket) => exchange.caller.may("list", bucket))),
    tables && reportsOn(STATED_TOPIC),
    reportsOn(MEMORY_TOPIC),
    // Without subscriptions, the members need not be asked. A node that is starting still reports all other risks.
    node.subscriptions.own().length === 0
      ? []
      : asked<readonly SubscriptionView[]>((reply) => node.subscriptions.list(undefined, reply)).catch(() => []),
  ]);
  work(exchange, answers, ([ofData, stated, memory, subscriptions]) => {
    const view = withSubscriptions(ofData, subscriptions);
    const short = memoryLines(memory);
    const up = node.cluster().members.flatMap(({ name }) => (view.membersDown.includes(name) ? [] : name));
    // Two kinds of warnings are added to the report's `lines`: of members that are short of memory, and of DynamoDB
    // settings, such as a table that asks for encryption which a member lacks. They do not make `ok` false, because a
    // rolling restart waits for `ok` before it stops the next node. The line about conflicts stays the last.
    const at = view.lines.length - (view.conflicts ? 1 : 0);
    const notes = [...short.values(), ...(tables && stated ? statedLines(tables.catalog, up, stated) : [])];
    const lines = view.lines.toSpliced(at, 0, ...notes);
    return { ...view, lines, ...(short.size > 0 && { membersShortOfMemory: [...short.keys()] }) };
  });
}

export function jobs(exchange: Exchange, { query }: Target): void {
  const timeoutMs = timeoutOf(exchange, query);
  exchange.ask<JobsView>(
    (reply) => exchange.api.node.jobs(timeoutMs, reply),
    (view) => exchange.json(200, view),
  );
}

export function repairStatus(exchange: Exchange): void {
  exchange.ask<RepairView>(
    (reply) => exchange.api.node.repairStatus(reply),
    (status) => exchange.json(200, status),
  );
}

/** Starts anti-entropy on all reachable members. It responds when they have begun, not when they have finished. */
export function startRepair(exchange: Exchange): void {
  exchange.ask<RepairView>(
    (reply) => exchange.api.node.repair(reply),
    (status) => exchange.json(202, status),
  );
}

export function explain(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const { bucket, key, sort } = keyNamesOf(api, target);
  const timeoutMs = timeoutOf(exchange, target.query);
  const { id } = api.node.keyOf(bucket, key, undefined, sort);
  exchange.ask<Explanation>(
    (reply) => api.node.explain(id, timeoutMs, reply),
    (explanation) => exchange.json(200, explanation),
  );
}
