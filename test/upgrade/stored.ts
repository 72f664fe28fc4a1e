/** The archives in `stored/`, which keep-data.mjs made with each release, and how their contents are compared. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { brotliDecompressSync, gunzipSync } from "node:zlib";
import { expect, onTestFinished } from "vitest";
import { Clocks } from "../support/clocks.js";
import type { ClusterView } from "../support/cluster.js";
import { ENVELOPE, jsonOf, type Envelope, type Sibling } from "../support/http.js";
import { freePort, KvorumNode, type NodeOptions } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";

/** What the release answered: for each `bucket/key` its siblings and context, and for each bucket its settings. */
export interface Content {
  readonly keys: Readonly<Record<string, { readonly siblings: readonly Sibling[]; readonly context: string | null }>>;
  readonly buckets: Readonly<Record<string, object>>;
}

export interface Stored {
  /** Where the archive was unpacked. All other paths are below it. */
  readonly root: string;
  readonly writtenAt: number;
  readonly endedAt: number;
  /** From 0.2.0 on: see keep-features.mjs. */
  readonly features: {
    readonly folders: readonly string[];
    readonly content: object;
    readonly first: object;
    readonly moved: Readonly<Record<string, number>>;
    readonly backup: { readonly place: string; readonly moved: Readonly<Record<string, number>> };
  };
  /** From 0.3.0 on: see keep-sites.mjs. */
  readonly sites: object;
  /** From 0.4.0 on: see keep-narrow.mjs. */
  readonly narrow: object;
  /** From 0.5.0 on: see keep-models.mjs. */
  readonly models: { readonly folder: string; readonly text: string };
  /** From 0.7.0 on: see keep-workers.mjs. */
  readonly workers: { readonly folder: string };
  readonly singles: readonly { readonly folder: string; readonly engine: string; readonly content: Content }[];
  readonly embedded: { readonly folder: string; readonly content: Content };
  readonly cluster: {
    readonly folders: readonly string[];
    readonly id: string;
    readonly members: ClusterView["members"];
    /** The keys that were written while the last member was down. */
    readonly hinted: readonly string[];
    readonly content: Content;
  };
  readonly backups: {
    readonly folders: readonly string[];
    readonly places: readonly { readonly place: string; readonly key?: string }[];
    readonly content: Content;
  };
}

const ARCHIVES = join(import.meta.dirname, "stored");

/** The releases that have an archive in this folder. Those before 0.5.0 are compressed with gzip, and later ones with Brotli. */
export function releasesIn(archives: string): string[] {
  return readdirSync(archives).flatMap((file) => /(.*)\.tar\.(gz|br)$/.exec(file)?.[1] ?? []);
}

export const releases = releasesIn(ARCHIVES);

/** Unpacks an archive of `cases/` for the running test. cases/README.md describes them. */
export function unpackCase(name: string): Pick<Stored, "root" | "endedAt"> {
  return unpack(name, join(import.meta.dirname, "cases"));
}

/** The folders of the members n1, n2, … in this folder. */
export function membersIn(folder: string): string[] {
  const names = readdirSync(folder).filter((name) => /^n\d$/.test(name));
  return names.toSorted().map((name) => join(folder, name));
}

/** Unpacks a release's archive for the running test. */
export function unpack(release: string, archives = ARCHIVES): Stored {
  const root = mkdtempSync(join(tmpdir(), "kvorum-stored-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const tar = join(archives, `${release}.tar`);
  const input = existsSync(`${tar}.br`)
    ? brotliDecompressSync(readFileSync(`${tar}.br`))
    : gunzipSync(readFileSync(`${tar}.gz`));
  // Without `--ignore-zeros`, tar may end before it has taken the archive's padding from the pipe.
  execFileSync("tar", ["--no-same-owner", "--ignore-zeros", "-xf", "-", "-C", root], { input });
  return { root, ...(JSON.parse(readFileSync(join(root, "contents.json"), "utf8")) as Omit<Stored, "root">) };
}

/** A node that is not started yet, and is killed after the running test. */
export async function nodeOn(data: string, options: Partial<NodeOptions> = {}): Promise<KvorumNode> {
  const node = new KvorumNode({ name: "n1", data, httpPort: await freePort(), peerPort: await freePort(), ...options });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === "fail") console.error(node.log.slice(-30).join("\n"));
    await node.discard();
  });
  return node;
}

