/** What the settings of a link's buckets mean for it. States cross only between members that merge them by the same rules (I650). */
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
  /** The settings that must change at this site. */
  readonly altered: readonly string[];
}

export class LinkedBuckets {
  constructor(
    readonly environment: Environment,
    readonly buckets: Buckets,
    readonly links: LinkFacts,
  ) {}

  /** The settings that the calling site takes over, as JSON. */
  settingsOf(bucket: string): string {
    const called = this.links.of(bucket).find(isCalling);
    const sources = sourcesThrough(called === undefined ? "" : sourcesOf(called, bucket), this.#cluster);
    return JSON.stringify({ ...sharedOf(this.buckets.config(bucket)), sources });
  }

  /** What the checked greeting of the inviting site means for each bucket. */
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

  /** Why states of the link's buckets can't cross now. */
  obstacle(link: SiteLink): string | undefined {
    const { terms } = link;
    // Two members may have made the links at the same time.
    for (const bucket of isCalling(link) ? [] : terms.buckets) {
      const called = this.links.narrowCallOf(bucket);
      const problem = called && widerProblem(bucket, terms, called.terms);
      if (problem !== undefined) return problem;
    }
    const consistent = terms.buckets.find((bucket) => this.buckets.config(bucket).consistency === "consistent");
    if (consistent !== undefined) return `the bucket ${consistent} is consistent`;
    // Its floor would remove the other site's older versions.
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

  /** The link of a member's request, if this member may take part in it. */
  agreedOn({ link: id, shape }: OfLink): SiteLink | undefined {
    const link = this.links.get(id);
    return link && this.obstacle(link) === undefined && this.shapeOf(link) === shape ? link : undefined;
  }

  /** Why the other site may not send this key. */
  offerProblem(link: SiteLink, id: Uint8Array): string | undefined {
    const bucket = idProblem(this.environment.primitives, id) === undefined ? this.buckets.nameOf(id) : "";
    if (!link.terms.buckets.includes(bucket) || kindOfId(id) !== this.buckets.kindOf(bucket))
      return "a key that is not of the link's buckets";
    if (link.terms.readOnly && !isCalling(link)) return "a change over a read-only link";
    return this.#isInPrefix(link, id) ? undefined : "a key outside the link's prefix";
  }

  /** Whether this site may name a key of the link's buckets to the other. */
  mayOffer(link: SiteLink, id: Uint8Array): boolean {
    return !isReadOnlyCaller(link) && this.#isInPrefix(link, id);
  }

  #isInPrefix({ terms: { prefix } }: SiteLink, id: Uint8Array): boolean {
    return prefix === "" || namesOf(this.environment.primitives, id).key.startsWith(prefix);
  }
}
