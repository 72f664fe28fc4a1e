/**
 * A linked bucket takes its settings from the site that this site calls, which may in turn take them from another. The
 * bucket's *sources* list the sites through which the settings have come, starting with their origin. That way a cycle
 * of links is detected, and one site in it keeps its own settings (I663).
 */

const TAG_CHARS = 8;
/**
 * A linked bucket takes its settings from the inviting site, which may take them from a further site, and so on. The
 * bucket's *sources* are the list of those sites. This is the most sites in one list, because the lists of all buckets
 * of a link must fit into one fact.
 */
const SITES_MAX = 15;

/**
 * A bucket's *sources* list the sites through which its settings have come, so that a cycle of links can be detected.
 * This returns the list that this site reports to the sites that take the settings from it: its own list, with its own
 * cluster appended.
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
  // A calling site adopts a linked bucket's settings from its inviting site, which may adopt them from a further site,
  // and so on. This site appears in that chain itself, so the links form a cycle, such as A from B, B from C, and C
  // from A. One site in the cycle must keep its own settings.
  //
  // That is this site if it has not adopted its inviting site's settings so far (`known` is empty). If several sites
  // closed the cycle at the same time, all have adopted settings already. Then only the site with the lowest tag (the
  // end of its cluster id) stops adopting them.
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
