/**
 * A bucket takes its settings from the site that it calls. Its *sources* name the sites through which they have come, the
 * first one first. So a ring of links is noticed, and one of its sites keeps its own settings (I663).
 */

const TAG_CHARS = 8;
/** The sources of all buckets of a link must fit into one fact. */
const SITES_MAX = 15;

/** What a site tells those that call it. */
export function sourcesThrough(sources: string, cluster: string): string {
  return (sources + tagOf(cluster)).slice(-SITES_MAX * TAG_CHARS);
}

/** What a site notes when the called one has `told` its sources. Empty if it keeps its own settings. */
export function sourcesAfter(known: string, told: string, cluster: string): string {
  const own = tagOf(cluster);
  const tags = tagsIn(told);
  if (!tags.includes(own)) return told;
  const ring = tags.slice(tags.lastIndexOf(own) + 1);
  // If several sites have closed the ring at once, all of them follow. Only one of them may stop.
  return known === "" || ring.every((tag) => own < tag) ? "" : ring.join("");
}

export function areSources(told: unknown): told is string {
  return typeof told === "string" && told !== "" && tagsIn(told).slice(0, SITES_MAX).join("") === told;
}

function tagOf(cluster: string): string {
  return cluster.padStart(TAG_CHARS, "0").slice(-TAG_CHARS);
}

function tagsIn(sources: string): string[] {
  return sources.match(/[0-9a-f]{8}/g) ?? [];
}
