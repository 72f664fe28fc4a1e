/** Builds the playground, and serves it from a sub-folder, as a site would. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import express from "express";

const FOLDER = "/docs/playground/";

export interface Site {
  readonly url: string;
  /** The path of each request so far. */
  readonly requests: string[];
  /** What a browser loads, by those paths. */
  readonly files: ReadonlyMap<string, Buffer>;
  close(): Promise<void>;
}

export async function servePlayground(): Promise<Site> {
  const built = await mkdtemp(join(tmpdir(), "kvorum-playground-"));
  // The site's test may build the playground at the same time. Vite refuses that, although each has a folder of its own.
  const flags = ["--outDir", built, "--emptyOutDir", "--bypass-lock"];
  const build = ["run", "build", "-w", "@kvorum/playground", "--", ...flags];
  // Vitest's NODE_ENV would make it another build than the one that readers get.
  await promisify(execFile)("npm", build, { env: { ...process.env, NODE_ENV: "production" } });
  const files = new Map([[FOLDER, await readFile(join(built, "index.html"))]]);
  for (const name of await readdir(join(built, "assets")))
    files.set(`${FOLDER}assets/${name}`, await readFile(join(built, "assets", name)));
  const requests: string[] = [];
  const server = createServer(express().use(FOLDER, express.static(built)));
  server.prependListener("request", ({ url = "" }) => requests.push(url));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${FOLDER}`,
    requests,
    files,
    async close() {
      server.close().closeAllConnections();
      await rm(built, { recursive: true });
    },
  };
}
