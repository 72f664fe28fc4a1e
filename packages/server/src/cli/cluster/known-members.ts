/**
 * The members of the clusters that this user's commands have seen, in a file of their own. If the node that a command would ask is down, it asks
 * another one.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { ClusterView } from "@kvorum/core";
import type { Io } from "../../terminal/io.js";

/** URLs of members by cluster, the cluster that was seen last at the end. */
type Known = Readonly<Record<string, readonly string[]>>;

const CLUSTERS_MAX = 20;

export interface KnownCluster {
  readonly cluster: string;
  readonly urls: readonly string[];
}

/** Undefined if no command has seen the member at this URL. */
export function clusterOf(env: Io["env"], url: string): KnownCluster | undefined {
  const found = Object.entries(readKnown(env)).find(([, urls]) => urls.includes(url));
  return found && { cluster: found[0], urls: found[1] };
}

/** `url`: where the cluster was asked, which says whether the members use TLS. */
export function memberUrls(url: string, { members }: ClusterView): string[] {
  const scheme = url.slice(0, url.indexOf("://"));
  return members.flatMap(({ http }) => (http === "" ? [] : [`${scheme}://${http}`]));
}

/** Remembers a cluster that was asked at `url`. */
export function rememberMembers(env: Io["env"], url: string, view: ClusterView): void {
  const path = pathFor(env);
  if (path === undefined) return;
  const { cluster } = view;
  const urls = memberUrls(url, view);
  const known = readKnown(env);
  if (!urls.includes(url) || known[cluster]?.join() === urls.join()) return;
  // An address belongs to one cluster: an earlier one has ended.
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
    // As in a container whose file system is read-only. Then the user names another member when one is down.
  }
}

/** Undefined if the user has no home. */
function pathFor(env: Io["env"]): string | undefined {
  const state = env["XDG_STATE_HOME"] || (env["HOME"] && join(env["HOME"], ".local", "state"));
  return state ? join(state, "kvorum", "members.json") : undefined;
}

/** A file that is missing or damaged names no cluster. */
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
