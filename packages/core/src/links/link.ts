/**
 * What a site knows about one of its links. Each part (terms, pairing, certificates and so on) is gossiped as a
 * separate fact, and the newest version of each part wins.
 */
import { advice } from "../base/advice.js";
import { bucketProblem, isTableBucket, memberProblem, quote, SYSTEM_BUCKET } from "../base/names.js";
import { linkLimits } from "./limits.js";
import { isWithin, narrowingText, WIDE, type Narrowing } from "./narrowing.js";

/** The settings of a link, as the operator has given them. */
export interface LinkTerms extends Narrowing {
  readonly name: string;
  readonly buckets: readonly string[];
  /**
   * The other site's addresses, separated by commas. Only the calling site, which opens the connections, has them. At
   * the inviting site, this is empty.
   */
  readonly to: string;
  /** Whether the other site's addresses may be on other machines without using TLS. */
  readonly insecure: boolean;
  /**
   * At the inviting site, the hash of the link's token. At the calling site, the token itself, encrypted
   * (sealed-token.ts). Empty if a restore has revoked the invitation.
   */
  readonly secret: string;
  readonly keepDeletesMs: number;
  /** The timestamp at which the link's token was last set. */
  readonly tokenAt: number;
  /**
   * The timestamp at which an operator last gave the link's option `--merge`, or 0 for never. That option lets the
   * sites pair anew and merge the data that both already have.
   */
  readonly mergeAt: number;
  readonly resyncs: number;
}

/**
 * Identifies one end of a link: the cluster's id, that site's id for the link, and when its operator last gave the
 * option `--merge`, which lets the sites pair anew and merge their existing data.
 */
export interface LinkSide {
  readonly cluster: string;
  readonly link: string;
  readonly mergeAt: number;
}

/**
 * Records which two clusters a link connects, as they identified themselves when they first connected. Saved
 * replication positions and the release of tombstones are valid only for one pairing.
 */
export interface Pairing {
  readonly own: LinkSide;
  readonly other: LinkSide;
  /**
   * Identifies the link's token with which the calling site has connected under this pairing, by the time at which that
   * token was set. If the present token's time (`LinkTerms.tokenAt`) is not later than this, the present token is
   * already in use. The inviting site then refuses a different cluster that presents it.
   */
  readonly tokenAt: number;
}

export interface LinkParts {
  readonly terms: LinkTerms;
  readonly pairing: Pairing;
  /** The CA certificates to trust for the other site, in PEM, or empty. */
  readonly ca: string;
  /**
   * Set at the calling site once it has reached the other site: for each bucket, the chain of sites that its settings
   * come from (sources.ts).
   */
  readonly sources: readonly string[];
  /**
   * How often members of this site have lost records, for example through damage. When this count rises, the other site
   * offers all its keys again.
   */
  readonly losses: number;
  /** Whether the link was removed. That is permanent: a link that is created again gets a new id. */
  readonly removed: boolean;
}

export interface SiteLink extends Partial<LinkParts> {
  readonly id: string;
  readonly terms: LinkTerms;
}

/**
 * A special value for a link's `mergeAt`, which is otherwise the time at which an operator last allowed the sites to
 * pair anew and merge their existing data. It is used if an application that embeds a node, rather than an operator,
 * has created the link for buckets that already contain data. Only a `mergeAt` later than the one in the stored pairing
 * replaces that pairing. This value is lower than any real timestamp, so it allows just the first pairing.
 */
export const FIRST_MERGE = 1;

/**
 * The advice to operators when the sites of a read-only link have diverged: replace the calling site's data with a new
 * copy from the inviting site. Such a link can't merge the two sites' data, because it never sends anything to the
 * inviting site.
 */
export const COPY_ANEW = advice.copySiteAnew("calling");

export const ANY_SIDE: LinkSide = { cluster: "", link: "", mergeAt: 0 };

export const EXAMPLE_PARTS: LinkParts = {
  terms: {
    name: "",
    buckets: [""],
    to: "",
    insecure: false,
    secret: "",
    keepDeletesMs: 0,
    tokenAt: 0,
    mergeAt: 0,
    resyncs: 0,
    ...WIDE,
  },
  pairing: { own: ANY_SIDE, other: ANY_SIDE, tokenAt: 0 },
  ca: "",
  sources: [""],
  losses: 0,
  removed: true,
};

export function isCalling({ terms }: SiteLink): boolean {
  return terms.to !== "";
}

/** Whether a restore has revoked the invitation, so that no site can connect until it is repeated. */
export function isRevoked(link: SiteLink): boolean {
  return !isCalling(link) && link.terms.secret === "";
}

/** Whether this site is the calling end of a read-only link, and so only receives changes. */
export function isReadOnlyCaller(link: SiteLink): boolean {
  return link.terms.readOnly && isCalling(link);
}

/**
 * A linked bucket takes its settings from the inviting site, which may in turn take them from another site. Returns
 * that chain of sites for the bucket. It is empty unless the bucket takes its settings over this link.
 */
export function sourcesOf({ terms, sources }: SiteLink, bucket: string): string {
  return sources?.[terms.buckets.indexOf(bucket)] ?? "";
}

type Named = Narrowing & Pick<LinkTerms, "name">;

/**
 * Checks a bucket that this site replicates over two links. This site is the inviting site of the link `invited`, and
 * the calling site of the link `called`. Every change that arrives over `invited` must be able to travel on over
 * `called` (I1074). So the key prefix of `invited` must lie within that of `called`, and if `called` is read-only,
 * `invited` must be too. Returns an error text otherwise.
 */
export function widerProblem(bucket: string, invited: Named, called: Named): string | undefined {
  if (isWithin(invited, called)) return undefined;
  return `the link ${invited.name} must be at least as narrow as ${called.name} (${narrowingText(called)}), because both have the bucket ${bucket}`;
}

export function linkNameProblem(name: string): string | undefined {
  return memberProblem(name) && `a link's name is 1-64 of A-Z a-z 0-9 . _ -, not ${quote(name)}`;
}

export function linkBucketsProblem(buckets: readonly string[]): string | undefined {
  if (buckets.length === 0 || buckets.length > linkLimits.bucketsMax)
    return `a link has 1 to ${linkLimits.bucketsMax} buckets, not ${buckets.length}`;
  return buckets.map(problemOfBucket).find((problem) => problem !== undefined);
}

function problemOfBucket(bucket: string): string | undefined {
  if (bucket === SYSTEM_BUCKET) return `${SYSTEM_BUCKET} belongs to the cluster itself, and can't be linked`;
  return isTableBucket(bucket) ? tableProblem(bucket) : bucketProblem(bucket);
}

export function tableProblem(name: string): string {
  return `${quote(name)} belongs to a table, and tables can't be linked: each site has its own definitions and indexes`;
}
