/**
 * Remembers in a file of the user the cluster's members, as `status`, `members` and `dev` have seen them, so that a
 * later command can fail over to another member if its node is down. A command does not use them if `--url` names its
 * node.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { ClusterView } from "@kvorum/core";
import type { Io } from "../../terminal/io.js";

/**
 * The members' URLs by cluster id, as they are remembered in a file so that commands can fail over. The cluster that
 * was recorded last is at the end, and the first ones are dropped when there are too many.
 */
type Known = Readonly<Record<string, readonly string[]>>;

const CLUSTERS_MAX = 20;

export interface KnownCluster {
  readonly cluster: string;
  readonly urls: readonly string[];
}

/**
 * Looks up the cluster that has a member at `url`, in the file where commands such as `kvorum status` record the
 * members. A command without `--url` fails over to the other URLs if that member is down. Undefined if the file does
 * not list `url`.
 */
export function clusterOf(env: Io["env"], url: string): KnownCluster | undefined {
  const found = Object.entries(readKnown(env)).find(([, urls]) => urls.includes(url));
  return found && { cluster: found[0], urls: found[1] };
}

/**
 * The URLs of a cluster's members. They get the scheme of `url`, at which the cluster was reached, because the members'
 * addresses do not say whether they use TLS.
 */
export function memberUrls(url: string, { members }: ClusterView): string[] {
  const scheme = url.slice(0, url.indexOf("://"));
  return members.flatMap(({ http }) => (http === "" ? [] : [`${scheme}://${http}`]));
}

/**
 * Records the members of the cluster that was reached at `url` in a file, so that later commands can fail over to them.
 * Nothing is recorded if `url` is not a member's own address, as with a proxy.
 */
export function rememberMembers(env: Io["env"], url: string, view: ClusterView): void {
  const path = pathFor(env);
  if (path === undefined) return;
  const { cluster } = view;
  const urls = memberUrls(url, view);
  const known = readKnown(env);
  if (!urls.includes(url) || known[cluster]?.join() === urls.join()) return;
  // Forget any other cluster that had one of these addresses: an address belongs to one cluster at a time, so the
  // cluster that had it before is taken to have ended.
  const others = Object.entries(known).filter(
    ([id, old]) => id !== cluster && !old.some((each) => urls.includes(each)),
  );
  const kept = Object.fromEntries([...others.slice(1 - CLUSTERS_MAX), [cluster, urls]]);
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    const temporary = `${path}.${process.pid}`;
    writeFileSync(temporary, `${JSON.stringify(kept, undefined, 2)}\n`, { mode: 0o600 });
    renameSync(temporary, path);
  } catch {
    // The file may be unwritable, as in a read-only container. The user must then name another member when one is down.
  }
}

/**
 * The path of the file in which the members of known clusters are remembered for failover. Undefined if neither
 * `XDG_STATE_HOME` nor `HOME` is set.
 */
function pathFor(env: Io["env"]): string | undefined {
  const state = env["XDG_STATE_HOME"] || (env["HOME"] && join(env["HOME"], ".local", "state"));
  return state ? join(state, "kvorum", "members.json") : undefined;
}

/**
 * Reads the members' URLs that earlier commands have recorded for failover. A missing or damaged file counts as empty.
 */
function readKnown(env: Io["env"]): Known {
  const path = pathFor(env);
  try {
    const found: unknown = path && JSON.parse(readFileSync(path, "utf8"));
    if (typeof found !== "object" || found === null) return {};
    const isList = (value: unknown): boolean => Array.isArray(value) && value.every((url) => typeof url === "string");
    return Object.fromEntries(Object.entries(found).filter(([, urls]) => isList(urls))) as Known;
  } catch {
    return {};
  }
}
