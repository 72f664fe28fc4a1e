/**
 * Links that exclude each other. A member may store a link, and die or be cut off before the others hear of it. The operator
 * then repeats the command at another member, and the first link turns up later.
 */
import { isCalling, type SiteLink } from "./link.js";

export function areRivals(a: SiteLink, b: SiteLink): boolean {
  if (a.id === b.id || a.terms.name === b.terms.name) return a.id !== b.id;
  return isCalling(a) && isCalling(b) && a.terms.buckets.some((bucket) => b.terms.buckets.includes(bucket));
}

/** The rival that counts instead of this link. A pairing needs a majority, so a paired link has none. */
export function successorOf(link: SiteLink, all: readonly SiteLink[]): SiteLink | undefined {
  if (link.pairing !== undefined) return undefined;
  const rivals = all.filter((other) => areRivals(link, other));
  return rivals.find(({ pairing }) => pairing !== undefined) ?? rivals.find((other) => isNewer(other, link));
}

/** Whether the link can be removed. An older rival proves nothing: this member may not have heard of its removal yet. */
export function isAbandoned(link: SiteLink, successor: SiteLink): boolean {
  return successor.pairing !== undefined && isNewer(successor, link);
}

function isNewer(a: SiteLink, b: SiteLink): boolean {
  return a.terms.tokenAt > b.terms.tokenAt;
}
