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
  /** The number of links between the sender of this message and the instance's site. */
  readonly hops: number;
  /**
   * The name of the instance's site. It is empty if `hops` is 0, because the receiver has its own name for the sending
   * site.
   */
  readonly site: string;
}

/**
 * What this site has heard about an instance: the name of its site, that site's distance in links, and the link over
 * which this was heard.
 */
export interface Naming {
  readonly site: string;
  readonly hops: number;
  readonly link: string;
}

/**
 * Limits on the directory of instances and their sites. Instances beyond `ofLinkMax` (for one link) or `namesMax` (in
 * total) get no site name. `hopsMax` limits the distance, which also stops an entry from circulating forever in a cycle
 * of links.
 */
export const directoryLimits = { ofLinkMax: 2_048, namesMax: 8_192, hopsMax: 16 } as const;

/**
 * Whether the newly `heard` site of an instance replaces the `known` one. A linked site may always correct what it said
 * itself. It overrides what came over another link only if it is closer to the instance's site, or if that link no
 * longer exists.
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

/** @throws MalformedError */
export function readTold(reader: Reader): ToldInstance {
  const instance = reader.u48();
  const hops = reader.u8();
  const site = hops === 0 ? "" : reader.string();
  if (hops > 0 && linkNameProblem(site) !== undefined) throw new MalformedError("a name that no site can have");
  return { instance, hops, site };
}
