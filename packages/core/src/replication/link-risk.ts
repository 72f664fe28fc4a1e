/** Links to other sites in the risk report (I658). */
import { durationText } from "../base/duration-text.js";
import { operands } from "../base/shell.js";

/**
 * A member can ask another for one of its reports by name, with the message `report`. This is the name under which the
 * risk report asks each member for a JSON list of the linked buckets in which it has tombstones or expired values.
 */
export const LINK_TOMBSTONES_TOPIC = "link-tombstones";

export interface LinkRisk {
  readonly name: string;
  readonly buckets: readonly string[];
  readonly state: string;
  readonly reason: string;
  /** When the link was last in sync, or 0 if it never was. */
  readonly syncedAtMs: number;
  readonly lagMs: number;
  readonly failedCount: number;
  readonly keysLeft: number;
}

export interface LinkFindings {
  readonly atRisk: readonly string[];
  readonly risks: readonly string[];
  /** Informational lines for the report, which describe normal operation and no risk. */
  readonly notes: readonly string[];
}

const LAG_MAX_MS = 60_000;
/** The most links that the report lists by name. A central site may have hundreds of links. */
const NAMED_MAX = 10;

/**
 * Finds the links to other sites that lag or have stopped, and writes their lines of the risk report. Each of the
 * `reports` is one member's JSON list of the linked buckets in which it has tombstones or expired values
 * ({@link LINK_TOMBSTONES_TOPIC}). `patienceMs` is how long a link that has never connected may delay the removal of
 * tombstones before it counts as a risk.
 */
export function linkFindings(links: readonly LinkRisk[], reports: Iterable<string>, patienceMs: number): LinkFindings {
  const withDead = new Set([...reports].flatMap(bucketsIn));
  const holds = ({ buckets }: LinkRisk): boolean => buckets.some((bucket) => withDead.has(bucket));
  const isAtRisk = (link: LinkRisk): boolean =>
    link.state === "waiting"
      ? holds(link) && link.lagMs > patienceMs
      : needsPerson(link) || link.state === "offline" || link.lagMs > LAG_MAX_MS;
  const bad = links
    .filter(isAtRisk)
    .sort((a, b) => Number(needsPerson(b)) - Number(needsPerson(a)) || b.lagMs - a.lagMs);
  const risks = bad.slice(0, NAMED_MAX).map((link) => riskLine(link, holds(link)));
  if (bad.length > NAMED_MAX) risks.push(`${bad.length} links are behind in all; see kvorum link list`);
  const holders = links.filter((link) => holds(link) && !isAtRisk(link)).map(({ name }) => name);
  return { atRisk: bad.map(({ name }) => name), risks, notes: holders.length === 0 ? [] : [holdingLine(holders)] };
}

function needsPerson({ state, failedCount }: LinkRisk): boolean {
  return state === "blocked" || state === "diverged" || failedCount > 0;
}

function riskLine(link: LinkRisk, holds: boolean): string {
  const { name, state, reason, syncedAtMs, lagMs } = link;
  const lag =
    syncedAtMs === 0 ? `has had no complete copy for ${durationText(lagMs)}` : `lags by ${durationText(lagMs)}`;
  const finding = `the link ${name} is ${state}${holds ? `, ${lag} and holds tombstones` : ` and ${lag}`}`;
  return [reason === "" ? finding : `${finding}: ${reason}`, ...adviceFor(link)].join("; ");
}

/**
 * What an operator should do about a link that is at risk. A diverged link gets no advice here, because its `reason`
 * already includes it.
 */
function adviceFor({ name, state, failedCount, keysLeft }: LinkRisk): string[] {
  const remove = `if that site is gone, run \`kvorum link remove ${operands(name)}\``;
  if (state === "diverged") return [];
  if (state === "blocked") return ["it resumes once that is fixed"];
  if (state === "offline" || state === "waiting") return ["it catches up once it connects", remove];
  if (failedCount > 0)
    return [`${failedCount} ${failedCount === 1 ? "key does" : "keys do"} not replicate, see \`kvorum link list\``];
  return [keysLeft > 0 ? `keys left: about ${keysLeft}` : "run `kvorum risk` at the other site too"];
}

function holdingLine(names: readonly string[]): string {
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : "";
  const who =
    names.length === 1 ? `link ${names[0]} holds` : `links ${names.slice(0, NAMED_MAX).join(", ")}${more} hold`;
  return `the ${who} tombstones as planned, until the other site has had them for the time of --keep-deletes`;
}

function bucketsIn(json: string): unknown[] {
  try {
    return [JSON.parse(json) as unknown].flat();
  } catch {
    return [];
  }
}
