/** What the settings of a link's buckets mean for it. States cross only between members that merge them by the same rules (I650). */
import { Writer } from "../../base/bytes.js";
import { NO_STAMP } from "../../base/hlc.js";
import { kindOfId } from "../../base/key-id.js";
import type { SiteLink } from "../../links/link.js";
import { pairingText } from "../../links/pairing.js";
import type { OfLink } from "../../wire/link-messages.js";
import type { BucketChange, BucketConfig } from "../api/api.js";
import { bucketChangeProblem, defaultBucketSettings } from "../api/bucket-change.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import type { LinkFacts } from "../membership/link-facts.js";

export class LinkedBuckets {
  constructor(
    readonly environment: Environment,
    readonly buckets: Buckets,
    readonly links: LinkFacts,
  ) {}

  /** The settings that the calling site takes over, as JSON. */
  settingsOf(bucket: string): string {
    return JSON.stringify(sharedOf(this.buckets.config(bucket)));
  }

  /** Why states of the link's buckets can't cross now. */
  obstacle({ terms }: SiteLink): string | undefined {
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

  covers({ terms }: SiteLink, id: Uint8Array): boolean {
    const bucket = this.buckets.nameOf(id);
    return terms.buckets.includes(bucket) && kindOfId(id) === this.buckets.kindOf(bucket);
  }
}

/** Reads what {@link LinkedBuckets.settingsOf} gave at another site. Undefined if it is invalid. */
export function parseSettings(json: string): BucketChange | undefined {
  try {
    const settings = sharedOf(JSON.parse(json) as BucketConfig);
    return settings.conflicts !== undefined && bucketChangeProblem(settings) === undefined ? settings : undefined;
  } catch {
    return undefined;
  }
}

function sharedOf({ conflicts, ordered = false, ttl, merge, changes }: BucketConfig): BucketChange {
  return {
    conflicts,
    ordered,
    ttl: ttl ?? null,
    merge: merge ?? null,
    changes: changes ?? defaultBucketSettings.changes,
  };
}
