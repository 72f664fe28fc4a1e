/**
 * The directory that says which site each node instance belongs to, so that a conflicting value can be shown with the
 * site that wrote it (I657). A state is the same at all sites, and names only instances. So linked sites tell each
 * other their own instances, and those that they have heard of. If a site is reachable over several paths, the shortest
 * path determines its name.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { linkNameProblem } from "./link.js";

export interface ToldInstance {
  readonly instance: number;
  /**
   * Sites tell each other to which site each node instance belongs. This is how many links lie between the site that
   * tells it and the instance's own site: 0 for one of its own members.
   */
  readonly hops: number;
  /**
   * Linked sites tell each other to which site each known node belongs. This is the name of the site of the node
   * `instance`. It is empty if that node is a member of the site that sends the message, because the receiver has its
   * own name for that site.
   */
  readonly site: string;
}

/**
 * What this site has heard about a node instance of another site: that site's name, how many links away it is, and the
 * link over which this was heard.
 */
export interface Naming {
  readonly site: string;
  readonly hops: number;
  readonly link: string;
}

/**
 * Limits on the directory that tells to which site each node instance belongs. Instances beyond `ofLinkMax` (heard of
 * over one link) or `namesMax` (in total) get no site name. `hopsMax` limits over how many links an entry is passed on,
 * which also stops it from circulating forever in a cycle of links.
 */
export const directoryLimits = { ofLinkMax: 2_048, namesMax: 8_192, hopsMax: 16 } as const;

/**
 * Whether what was just `heard` about the site of a node instance replaces what was `known` about it. If both came over
 * the same link, the newer report wins. Otherwise `heard` wins only if it came over fewer links from the instance's
 * site, or if the link over which `known` came no longer exists.
 */
export function replaces(heard: Naming, known: Naming, isKnownLinked: boolean): boolean {
  if (heard.link === known.link) return heard.site !== known.site || heard.hops !== known.hops;
  return heard.hops < known.hops || !isKnownLinked;
}

export function writeTold(writer: Writer, { instance, hops, site }: ToldInstance): void {
  writer.u48(instance);
  writer.u8(hops);
  if (hops > 0) writer.string(site);
}

/**
 * Decodes one entry of the message in which a linked site tells to which site each node belongs.
 * @throws MalformedError if the entry is cut off, or its site's name is invalid
 */
export function readTold(reader: Reader): ToldInstance {
  const instance = reader.u48();
  const hops = reader.u8();
  const site = hops === 0 ? "" : reader.string();
  if (hops > 0 && linkNameProblem(site) !== undefined) throw new MalformedError("a name that no site can have");
  return { instance, hops, site };
}
