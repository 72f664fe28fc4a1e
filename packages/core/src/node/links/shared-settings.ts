/**
 * The bucket settings that linked sites share, and the changes that an operator therefore cannot make to a linked
 * bucket (I663).
 */
import { fail, type Outcome } from "../../base/failure.js";
import { operands } from "../../base/shell.js";
import { isCalling, sourcesOf, type SiteLink } from "../../links/link.js";
import { areSources } from "../../links/sources.js";
import type { BucketChange, BucketConfig } from "../api/api.js";
import { bucketChangeProblem, defaultBucketSettings } from "../api/bucket-change.js";
import { withSchemaDigits } from "../api/schema-setting.js";
import { withRenamedValues } from "../membership/facts/bucket-entry.js";

export interface ToldSettings {
  readonly settings: BucketChange;
  readonly sources: string;
}

export function sharedOf({ conflicts, ordered = false, ttl, merge, changes, schema }: BucketConfig): BucketChange {
  return {
    conflicts,
    ordered,
    ttl: ttl ?? null,
    merge: merge ?? null,
    schema: schema ?? null,
    changes: changes ?? defaultBucketSettings.changes,
  };
}

/** Parses the settings of one bucket from another site's greeting. Returns undefined if they are invalid. */
export function parseSettings(json: string): ToldSettings | undefined {
  try {
    const told = withSchemaDigits(JSON.parse(json) as BucketConfig & { sources: unknown }, json);
    const settings = sharedOf(withRenamedValues(told));
    const { sources } = told;
    const isValid = settings.conflicts !== undefined && bucketChangeProblem(settings) === undefined;
    return isValid && areSources(sources) ? { settings, sources } : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the names of the settings shared between linked sites that `change` would alter in the bucket's `config`. */
export function alteredBy(change: BucketChange, config: BucketConfig): string[] {
  const inForce = { consistency: config.consistency ?? "available", ...sharedOf(config) };
  return (Object.keys(inForce) as (keyof BucketChange)[]).filter(
    (name) => change[name] !== undefined && comparable(change[name]) !== comparable(inForce[name]),
  );
}

/** Whether the setting with this name must be equal at both sites before they can exchange states. */
export function isBinding(name: string): boolean {
  return name === "conflicts" || name === "ordered" || name === "consistency";
}

/**
 * Refuses a change of a bucket's settings that its links forbid, or returns undefined. `altered` names the settings
 * that would change.
 *
 * A calling site adopts the inviting site's settings when the two first connect, and most settings are locked only from
 * then on. Until then, an application that is offline can configure the bucket itself.
 */
export function changeRefusal(
  bucket: string,
  links: readonly SiteLink[],
  altered: readonly string[],
): Outcome<never> | undefined {
  const name = altered.find(isBinding);
  const binding = links.filter((link) => name === "consistency" || !isCalling(link) || link.sources !== undefined);
  if (name !== undefined) return linkedRefusal(bucket, binding, `its setting "${name}" can't change`);
  const followed = links.find((link) => sourcesOf(link, bucket) !== "");
  if (followed === undefined || altered.length === 0) return undefined;
  const detail = `the bucket ${bucket} takes its settings, except r and w, from the link ${followed.terms.name}; change "${altered[0]}" at that site`;
  return fail("bucket-linked", detail);
}

export function linkedRefusal(bucket: string, links: readonly SiteLink[], what: string): Outcome<never> | undefined {
  const name = links[0]?.terms.name;
  if (name === undefined) return undefined;
  const others = links.length > 1 ? ` and ${links.length - 1} more` : "";
  return fail(
    "bucket-linked",
    `the bucket ${bucket} has the link ${name}${others}, so ${what}; \`kvorum link remove ${operands(name)}\` ` +
      "removes that link",
  );
}

/**
 * Normalises a setting's value for comparison. A TTL of 0 and an empty set of merge rules mean the same as null, and
 * the order of merge rules does not matter.
 */
function comparable(value: unknown): string {
  if (!value) return "";
  if (typeof value !== "object") return JSON.stringify(value);
  return Object.entries(value)
    .map((rule) => JSON.stringify(rule))
    .sort()
    .join();
}
