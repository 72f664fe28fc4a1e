/** Buckets over HTTP: lists their names, reads and changes their settings, and empties or deletes them. */
import {
  defaultBucketSettings,
  isTableBucket,
  bucketChangeProblem,
  type BucketChange,
  type BucketConfig,
  type BucketCount,
  type BucketEdit,
  unknownList,
} from "@kvorum/core";
import { withSchemaDigits } from "@kvorum/core/checks";
import type { z } from "zod";
import type { Table } from "../../../dynamodb/model/table.js";
import { emptyPage } from "../../../conflicts/empty-bucket.js";
import { readBody } from "../../../network/http/body.js";
import { whenHeard } from "../caught-up.js";
import type { Exchange } from "../exchange.js";
import { checkDocument, readDocument, USUAL_EXTENT } from "../json-body.js";
import { createsBucket } from "../keys/conditions.js";
import { order, SMALL } from "../keys/key-work.js";
import { secondsOf } from "../lifetimes.js";
import { bucketOf, checkedQuorum, isRestore, timeoutOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import { bucketChange, bucketPatch, emptyOrder } from "./schemas.js";
import type { Target } from "../target.js";

const EXAMPLE = '{"r":"quorum","w":"quorum","conflicts":"siblings"}';

export function list(exchange: Exchange, { query }: Target): void {
  const { api } = exchange;
  const timeoutMs = timeoutOf(exchange, query);
  exchange.ask<readonly BucketCount[]>(
    (reply) => api.node.listBuckets(timeoutMs, reply),
    (all) => {
      const buckets = all
        .filter(({ name }) => exchange.caller.may("list", name))
        // The bucket that held the items of a just deleted DynamoDB table may still be in the list, and is left out.
        .filter(({ name }) => !isTableBucket(name) || api.tables?.catalog.ofBucket(name) !== undefined)
        .map(({ name, keys, total, estimated }) => {
          const { consistency, ordered } = api.node.bucketConfig(name);
          return {
            name,
            keys,
            total,
            estimated,
            consistency,
            ordered,
            table: api.tables?.catalog.ofBucket(name)?.name,
          };
        });
      const partial = all[0]?.partial;
      if (partial && buckets.length === 0) exchange.fail(unknownList("buckets").failure);
      else exchange.json(200, { buckets, partial });
    },
  );
}

/**
 * Responds with a bucket's settings. Buckets need not be created, so one that was never configured has the defaults. If
 * this member knows nothing of the bucket, it first asks a majority, since it may have missed the settings.
 */
export function get(exchange: Exchange, target: Target): void {
  const bucket = bucketOf(target);
  const { node, tables } = exchange.api;
  const answer = (): void => answerConfig(exchange, node.bucketConfig(bucket), tables?.catalog.ofBucket(bucket));
  if (node.knowsBucket(bucket)) answer();
  else whenHeard(exchange, (heard) => (heard.ok ? answer() : exchange.fail(heard.failure)));
}

export function put(exchange: Exchange, target: Target): void {
  const condition = createsBucket(exchange.operation, exchange.request) && { ifAbsent: true };
  set(exchange, target, (body, n) => ({ ...changeOf(settingsIn(bucketChange, body), n), ...condition }));
}

export function patch(exchange: Exchange, target: Target): void {
  set(exchange, target, (body, n) => {
    const { merge, indexes, ...others } = settingsIn(bucketPatch, body);
    const named = Object.entries({ ...others, ...(merge === null && { merge }), ...(indexes === null && { indexes }) });
    const defaults: Record<string, unknown> = { ...defaultBucketSettings, n, consistency: "available", ordered: false };
    const wholes = Object.fromEntries(named.map(([name, value]) => [name, value ?? defaults[name]]));
    const parts = { mode: "patch", merge: merge ?? undefined, indexes: indexes ?? undefined } as const;
    return { ...changeOf(checkDocument(bucketChange, wholes), n), parts };
  });
}

export function settingsIn<S extends z.ZodType>(shape: S, body: Uint8Array): z.infer<S> {
  // A schema may have as many properties as its size allows.
  const settings = readDocument(shape, body, EXAMPLE, { ...USUAL_EXTENT, members: USUAL_EXTENT.parts });
  return withSchemaDigits(settings, new TextDecoder().decode(body));
}

function set(exchange: Exchange, target: Target, read: (body: Uint8Array, n: number) => BucketEdit): void {
  const { node, limits } = exchange.api;
  const bucket = bucketOf(target);
  const restore = isRestore(exchange, target.query, bucket) && { isRestore: true };
  readBody(exchange, limits.httpDocumentBytesMax, (body) => {
    const change = { ...read(body, node.bucketConfig(bucket).n), ...restore };
    exchange.ask<BucketConfig>(
      (reply) => node.setBucketConfig(bucket, change, reply, exchange.requester),
      (config) => answerConfig(exchange, config),
    );
  });
}

function answerConfig(exchange: Exchange, config: BucketConfig, table?: Table): void {
  exchange.json(200, { ...config, consistency: config.consistency ?? "available", table });
}

export function remove(exchange: Exchange, target: Target): void {
  const bucket = bucketOf(target);
  exchange.ask<BucketConfig>(
    (reply) => exchange.api.node.deleteBucket(bucket, reply, exchange.requester),
    () => exchange.send(204, {}, undefined),
  );
}

/**
 * Deletes one page of a bucket's keys, and responds with how many deletes succeeded and failed, and with a cursor. To
 * empty the bucket, the client repeats the request with that cursor until none is returned. The cursor also moves past
 * keys whose delete has failed.
 */
export function empty(exchange: Exchange, target: Target): void {
  const bucket = bucketOf(target);
  order(exchange, target, emptyOrder, SMALL, (keys, { cursor }, by) =>
    emptyPage(keys, bucket, { cursor: cursor ?? undefined, by }),
  );
}

function changeOf(given: z.infer<typeof bucketChange>, n: number): BucketChange {
  const { r, w, conflicts, ttl, merge, changes, indexes, schema, consistency, ordered, n: wanted } = given;
  const problem = bucketChangeProblem({ merge, schema } as BucketChange);
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
  if (wanted !== undefined && wanted !== n) {
    throw new ProblemError(
      "n-fixed",
      `n is ${n} for every bucket of this cluster, fixed when the cluster was created; leave n out`,
    );
  }
  return {
    ...(r !== undefined && { r: checkedQuorum("r", r, n) }),
    ...(w !== undefined && { w: checkedQuorum("w", w, n) }),
    ...(conflicts !== undefined && { conflicts }),
    ...(ttl !== undefined && { ttl: secondsOf(ttl) || null }),
    ...(merge !== undefined && { merge }),
    ...(changes !== undefined && { changes }),
    ...(indexes !== undefined && { indexes }),
    ...(schema !== undefined && { schema }),
    ...(consistency !== undefined && { consistency }),
    ...(ordered !== undefined && { ordered }),
  };
}
