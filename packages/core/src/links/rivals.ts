/**
 * Handles *rivals*: two links that cannot both exist, because they have the same name, or both call another site for
 * the same bucket. A member may store a link, and then crash or be partitioned away before the others hear of it. The
 * operator repeats the command at another member, and the first link reappears later.
 */
import { isCalling, type SiteLink } from "./link.js";

export function areRivals(a: SiteLink, b: SiteLink): boolean {
  if (a.id === b.id || a.terms.name === b.terms.name) return a.id !== b.id;
  return isCalling(a) && isCalling(b) && a.terms.buckets.some((bucket) => b.terms.buckets.includes(bucket));
}

/**
 * Returns the rival link that is used instead of `link`, if any: a rival that is already paired with another site, or
 * else a newer one. A paired link is never replaced, because a majority of the members have stored its pairing.
 */
export function successorOf(link: SiteLink, all: readonly SiteLink[]): SiteLink | undefined {
  if (link.pairing !== undefined) return undefined;
  const rivals = all.filter((other) => areRivals(link, other));
  return rivals.find(({ pairing }) => pairing !== undefined) ?? rivals.find((other) => isNewer(other, link));
}

/**
 * Whether `link` can be removed permanently, because `successor` is both paired and newer. An older successor is not
 * enough: it may have been removed already, without this member having heard of that yet.
 */
export function isAbandoned(link: SiteLink, successor: SiteLink): boolean {
  return successor.pairing !== undefined && isNewer(successor, link);
}

function isNewer(a: SiteLink, b: SiteLink): boolean {
  return a.terms.tokenAt > b.terms.tokenAt;
}
