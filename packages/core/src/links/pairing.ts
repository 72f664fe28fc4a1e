/**
 * Decides from the two sites' greetings whether they may exchange states. Each site decides independently, by comparing
 * the other's greeting with the pairing that it has stored (I649).
 */
import { ANY_SIDE, FIRST_MERGE, isCalling, type LinkSide, type Pairing, type SiteLink } from "./link.js";
import { WIDE, type Narrowing } from "./narrowing.js";

export interface Greeting extends Narrowing {
  readonly side: LinkSide;
  /**
   * The name that the greeting's sender has given the link. A site names each link after the site at its other end, so
   * this is also what the sender calls the greeting's receiver.
   */
  readonly name: string;
  readonly isPaired: boolean;
  readonly resyncs: number;
  readonly keepDeletesMs: number;
  /** The link's buckets. `settings` has, as JSON, those settings of the bucket that linked sites share. */
  readonly buckets: readonly { readonly name: string; readonly settings: string }[];
}

export const EMPTY_GREETING: Greeting = {
  side: ANY_SIDE,
  name: "",
  isPaired: false,
  resyncs: 0,
  keepDeletesMs: 0,
  ...WIDE,
  buckets: [{ name: "", settings: "" }],
};

/**
 * Why a link is not replicating. The states `offline` and `blocked` may end by themselves; `diverged` needs an
 * operator.
 */
export interface Halt {
  readonly state: (typeof haltStates)[number];
  readonly reason: string;
}

export const haltStates = ["offline", "blocked", "diverged"] as const;

export function sideOf({ id, terms }: SiteLink, cluster: string): LinkSide {
  return { cluster, link: id, mergeAt: terms.mergeAt };
}

/**
 * Decides, from the other site's greeting, under which pairing the link continues. It returns the stored pairing, or a
 * new one, for which all change feeds are read from their beginning. If the sites must not exchange states, it returns
 * a `Halt` with the reason.
 */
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
  // An application that embeds a node can declare a link in its options, and creates it at startup if it is missing. If
  // its buckets have keys then, it also asks for them to be merged with the other site's (`FIRST_MERGE`). Here the same
  // cluster is paired already under another link id, so the calling site has probably started on a copy of its data
  // directory from before the link existed. No person has decided to bring that old data back, so the new link must not
  // replace the pairing (I656).
  if (isSameCluster && other.link !== known.other.link && other.mergeAt === FIRST_MERGE)
    return diverged("the calling site has made the link again with keys in its buckets, as on an old copy of its data");
  // The calling site has created a new link, and has not asked to merge existing data. Such a link can be created only
  // for empty buckets. So the calling site has no old values that this site may have deleted since, and a new pairing
  // is safe.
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

/**
 * At the inviting site: whether the calling site uses a token with which a different cluster has already paired. The
 * caller then needs a token of its own, or it would displace that cluster. The paired cluster itself, restored from a
 * backup, has a new cluster id but the same link id, and does not count as different.
 */
export function isTokenTaken(link: SiteLink, { side, isPaired }: Pick<Greeting, "side" | "isPaired">): boolean {
  const { pairing: known, terms } = link;
  if (isCalling(link) || known === undefined || isPaired || terms.tokenAt > known.tokenAt) return false;
  return side.cluster !== known.other.cluster && side.link !== known.other.link;
}

export const OTHER_COPY: Halt = {
  state: "blocked",
  reason:
    "the inviting site replicates with another copy of the calling site. In a copy for staging or tests, remove the " +
    "link. Only to replace the other copy permanently, stop that one, wait until the link is offline, and then ask " +
    "for the merge again",
};

/**
 * At the inviting site: whether the caller is a different cluster than the one with which the link is paired, such as
 * one that was restored from that cluster's backup.
 */
export function isOtherCaller(link: SiteLink, caller: LinkSide): boolean {
  return !isCalling(link) && link.pairing !== undefined && link.pairing.other.cluster !== caller.cluster;
}

/**
 * If this site was restored from a backup since the link was paired, returns the `Halt` that stops the link as
 * `diverged` until an operator acts. A restore gives the site a new cluster id, so it can tell that without connecting.
 * A restore that is only a test therefore never contacts the other site.
 */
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

/**
 * Names this site (`isOwn`) or the other one by its role in the link. The reason for a halt is shown at both sites, so
 * it cannot say "this site".
 */
export function siteText(link: SiteLink, isOwn: boolean): string {
  return isCalling(link) === isOwn ? "the calling site" : "the inviting site";
}

function diverged(reason: string): Halt {
  return { state: "diverged", reason };
}
