/** The keys of a bucket over the whole cluster, a page at a time, and previews of their values. */
import { keyProblem } from "@kvorum/core";
import type { KeyPage } from "@kvorum/core";
import type { Exchange } from "../exchange.js";
import { order, SMALL } from "./key-work.js";
import { previewOrder } from "../console/overview-schemas.js";
import { bucketOf, checkedKey, pageOf, timeoutOf, wholeNumber } from "../parameters.js";
import { previewsOf } from "./previews.js";
import { ProblemError } from "../problem.js";
import type { Route } from "../routes.js";
import { parseQuery } from "../target.js";
import type { Query, Target } from "../target.js";

export const listRoutes: readonly Route[] = [
  { method: "GET", path: "/v1/kv/:bucket", needs: "list", operation: "list", handle: keys },
  { method: "POST", path: "/v1/buckets/:bucket/previews", needs: "read", operation: "list", handle: previews },
];

function keys(exchange: Exchange, target: Target): void {
  const { door } = exchange;
  const bucket = bucketOf(target);
  const query = parseQuery(target.query, ["prefix", "limit", "cursor", "timeout", "within"]);
  const isWanted = (): boolean => !exchange.request.socket.destroyed;
  const timeoutMs = timeoutOf(door, query);
  const withinMs = wholeNumber(query, "within", { least: 1, most: door.limits.requestTimeoutMaxMs, unless: timeoutMs });
  const page = { bucket, prefix: prefixOf(query), ...pageOf(door, query), isWanted, withinMs };
  exchange.ask<KeyPage>(
    (reply) => door.node.listKeys(page, timeoutMs, reply),
    ({ keys, cursor }) => exchange.json(200, { keys, cursor }),
  );
}

/** A POST, because the names of many keys do not fit into an address. */
function previews(exchange: Exchange, target: Target): void {
  const bucket = bucketOf(target);
  order(exchange, target, previewOrder, 4 * SMALL, (reader, asked) => {
    const names = asked.keys.map(checkedKey);
    return previewsOf(reader, bucket, names).then((found) => ({ previews: found }));
  });
}

function prefixOf(query: Query): string {
  const prefix = query.get("prefix") ?? "";
  const problem = prefix === "" ? undefined : keyProblem(prefix);
  if (problem !== undefined) throw new ProblemError("bad-parameter", `the prefix starts no key: as a key, ${problem}`);
  return prefix;
}
