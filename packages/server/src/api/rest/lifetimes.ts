/**
 * The field `ttl` (time to live) of JSON bodies: seconds, or a duration such as "30m", as in the header `Kvorum-TTL`
 * (I991).
 */
import { parseLifetime } from "@kvorum/core";
import { z } from "zod";
import { LIFETIME } from "../../config/duration.js";
import { ProblemError } from "./problem.js";

/** The schema of a `ttl`: a number of seconds that fits the schema `seconds`, or a duration such as "30m". */
export function lifetime<S extends z.ZodType<number>>(seconds: S): z.ZodUnion<[S, z.ZodString]> {
  return z.union([seconds, z.string().regex(LIFETIME)], 'expected a number of seconds, or a duration such as "30m"');
}

export function secondsOf<T extends number | null | undefined>(ttl: T | string): T | number {
  const seconds = typeof ttl === "string" ? parseLifetime(ttl) : ttl;
  if (typeof seconds !== "string") return seconds;
  throw new ProblemError("bad-parameter", `ttl ${seconds}`);
}
