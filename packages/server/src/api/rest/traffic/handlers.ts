/**
 * Routes that collect a report from every member: the rates and latencies of its clients' requests in the last hour,
 * its most requested (hot) keys, its slow requests with their traces, and its use of its machine.
 */
import type { z } from "zod";
import type { Name } from "../../../conflicts/node-keys.js";
import { tableNameOf } from "../../../conflicts/table-items.js";
import type { TrafficTopic } from "../../../observability/traffic/traffic.js";
import { requireAll } from "../credentials.js";
import type { Exchange } from "../exchange.js";
import { memberUsage, USAGE_TOPIC } from "../console/overview-schemas.js";
import { timeoutOf, wholeNumber } from "../parameters.js";
import type { Query, Target } from "../target.js";
import { memberHotKeys, memberSlowRequests, memberTraffic } from "./schemas.js";

const LIMIT = { least: 1, most: 50, unless: 20 };

export function traffic(exchange: Exchange, { query }: Target): void {
  gather(exchange, query, "traffic", memberTraffic, byMember);
}

export function usage(exchange: Exchange, { query }: Target): void {
  gather(exchange, query, USAGE_TOPIC, memberUsage, byMember);
}

function byMember(reports: readonly (readonly [string, object])[], unreached: readonly string[]): object {
  return { members: reports.map(([node, report]) => ({ node, ...report })), unreached };
}

export function hotKeys(exchange: Exchange, { query }: Target): void {
  requireAll(exchange, "list");
  const limit = wholeNumber(query, "limit", LIMIT);
  gather(exchange, query, "hot-keys", memberHotKeys, (reports, unreached) => ({
    members: reports.map(([node, { requests, keys }]) => ({
      node,
      requests,
      keys: keys.slice(0, limit).map((key) => withTable(exchange, key)),
    })),
    unreached,
  }));
}

export function slowRequests(exchange: Exchange, { query }: Target): void {
  requireAll(exchange, "list");
  gather(exchange, query, "slow-requests", memberSlowRequests, (reports, unreached) => ({
    requests: reports
      .flatMap(([node, requests]) => requests.map((request) => ({ node, ...withTable(exchange, request) })))
      .toSorted((a, b) => b.at - a.at),
    unreached,
  }));
}

function withTable<T extends Name>({ api }: Exchange, name: T): T {
  return { ...name, table: tableNameOf(api.tables?.catalog.ofBucket(name.bucket), name) };
}

/**
 * Asks all members for their reports on `topic`, and responds with what `documentOf` makes of them. A member whose
 * report is invalid counts as unreached.
 */
function gather<S extends z.ZodType>(
  exchange: Exchange,
  query: Query,
  topic: TrafficTopic | typeof USAGE_TOPIC,
  schema: S,
  documentOf: (reports: readonly (readonly [string, z.infer<S>])[], unreached: readonly string[]) => object,
): void {
  const { api } = exchange;
  exchange.ask<ReadonlyMap<string, string>>(
    (reply) => api.node.apiReports.ask(topic, timeoutOf(exchange, query), reply),
    (texts) => {
      const reports = [...texts].flatMap(([node, text]) => {
        const report = schema.safeParse(parsed(text));
        if (report.success) return [[node, report.data] as const];
        api.log("warn", "invalid report of a member", { node, topic, why: report.error.message.slice(0, 200) });
        return [];
      });
      const answered = new Set(reports.map(([node]) => node));
      const names = api.node.cluster().members.map(({ name }) => name);
      const unreached = names.filter((name) => !answered.has(name));
      exchange.json(200, documentOf(reports, unreached));
    },
  );
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
