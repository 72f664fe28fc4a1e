/**
 * Handles *rivals*: two links of this site that cannot both exist, because they have the same name, or because this
 * site is the calling site of both for the same bucket. They arise if a member stores a link, and then crashes or is
 * cut off by a network partition before the others hear of it. The operator repeats the command at another member, and
 * the first link reappears later.
 */
import { isCalling, type SiteLink } from "./link.js";

export function areRivals(a: SiteLink, b: SiteLink): boolean {
  if (a.id === b.id || a.terms.name === b.terms.name) return a.id !== b.id;
  return isCalling(a) && isCalling(b) && a.terms.buckets.some((bucket) => b.terms.buckets.includes(bucket));
}

/**
 * Two links of this site cannot both be used if, for example, they have the same name. Among the links that exclude
 * `link` in this way, this returns the one that is used instead of it, if any: one that has a pairing, or else a newer
 * one. A link that has a pairing is never replaced. It may be replicating already, and is known to a majority of the
 * members, which stored the pairing first.
 */
export function successorOf(link: SiteLink, all: readonly SiteLink[]): SiteLink | undefined {
  if (link.pairing !== undefined) return undefined;
  const rivals = all.filter((other) => areRivals(link, other));
  return rivals.find(({ pairing }) => pairing !== undefined) ?? rivals.find((other) => isNewer(other, link));
}

/**
 * Whether `link` can be removed permanently. `successor` is another link of this site that is used instead, because the
 * two cannot both exist, for example because they have the same name.
 *
 * `successor` must have a pairing, which makes the choice final: a link with a pairing is never replaced. It must also
 * be newer than `link`. An older link with a pairing is preferred too, but it may have been removed already, without
 * this member having heard of that yet.
 */
export function isAbandoned(link: SiteLink, successor: SiteLink): boolean {
  return successor.pairing !== undefined && isNewer(successor, link);
}

function isNewer(a: SiteLink, b: SiteLink): boolean {
  return a.terms.tokenAt > b.terms.tokenAt;
}
