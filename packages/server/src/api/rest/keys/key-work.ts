/**
 * Helpers for routes whose work takes several reads and writes, such as resolving a conflict: they read the JSON body,
 * run the work, and respond with its result or its error.
 */
import { ok } from "@kvorum/core";
import type { z } from "zod";
import { NodeKeys } from "../../../conflicts/node-keys.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { UnknownVersion } from "../../../conflicts/overwritten.js";
import { Unmerged } from "../../../conflicts/resolve.js";
import { ChangedSince, UnknownResolution } from "../../../conflicts/undo.js";
import type { Exchange } from "../exchange.js";
import { checkDocument, parsing, readInSteps, USUAL_EXTENT } from "../json-body.js";
import { timeoutOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Target } from "../target.js";
import { writerOf } from "./write-headers.js";

/**
 * The size limit, in bytes, for a JSON body that contains no stored value, such as a request to undo. The limits of
 * some larger bodies are computed from it.
 */
export const SMALL = 64 * 1024;

/**
 * Reads a JSON body, checks it against `schema`, and responds with what `run` returns for it. `run` also gets `keys`,
 * with which it reads and writes within the request's timeout, and `by`, the writer's name to store with its writes.
 */
export function order<S extends z.ZodType>(
  exchange: Exchange,
  target: Target,
  schema: S,
  bytesMax: number,
  run: (keys: NodeKeys, asked: z.infer<S>, by: string | undefined) => Promise<object>,
): void {
  const timeoutMs = timeoutOf(exchange, target.query);
  const by = writerOf(exchange);
  readInSteps(
    exchange,
    bytesMax,
    (body) => parsing(body, USUAL_EXTENT),
    (document) => {
      const asked = checkDocument(schema, document);
      work(exchange, run(keysOf(exchange, timeoutMs), asked, by), (result) => result);
    },
  );
}

export function keysOf({ api }: Exchange, timeoutMs: number): NodeKeys {
  const { node, primitives, clock, log, tables } = api;
  return new NodeKeys({ node, primitives, clock, log, timeoutMs, tables: tables?.catalog });
}

/**
 * Responds with the JSON document for a promise's result. If the promise rejects, the response is the matching HTTP
 * error.
 */
export function work<T>(exchange: Exchange, result: Promise<T>, documentOf: (value: T) => object): void {
  exchange.ask<T>(
    (reply) => {
      result.then(
        (value) => reply(ok(value)),
        (error: unknown) => exchange.run(() => refuse(exchange, error)),
      );
    },
    (value) => exchange.json(200, documentOf(value)),
  );
}

function refuse(exchange: Exchange, error: unknown): void {
  if (error instanceof NodeFailure) return exchange.fail(error.problem);
  if (error instanceof ChangedSince) throw new ProblemError("changed-since", `Can't undo: ${error.message}`);
  if (error instanceof Unmerged) throw new ProblemError("siblings", error.message, { paths: error.undecided.open });
  if (error instanceof UnknownResolution) {
    throw new ProblemError("not-found", "no such resolution is known; resolutions are kept for 30 days");
  }
  if (error instanceof UnknownVersion) {
    throw new ProblemError("not-found", "this version is not kept any more; the key's history lists those that are");
  }
  throw error;
}
