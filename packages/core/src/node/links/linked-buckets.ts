/**
 * Checks a link against the settings of its buckets. States are replicated only between members that merge them by the
 * same rules (I650).
 */
import { Writer } from "../../base/bytes.js";
import { NO_STAMP } from "../../base/hlc.js";
import { kindOfId, namesOf } from "../../base/key-id.js";
import { isCalling, isReadOnlyCaller, sourcesOf, widerProblem, type SiteLink } from "../../links/link.js";
import { pairingText, type Greeting } from "../../links/pairing.js";
import { sourcesAfter, sourcesThrough } from "../../links/sources.js";
import type { OfLink } from "../../wire/link-messages.js";
import { clusterIdText } from "../api/identity.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { LinkFacts } from "../membership/link-facts.js";
import { idProblem } from "../rpc/message-check.js";
import { alteredBy, isBinding, parseSettings, sharedOf, type ToldSettings } from "./shared-settings.js";

export interface Adoption extends ToldSettings {
  readonly bucket: string;
  /** The names of the settings that this site must change to match the inviting site. */
  readonly altered: readonly string[];
}

export class LinkedBuckets {
  constructor(
    readonly environment: Environment,
    readonly buckets: Buckets,
    readonly links: LinkFacts,
  ) {}

  /** The settings of a bucket that this site sends in its greeting, as JSON. A site that calls this one adopts them. */
  settingsOf(bucket: string): string {
    const called = this.links.of(bucket).find(isCalling);
    const sources = sourcesThrough(called === undefined ? "" : sourcesOf(called, bucket), this.#cluster);
    return JSON.stringify({ ...sharedOf(this.buckets.config(bucket)), sources });
  }

  /**
   * Returns, for each bucket in the inviting site's greeting, the settings that this site must adopt, and which of them
   * differ from its current ones. The greeting must already be validated.
   */
  adoptions(link: SiteLink, { buckets }: Greeting): Adoption[] {
    return buckets.map(({ name: bucket, settings: json }) => {
      const { settings, sources: told } = parseSettings(json) as ToldSettings;
      const sources = sourcesAfter(sourcesOf(link, bucket), told, this.#cluster);
      const altered = alteredBy(settings, this.buckets.config(bucket));
      return { bucket, settings, sources, altered: sources === "" ? altered.filter(isBinding) : altered };
    });
  }

  hasAdopted(link: SiteLink, greeting: Greeting): boolean {
    return this.adoptions(link, greeting).every(
      ({ altered, sources }, at) => altered.length === 0 && sources === link.sources?.[at],
    );
  }

  get #cluster(): string {
    return clusterIdText(this.environment.identity.clusterId);
  }

  /** Returns why the link's buckets can't be replicated now, or undefined if they can. */
  obstacle(link: SiteLink): string | undefined {
    const { terms } = link;
    // A bucket may have two links: this site invites a site A, and itself calls a site B. If the link to B is
    // restricted (by a key prefix, or as read-only), the link to A must be at least as restricted. Otherwise A could
    // send changes that this site cannot pass on to B. That is checked when a link is created, and again here, because
    // two members may have created the two links concurrently.
    for (const bucket of isCalling(link) ? [] : terms.buckets) {
      const called = this.links.narrowCallOf(bucket);
      const problem = called && widerProblem(bucket, terms, called.terms);
      if (problem !== undefined) return problem;
    }
    const consistent = terms.buckets.find((bucket) => this.buckets.config(bucket).consistency === "consistent");
    if (consistent !== undefined) return `the bucket ${consistent} is consistent`;
    // The link must wait while one of its buckets is being deleted. During that time, all versions older than the
    // deletion are dropped, so older versions that arrived from the other site would be dropped too.
    const deleted = terms.buckets.find((bucket) => this.buckets.deletedAt(bucket) !== NO_STAMP);
    return (
      deleted &&
      `the deletion of the bucket ${deleted} has not ended yet, which takes two minutes if all members are up`
    );
  }

  shapeOf({ pairing, terms }: SiteLink): bigint {
    const { primitives } = this.environment;
    const writer = new Writer(primitives.text);
    writer.string(pairing === undefined ? "" : pairingText(pairing));
    for (const bucket of terms.buckets)
      writer.string(this.buckets.kindOf(bucket) + this.buckets.config(bucket).conflicts);
    return primitives.hash64(writer.view());
  }

  /**
   * Returns the link that another member's request refers to. Returns undefined if this member must not serve the
   * request: it does not know the link, the link's buckets cannot be replicated now, or the requester has different
   * settings for the link.
   */
  agreedOn({ link: id, shape }: OfLink): SiteLink | undefined {
    const link = this.links.get(id);
    return link && this.obstacle(link) === undefined && this.shapeOf(link) === shape ? link : undefined;
  }

  /** Returns why the other site may not offer this key, or undefined if it may. */
  offerProblem(link: SiteLink, id: Uint8Array): string | undefined {
    const bucket = idProblem(this.environment.primitives, id) === undefined ? this.buckets.nameOf(id) : "";
    if (!link.terms.buckets.includes(bucket) || kindOfId(id) !== this.buckets.kindOf(bucket))
      return "a key that is not of the link's buckets";
    if (link.terms.readOnly && !isCalling(link)) return "a change over a read-only link";
    return this.#isInPrefix(link, id) ? undefined : "a key outside the link's prefix";
  }

  /**
   * Whether this site may offer a key of the link's buckets to the other site. It may not if it only receives, or if
   * the key is outside the link's prefix.
   */
  mayOffer(link: SiteLink, id: Uint8Array): boolean {
    return !isReadOnlyCaller(link) && this.#isInPrefix(link, id);
  }

  #isInPrefix({ terms: { prefix } }: SiteLink, id: Uint8Array): boolean {
    return prefix === "" || namesOf(this.environment.primitives, id).key.startsWith(prefix);
  }
}
