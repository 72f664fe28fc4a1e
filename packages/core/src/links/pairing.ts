/** Decides from two greetings whether the sites may exchange states. Each side decides alone, by what it has stored (I649). */
import { ANY_SIDE, FIRST_MERGE, isCalling, type LinkSide, type Pairing, type SiteLink } from "./link.js";
import { WIDE, type Narrowing } from "./narrowing.js";

export interface Greeting extends Narrowing {
  readonly side: LinkSide;
  /** The name that the sender has for the link, and so for the receiving site. */
  readonly name: string;
  readonly isPaired: boolean;
  readonly resyncs: number;
  readonly keepDeletesMs: number;
  /** Release 0.3 would take a narrow link for a wide one. */
  readonly knowsNarrowing: boolean;
  /** `settings`: as JSON, those that a link shares. */
  readonly buckets: readonly { readonly name: string; readonly settings: string }[];
}

/** For the fields that a greeting of release 0.3 lacks. */
export const GREETING_DEFAULTS = { ...WIDE, knowsNarrowing: false };

export const EMPTY_GREETING: Greeting = {
  side: ANY_SIDE,
  name: "",
  isPaired: false,
  resyncs: 0,
  keepDeletesMs: 0,
  ...WIDE,
  knowsNarrowing: true,
  buckets: [{ name: "", settings: "" }],
};

/** Why no state flows. `offline` and `blocked` may end by themselves; `diverged` needs an operator. */
export interface Halt {
  readonly state: (typeof haltStates)[number];
  readonly reason: string;
}

export const haltStates = ["offline", "blocked", "diverged"] as const;

export function sideOf({ id, terms }: SiteLink, cluster: string): LinkSide {
  return { cluster, link: id, mergeAt: terms.mergeAt };
}

/** The pairing under which the link goes on: the stored one itself, or a new one, which reads all feeds from their start. */
export function pair(link: SiteLink, cluster: string, { side: other, isPaired }: Greeting): Pairing | Halt {
  const { pairing: known, terms } = link;
  const fresh = { own: sideOf(link, cluster), other, tokenAt: terms.tokenAt };
  if (other.cluster === cluster) return { state: "blocked", reason: "both ends of the link are the same cluster" };
  if (isTokenTaken(link, { side: other, isPaired })) return TOKEN_TAKEN;
  if (
    known === undefined ||
    terms.mergeAt > known.own.mergeAt ||
    other.mergeAt > Math.max(known.other.mergeAt, FIRST_MERGE)
  )
    return fresh;

  const isSameCluster = other.cluster === known.other.cluster;
  // A program also makes its link anew on a folder from before the link. No person has asked for that merge (I656).
  if (isSameCluster && other.link !== known.other.link && other.mergeAt === FIRST_MERGE)
    return diverged("the calling site has made the link again with keys in its buckets, as on an old copy of its data");
  // A new link of the caller began with empty buckets.
  if (!isCalling(link) && !isPaired && other.link !== known.other.link) return fresh;
  if (known.own.cluster !== cluster) return diverged(`${siteText(link, true)} was restored from a backup`);
  if (!isSameCluster) return diverged(`${siteText(link, false)} was restored from a backup, or is another cluster`);
  if (other.link !== known.other.link)
    return diverged(`${siteText(link, false)} has removed the link and made it again`);
  if (other.mergeAt !== known.other.mergeAt) return rolledBack(link, false);
  return isCalling(link) || terms.tokenAt <= known.tokenAt ? known : { ...known, tokenAt: terms.tokenAt };
}

export const TOKEN_TAKEN: Halt = {
  state: "blocked",
  reason:
    "another cluster uses this token; invite each site under its own name, or repeat the invitation to replace that cluster",
};

/** Another cluster needs a new token, or it would push out the first. A restored caller has kept its link. */
export function isTokenTaken(link: SiteLink, { side, isPaired }: Pick<Greeting, "side" | "isPaired">): boolean {
  const { pairing: known, terms } = link;
  if (isCalling(link) || known === undefined || isPaired || terms.tokenAt > known.tokenAt) return false;
  return side.cluster !== known.other.cluster && side.link !== known.other.link;
}

/** A restored site can tell without calling. So a rehearsed restore never reaches the other site. */
export function restoredHalt(link: SiteLink, cluster: string): Halt | undefined {
  const own = link.pairing?.own;
  if (own === undefined || own.cluster === cluster || link.terms.mergeAt > own.mergeAt) return undefined;
  return diverged(`${siteText(link, true)} was restored from a backup`);
}

export function rolledBack(link: SiteLink, isOwn: boolean): Halt {
  return diverged(`${siteText(link, isOwn)} runs on an old copy of its data`);
}

export function pairingText({ own, other }: Pairing): string {
  return [own, other].map(({ cluster, link, mergeAt }) => `${cluster} ${link} ${mergeAt}`).join(" ");
}

/** Both sites show a reason, so it cannot say "this site". */
export function siteText(link: SiteLink, isOwn: boolean): string {
  return isCalling(link) === isOwn ? "the calling site" : "the inviting site";
}

function diverged(reason: string): Halt {
  return { state: "diverged", reason };
}
