/**
 * Defines and validates the option `links` of `open`, which connects an embedded node to other clusters. The checks
 * here need no stored data, so they run before the data directory is opened.
 */
import { refuseUnknown } from "@kvorum/client/internal";
import { linkBucketsProblem, linkLimits, linkNameProblem, linkOrderProblem, linkPrefixProblem } from "@kvorum/core";
import type { StandingOrder } from "@kvorum/core";
import { checkLinkTarget } from "../../network/links/target.js";
import { ConfigError } from "../../config/config-error.js";
import { inCalls } from "./link-words.js";

/**
 * The settings of a link to another cluster (site), whose operator has invited this one with `kvorum link invite`
 * (docs/guide/embedding.md).
 */
export interface LinkOptions {
  /** The other site's HTTP address, such as `https://hq.example`, or several that are tried in turn. */
  readonly to: string | readonly string[];
  /** The token that `kvorum link invite` has printed at the other site. */
  readonly token: string;
  /** The buckets to replicate: all that `kvorum link invite` has named at the other site. They can't change later. */
  readonly buckets: readonly string[];
  /**
   * The `--prefix` that `kvorum link invite` was given: only keys that begin with it are replicated. At this site,
   * writes of other keys in the linked buckets are refused with `bucket-linked`.
   */
  readonly prefix?: string | undefined;
  /**
   * Set this if `kvorum link invite` was given `--read-only`, so that changes come only from the other site. At this
   * site, all writes to the linked buckets are refused with `bucket-linked`.
   */
  readonly readOnly?: boolean | undefined;
  /** The certificate of the other site's certificate authority in PEM, if the system does not trust it. */
  readonly ca?: string | Uint8Array | undefined;
  /**
   * Allows an `http://` address in `to` that is not on this machine, although others can then read the token and the
   * data.
   */
  readonly insecure?: boolean | undefined;
  /**
   * Allows linking buckets that already have keys, so that the data of both sites is merged. It applies only when the
   * link is first made, so the program can pass it at every start. It cannot be combined with `readOnly`.
   */
  readonly merge?: boolean | undefined;
}

const isText = (value: unknown): value is string => typeof value === "string";
const isTexts = (value: unknown): boolean => Array.isArray(value) && value.values().every(isText);
const isFlag = (value: unknown): boolean => value === undefined || typeof value === "boolean";
const isObject = (value: unknown): value is object => Object.prototype.toString.call(value) === "[object Object]";

/**
 * For each option of a link, what it must be in words, and its check. The error messages quote no value, because a
 * secret token may have been passed as the wrong option.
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
 * Validates the option `links` of `open`, and returns each link's settings by its name. `isNodeInsecure` is the node's
 * own option `insecure`, which allows `http://` addresses on other machines for all its links.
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
