/**
 * A linked bucket takes its settings from the site that this site calls, which may in turn take them from another. The
 * bucket's *sources* list the sites through which the settings have come, starting with their origin. That way a cycle
 * of links is detected, and one site in it keeps its own settings (I663).
 */

const TAG_CHARS = 8;
/**
 * The maximum number of sites in a bucket's chain of sources. The chains of all buckets of a link must fit into one
 * fact.
 */
const SITES_MAX = 15;

/**
 * The chain of sources that this site reports to the sites that call it: its own chain, with its own cluster appended.
 */
export function sourcesThrough(sources: string, cluster: string): string {
  return (sources + tagOf(cluster)).slice(-SITES_MAX * TAG_CHARS);
}

/**
 * A bucket's *sources* are the chain of sites through which its settings have come. Returns the chain that this site
 * must store, after the inviting site has reported the chain `told`. `known` is the chain stored so far. An empty
 * result means that this site keeps its own settings, because it is in a cycle of links.
 */
export function sourcesAfter(known: string, told: string, cluster: string): string {
  const own = tagOf(cluster);
  const tags = tagsIn(told);
  if (!tags.includes(own)) return told;
  const ring = tags.slice(tags.lastIndexOf(own) + 1);
  // This site is itself in the chain of sites through which the bucket's settings have come, so the links form a cycle.
  // One site in it must keep its own settings. That is this site if it has not adopted the other site's settings so
  // far. If several sites closed the cycle at the same time, all have adopted settings already. Then only the site with
  // the lowest tag (the end of its cluster id) stops adopting them.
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
