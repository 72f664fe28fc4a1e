/** The option `links` of `open`, and those of its checks that can run before the data directory is opened. */
import { refuseUnknown } from "@kvorum/client/internal";
import { linkBucketsProblem, linkLimits, linkNameProblem, linkOrderProblem, linkPrefixProblem } from "@kvorum/core";
import type { StandingOrder } from "@kvorum/core";
import { checkLinkTarget } from "../../network/links/target.js";
import { ConfigError } from "../../config/config-error.js";
import { inCalls } from "./link-words.js";

/** A link to the site that has invited this one with `kvorum link invite` (docs/guide/embedding.md). */
export interface LinkOptions {
  /** The other site's HTTP address, such as `https://hq.example`, or several that are tried in turn. */
  readonly to: string | readonly string[];
  /** The token of the invitation. */
  readonly token: string;
  /** All buckets of the invitation. They can't change later. */
  readonly buckets: readonly string[];
  /** The invitation's `--prefix`. Writes of other keys in these buckets are refused with `bucket-linked`. */
  readonly prefix?: string | undefined;
  /** The invitation's `--read-only`. All writes to these buckets are refused with `bucket-linked`. */
  readonly readOnly?: boolean | undefined;
  /** The certificate of the other site's certificate authority in PEM, if the system does not trust it. */
  readonly ca?: string | Uint8Array | undefined;
  /** Allows `http://` beyond loopback, where others can read the token and the data. */
  readonly insecure?: boolean | undefined;
  /**
   * Allows linking buckets that already have keys. It applies only when the link is first made, so it can stay in the
   * program.
   */
  readonly merge?: boolean | undefined;
}

const isText = (value: unknown): value is string => typeof value === "string";
const isTexts = (value: unknown): boolean => Array.isArray(value) && [...value].every(isText);
const isFlag = (value: unknown): boolean => value === undefined || typeof value === "boolean";
const isObject = (value: unknown): value is object => Object.prototype.toString.call(value) === "[object Object]";

/**
 * For each option, what it must be in words, and its check. The error messages quote no value, because a token may have
 * been passed as the wrong option.
 */
const shapes: Record<keyof LinkOptions, readonly [words: string, fits: (value: unknown) => boolean]> = {
  to: ["an address such as https://hq.example, or a list of them", (value) => isText(value) || isTexts(value)],
  token: ["the text that `kvorum link invite` has printed", isText],
  buckets: ["a list of the invitation's buckets", isTexts],
  prefix: ["the invitation's prefix, such as shop7/", (value) => value === undefined || isText(value)],
  readOnly: ["true or false", isFlag],
  ca: ["the contents of a PEM file", (value) => value === undefined || isText(value) || ArrayBuffer.isView(value)],
  insecure: ["true or false", isFlag],
  merge: ["true or false", isFlag],
};

/**
 * Validates the option `links`, and returns each link's settings by its name.
 * @throws ConfigError
 */
export function linkOrdersOf(links: unknown, isNodeInsecure: boolean): Map<string, StandingOrder> {
  const orders = new Map<string, StandingOrder>();
  if (links === undefined) return orders;
  if (!isObject(links)) throw new ConfigError("links must be an object such as { hq: { to, token, buckets } }");
  const linkOfBucket = new Map<string, string>();
  for (const [name, given] of Object.entries(links)) {
    if (given === undefined) continue;
    const order = orderOf(name, given, isNodeInsecure);
    for (const bucket of order.buckets) {
      const other = linkOfBucket.get(bucket) ?? name;
      if (other !== name)
        throw linkError(name, `the bucket ${bucket} is in links.${other} too, and can call only one site`);
      linkOfBucket.set(bucket, name);
    }
    orders.set(name, order);
  }
  if (orders.size > linkLimits.linksMax) throw new ConfigError(`a cluster has at most ${linkLimits.linksMax} links`);
  return orders;
}

function orderOf(name: string, given: unknown, isNodeInsecure: boolean): StandingOrder {
  const misnamed = linkNameProblem(name);
  if (misnamed !== undefined) throw new ConfigError(`links: ${misnamed}`);
  if (!isObject(given)) throw new ConfigError(`links.${name} must be an object with to, token and buckets`);
  refuseUnknown("a link of open()", given, Object.keys(shapes));
  for (const [option, [words, fits]] of Object.entries(shapes))
    if (!fits(Reflect.get(given, option))) throw new ConfigError(`links.${name}.${option} must be ${words}`);

  const { to, token, buckets, prefix = "", readOnly, ca, insecure, merge } = given as LinkOptions;
  const pem = typeof ca === "object" ? new TextDecoder().decode(ca) : ca;
  const target = checkLinkTarget({ to: [to].flat().join(), token: token.trim(), ca: pem, insecure }, isNodeInsecure);
  if (!target.ok) throw linkError(name, target.failure.detail);
  const order = { ...target.value, buckets: [...new Set(buckets)].sort(), prefix, readOnly, merge };
  const problem = linkBucketsProblem(order.buckets) ?? linkPrefixProblem(prefix) ?? linkOrderProblem(order);
  if (problem !== undefined) throw linkError(name, problem);
  if (readOnly === true && merge === true)
    throw linkError(name, "a read-only link can't merge, because nothing goes to the inviting site");
  return order;
}

export function linkError(name: string, problem: string, options?: ErrorOptions): ConfigError {
  return new ConfigError(`links.${name}: ${inCalls(problem)}`, options);
}
