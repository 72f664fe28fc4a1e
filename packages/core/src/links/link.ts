/** What a site knows of one of its links. Each part is a fact of its own, of which the newest counts. */
import { advice } from "../base/advice.js";
import { bucketProblem, isTableBucket, memberProblem, quote, SYSTEM_BUCKET } from "../base/names.js";
import { linkLimits } from "./limits.js";
import { isWithin, narrowingText, WIDE, type Narrowing } from "./narrowing.js";

/** What the operator has asked for. */
export interface LinkTerms extends Narrowing {
  readonly name: string;
  readonly buckets: readonly string[];
  /** The other site's addresses, with commas between them. Empty at the site that has invited it. */
  readonly to: string;
  /** Whether they may be on other machines without TLS. */
  readonly insecure: boolean;
  /** The token's hash at the inviting site, and the sealed token at the calling one. */
  readonly secret: string;
  readonly keepDeletesMs: number;
  /** The stamps of the last token, and of the last `--merge` or 0. */
  readonly tokenAt: number;
  readonly mergeAt: number;
  readonly resyncs: number;
}

/** One end of a link. */
export interface LinkSide {
  readonly cluster: string;
  readonly link: string;
  readonly mergeAt: number;
}

/** The two ends that have found each other. Positions and releases hold for one pairing. */
export interface Pairing {
  readonly own: LinkSide;
  readonly other: LinkSide;
  /** That of the token with which the caller came. */
  readonly tokenAt: number;
}

export interface LinkParts {
  readonly terms: LinkTerms;
  readonly pairing: Pairing;
  /** Certificates in PEM, or empty. */
  readonly ca: string;
  /** At the caller, once it has reached the other site: for each bucket, where its settings come from (sources.ts). */
  readonly sources: readonly string[];
  /** How often members of this site have lost records. */
  readonly losses: number;
  /** Final. A link that is made again has another id. */
  readonly removed: boolean;
}

export interface SiteLink extends Partial<LinkParts> {
  readonly id: string;
  readonly terms: LinkTerms;
}

/** The `mergeAt` of a link that a program has made of buckets in use. It is below all stamps. */
export const FIRST_MERGE = 1;

/** A read-only link can't merge, because the inviting site would never get what only the caller has. */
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

/** Whether this site only receives. */
export function isReadOnlyCaller(link: SiteLink): boolean {
  return link.terms.readOnly && isCalling(link);
}

/** Empty unless the bucket takes its settings from this link. */
export function sourcesOf({ terms, sources }: SiteLink, bucket: string): string {
  return sources?.[terms.buckets.indexOf(bucket)] ?? "";
}

type Named = Narrowing & Pick<LinkTerms, "name">;

/** What a wider link brings to a narrow caller could not go on to the site that it calls (I1074). */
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
