// tier: more
/** I1640 in Node.js: programs with a store on files are killed without a network, and each of their changes counts once. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect } from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { freePort } from "../support/node.js";

const VOTER = fileURLToPath(new URL("offline-voter.mjs", import.meta.url));
const cluster = useCluster();

async function voted(seed: string, directory: string, action: "keep" | "flush"): Promise<unknown> {
  const child = spawn(process.execPath, [VOTER, seed, directory, action], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit");
  const [line] = await Promise.race([once(child.stdout, "data"), exited]);
  child.kill("SIGKILL");
  await exited;
  return JSON.parse(String(line));
}

it.each(["peer", "url"] as const)("over a node's %s", async (address) => {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-offline-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const node = cluster().node(0);
  const kv = await connect(node.peer, { timeout: 60_000 });
  onTestFinished(() => kv.close());
  const party = kv
    .documents<{ votes: number }>("dishes", { ordered: true, merge: { "/votes": "sum" } })
    .collection("party");
  await party.put("soup", { votes: 0 });
  const seed = address === "url" ? `http://${node.http.host}:${node.options.httpPort}` : node.peer;
  const nowhere = `${address === "url" ? "http://" : ""}127.0.0.1:${await freePort()}`;

  expect(await voted(seed, directory, "flush")).toEqual({ votes: 1, unsaved: 0 });
  expect(await voted(nowhere, directory, "keep")).toEqual({ votes: 2, unsaved: 1 });
  expect(await voted(nowhere, directory, "keep")).toEqual({ votes: 3, unsaved: 1 });
  await party.patch("soup", { increment: { "/votes": 10 } });
  expect(await voted(seed, directory, "flush")).toMatchObject({ unsaved: 0 });
  expect(await party.get("soup")).toMatchObject({ value: { votes: 14 }, questions: [] });
});
