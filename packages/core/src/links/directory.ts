/**
 * Which site each instance belongs to (I657). A state names only instances, and is equal at all sites. So neighbours tell
 * each other their own instances, and those that they have heard of. The shortest way to a site gives it its name.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { linkNameProblem } from "./link.js";

export interface ToldInstance {
  readonly instance: number;
  /** The number of links between the sender and the site. */
  readonly hops: number;
  /** Empty with 0 hops: the receiver has its own name for the sender. */
  readonly site: string;
}

/** What this site has heard of an instance, and over which link. */
export interface Naming {
  readonly site: string;
  readonly hops: number;
  readonly link: string;
}

/** Further instances stay without a name. `hopsMax` also ends a rumour that goes round a circle of links. */
export const directoryLimits = { ofLinkMax: 2_048, namesMax: 8_192, hopsMax: 16 } as const;

/** A neighbour may correct itself, but not another one that is as near to the site. */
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
