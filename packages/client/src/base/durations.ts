/**
 * Parses options that take a duration: either a number in the option's own unit, or a text with a unit, as on the
 * command line and over HTTP (I991).
 */
import { parseDuration, parseLifetime } from "@kvorum/core/client";
import { ValidationError } from "./errors.js";

/**
 * A length of time: a text with a unit, such as `"200ms"`, `"90s"`, `"1h30m"` or `"7d"`, or a number. The number's unit
 * depends on the option: a value's `ttl` counts seconds, for example, and a `timeout` milliseconds.
 */
export type Duration = number | string;

/**
 * Converts a time to live such as `"1h"` to whole seconds. `"none"` gives 0, which means that the value never expires.
 * Any value that is not a string is returned unchanged, for the caller to check.
 * @throws ValidationError for an invalid text.
 */
export function secondsOf<T>(ttl: T): Exclude<T, string> | number {
  if (typeof ttl !== "string") return ttl as Exclude<T, string>;
  // Reject a string of digits without a unit. It probably comes from an environment variable, and its author might mean
  // milliseconds, although a `ttl` counts seconds.
  const seconds = /^\s*\d+\s*$/.test(ttl) ? `needs a unit when it is a string, as in "${ttl}s"` : parseLifetime(ttl);
  if (typeof seconds === "string") throw new ValidationError("bad-parameter", `ttl ${seconds}`);
  return seconds;
}

/**
 * Converts a text such as `"2s"` to milliseconds. Any value that is not a string is returned unchanged, for the caller
 * to check. `name` is the option's name, for the error.
 * @throws ValidationError for an invalid text.
 */
export function msOf<T>(duration: T, name = "timeout"): Exclude<T, string> | number {
  if (typeof duration !== "string") return duration as Exclude<T, string>;
  const ms = parseDuration(duration);
  if (ms !== undefined) return ms;
  const problem = `${name} must be a number of milliseconds, or a duration such as "2s", not ${JSON.stringify(duration)}`;
  throw new ValidationError("bad-parameter", problem);
}
