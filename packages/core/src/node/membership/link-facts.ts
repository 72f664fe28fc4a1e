/**
 * The links to other sites (cross-cluster replication) that are in effect on this member. A link's configuration
 * consists of several parts. Each is gossiped as a fact `fact/link/ID/PART`, which any member may publish.
 */
import { Reader } from "../../base/bytes.js";
import { readStamp, type Stamp } from "../../base/hlc.js";
import type { Primitives } from "../../base/primitives.js";
import { EXAMPLE_PARTS, isCalling, linkBucketsProblem, linkNameProblem } from "../../links/link.js";
import type { LinkParts, LinkTerms, SiteLink } from "../../links/link.js";
import { isNarrow, WIDE } from "../../links/narrowing.js";
import { successorOf } from "../../links/rivals.js";
import { parseLike, unlessMalformed } from "../../base/json-shape.js";
import type { Reply } from "../api/api.js";
import type { FactStore } from "./facts/fact-store.js";
import { FACT_VERSION, isKnownVersion, linkPrefix, NARROW_TERMS_VERSION } from "./facts/facts.js";
import { NewestFacts } from "./newest-facts.js";

interface LinkFact {
  readonly id: string;
  readonly stamp: Stamp;
  readonly part: Partial<LinkParts>;
}

const NO_LINKS: readonly SiteLink[] = [];

export class LinkFacts {
  readonly #facts: NewestFacts<LinkFact>;
  readonly #parts = new Map<string, Partial<SiteLink>>();
  readonly #links = new Map<string, SiteLink>();
  readonly #byBucket = new Map<string, readonly SiteLink[]>();
  /**
   * A cache for `narrowCallOf`, which every write calls. For each bucket, it has a link that this site opens to another
   * site and that is read-only or limited to a key prefix. It is cleared whenever a link changes.
   */
  #narrowCalls: ReadonlyMap<string, SiteLink> | undefined;
  /**
   * Two links to other sites can exclude each other, for example if they have the same name. The one that is used is
   * then the other's *successor*. This map caches each link's successor, if it has one, by the link's id, because
   * `successorOf` is called periodically for every link. It is cleared whenever a link changes.
   */
  readonly #successors = new Map<string, SiteLink | undefined>();
  readonly listeners = new Set<() => void>();

  constructor(
    readonly primitives: Primitives,
    facts: FactStore,
    stamp: (floor: Stamp) => Stamp,
  ) {
    this.#facts = new NewestFacts({
      facts,
      stamp,
      prefix: linkPrefix,
      subject: "the link",
      read: (key, value) => readLinkFact(primitives, key, value),
      apply: (fact) => this.#learn(fact),
    });
  }

  get isEmpty(): boolean {
    return this.#links.size === 0;
  }

  all(): SiteLink[] {
    return [...this.#links.values()];
  }

  /**
   * Returns the link with this id. Each change of a link creates a new object, so callers can detect changes by
   * comparing references.
   */
  get(id: string): SiteLink | undefined {
    return this.#links.get(id);
  }

  of(bucket: string): readonly SiteLink[] {
    return this.#byBucket.get(bucket) ?? NO_LINKS;
  }

  /**
   * Returns a link for this bucket that is *narrow* (limited to a key prefix, or read-only), and on which this site is
   * the one that opens the connection.
   */
  narrowCallOf(bucket: string): SiteLink | undefined {
    this.#narrowCalls ??= new Map(
      this.all()
        .filter((link) => isCalling(link) && isNarrow(link.terms))
        .flatMap((link) => link.terms.buckets.map((each) => [each, link])),
    );
    return this.#narrowCalls.get(bucket);
  }

  successorOf(link: SiteLink): SiteLink | undefined {
    if (link.pairing !== undefined) return undefined;
    if (!this.#successors.has(link.id)) this.#successors.set(link.id, successorOf(link, this.all()));
    return this.#successors.get(link.id);
  }

  /** Publishes one part of a link's configuration, and calls `reply` when it is on this member's disk. */
  publish<Part extends keyof LinkParts>(id: string, part: Part, content: LinkParts[Part], reply: Reply<true>): void {
    const version = part === "terms" && isNarrow(content as LinkTerms) ? NARROW_TERMS_VERSION : FACT_VERSION;
    this.#facts.publish(`${id}/${part}`, content, reply, version);
  }

  #learn({ id, part }: LinkFact): void {
    const parts = { ...this.#parts.get(id), ...part };
    const { terms } = parts;
    this.#parts.set(id, parts);
    this.#apply(id, terms && parts.removed === undefined ? { ...parts, id, terms } : undefined);
  }

  #apply(id: string, link: SiteLink | undefined): void {
    this.#successors.clear();
    this.#narrowCalls = undefined;
    for (const bucket of this.#links.get(id)?.terms.buckets ?? [])
      this.#byBucket.set(
        bucket,
        this.of(bucket).filter((each) => each.id !== id),
      );
    if (link === undefined) this.#links.delete(id);
    else {
      this.#links.set(id, link);
      for (const bucket of link.terms.buckets) this.#byBucket.set(bucket, [...this.of(bucket), link]);
    }
    for (const listener of this.listeners) listener();
  }
}

/** Decodes a fact about a link. Returns undefined if it is invalid, or in the format of a later release. */
export function readLinkFact({ text }: Primitives, key: string, value: Uint8Array): LinkFact | undefined {
  const [id = "", name = ""] = key.slice(linkPrefix.length).split("/");
  if (!isKnownVersion(key, value) || !Object.hasOwn(EXAMPLE_PARTS, name)) return undefined;
  const reader = new Reader(text, value, 1);
  const stamp = readStamp(reader);
  const example = EXAMPLE_PARTS[name as keyof LinkParts];
  const defaults = name === "terms" ? WIDE : undefined;
  const content = unlessMalformed(() => parseLike(example, reader.string(), defaults));
  const part: Partial<LinkParts> = { [name]: content };
  const problem = part.terms && (linkNameProblem(part.terms.name) ?? linkBucketsProblem(part.terms.buckets));
  return content === undefined || problem ? undefined : { id, stamp, part };
}