/** The options for nodes whose clocks show `wallMs` now, such as the time at which their folders were written. */
export function clockAt(wallMs: number): (name: string) => Pick<NodeOptions, "env"> {
  const clocks = new Clocks();
  onTestFinished(() => clocks.destroy());
  const offsetMs = wallMs - Date.now();
  return (name) => {
    const env = clocks.env(name);
    clocks.prepare(name, offsetMs);
    return { env };
  };
}

/** Lets the address that a linked site has stored lead to a member. */
export async function forward(address: string, { http, options }: KvorumNode): Promise<void> {
  const server = createServer((socket) => pipeline(socket, connect(options.httpPort, http.host), socket, () => {}));
  const [host, port] = address.split(":");
  await once(server.listen(Number(port), host), "listening");
  onTestFinished(() => void server.close());
}

export async function succeeds(cwd: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await kvorum(args, { cwd });
  expect(code, stderr).toBe(0);
  return stdout.toString();
}

/** Starts the members n1, n2, … on their folders, and waits until they agree. */
export async function started(
  folders: readonly string[],
  optionsOf: (name: string) => Partial<NodeOptions> = () => ({}),
): Promise<readonly [KvorumNode, ...KvorumNode[]]> {
  const nodes: KvorumNode[] = [];
  for (const data of folders) {
    const name = `n${nodes.length + 1}`;
    const { flags = [], ...options } = optionsOf(name);
    const seeds = nodes.map(({ peer }) => peer);
    const dynamodbPort = await freePort();
    nodes.push(
      await nodeOn(data, { name, seeds, dynamodbPort, flags: ["--gossip-interval", "100ms", ...flags], ...options }),
    );
  }
  await Promise.all(nodes.map((node) => node.start()));
  for (const { name, http } of nodes) {
    await until(`${name} sees all members up and settled`, async () => {
      const { settled, members } = await http.json<ClusterView>("/v1/cluster");
      return settled && members.every(({ status }) => status === "up");
    });
  }
  return nodes as [KvorumNode, ...KvorumNode[]];
}

/** Releases list siblings in different orders. */
export function byDot(siblings: readonly Sibling[]): readonly Sibling[] {
  return siblings.toSorted((a, b) => (a.dot < b.dot ? -1 : 1));
}

export async function siblingsAt({ http }: KvorumNode, target: string): Promise<readonly Sibling[]> {
  const reply = await http.get(`/v1/kv/${target}`, { accept: ENVELOPE });
  if (reply.status >= 400 && reply.status !== 404) throw new Error(`${target}: ${reply.body.toString()}`);
  return reply.status === 404 ? [] : byDot(jsonOf<Envelope>(reply).siblings);
}

/** Compares every sibling with its bytes, type, dot, clock, times and origin, and the settings and lists of the buckets. */
export async function expectContent(node: KvorumNode, { keys, buckets }: Content): Promise<void> {
  const listed = new Map<string, string[]>();
  for (const [path, { siblings }] of Object.entries(keys)) {
    expect(await siblingsAt(node, `${path}?r=all`), path).toMatchObject(byDot(siblings));
    const [bucket, key] = path.split("/") as [string, string];
    if (siblings.length > 0) listed.set(bucket, [...(listed.get(bucket) ?? []), decodeURIComponent(key)]);
  }
  for (const [bucket, names] of listed) {
    const page = await node.http.json<{ keys: readonly string[] }>(`/v1/kv/${bucket}?limit=1000`);
    expect(page.keys.toSorted()).toEqual(names.toSorted());
    const [prefix = ""] = names[0] as string;
    const some = await node.http.json<typeof page>(`/v1/kv/${bucket}?limit=1000&prefix=${encodeURIComponent(prefix)}`);
    expect(some.keys.toSorted()).toEqual(names.filter((name) => name.startsWith(prefix)).toSorted());
  }
  for (const [bucket, settings] of Object.entries(buckets)) {
    expect(await node.http.json(`/v1/buckets/${bucket}`)).toMatchObject(settings);
  }
}
