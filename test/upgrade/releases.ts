/** The releases, and the builds of the last two. `npm run keep-release` stores those, so that a clone without history and network can test against them. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import type * as today from "@kvorum/client";
import { afterAll } from "vitest";
import { isLong } from "../../packages/core/test/counts.js";
import type { Cluster } from "../support/cluster.js";

/** A row of `versions.json`. */
export interface Version {
  readonly version: string;
  readonly folderFormat: number;
  readonly protocol: number;
  /** The name of its archives. The last row has none until it is released. */
  readonly release?: string;
}

const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

export const versions = JSON.parse(readFileSync(pathOf("versions.json"), "utf8")) as readonly Version[];
export const releases = versions.flatMap(({ release }) => release ?? []);
/** The only earlier release whose nodes, clients and linked sites work with today's. */
export const LAST_RELEASE = releases.at(-1) as string;
export const REFUSED_RELEASE = releases.at(-2) as string;

/** Whether all tests of a release run. Those between the first and the last have only a part in a short run, which so takes no longer with each release. */
export const runsAll = (release: string): boolean => isLong || release === releases[0] || release === LAST_RELEASE;

/** Of the releases that have a feature, a short run takes the first, whose data is the oldest, and the last. */
export const firstAndLast = (all: readonly string[]): readonly string[] =>
  all.filter((release) => isLong || release === all[0] || release === all.at(-1));

/** This release and all later ones. */
export const releasesFrom = (first: string): readonly string[] => releases.slice(releases.indexOf(first));

/** The way from a release before the last: stops all members, and then starts them with today's. */
export async function upgradeAllAtOnce(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  await Promise.all(cluster.nodes.map((node) => node.start({ program: undefined })));
  await cluster.settled();
}

export interface Unpacked {
  /** Its command, `kvorum`. */
  readonly program: string;
  /** Its `@kvorum/client`. */
  readonly client: string;
}

/**
 * Unpacks one of the last two releases for the tests of the calling file or block. The build of 0.7.0 loads `ajv` from
 * node_modules, which is why that package is a development dependency.
 */
export function useRelease(release: string): Unpacked {
  const folder = mkdtempSync(pathOf("../../node_modules/.kvorum-release-"));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const packed = readFileSync(pathOf(`releases/${release}.json.br`));
  const files = JSON.parse(brotliDecompressSync(packed).toString()) as Record<string, string>;
  for (const file of ["kvorum.mjs", "client.mjs"]) writeFileSync(join(folder, file), files[file] as string);
  return { program: join(folder, "kvorum.mjs"), client: join(folder, "client.mjs") };
}

export function clientOf({ client }: Unpacked): Promise<typeof today> {
  return import(/* @vite-ignore */ pathToFileURL(client).href);
}
