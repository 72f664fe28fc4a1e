// tier: more
/** `npm run bundle` makes one file that runs wherever Node.js does: a cluster, the commands and the console, without an installation. The container image is made of it. */
import { execFile, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { LINK_PROTOCOL } from "../../packages/core/src/links/messages.js";
import { freePortBase } from "../support/node.js";
import { until } from "../support/until.js";
import { buildImage, Container } from "./image.js";

const run = promisify(execFile);
const server = fileURLToPath(new URL("../../packages/server/", import.meta.url));

beforeAll(() => run(process.execPath, [join(server, "bundle.js"), "--one-file"]));

it("runs a cluster from one file in an empty folder", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-one-file-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const file = join(folder, "kvorum.mjs");
  await copyFile(join(server, "dist/kvorum.mjs"), file);
  const port = await freePortBase(21);
  const dev = spawn(process.execPath, [file, "dev", "--nodes", "2", "--port-base", String(port)], { cwd: folder });
  const ended = new Promise((resolve) => dev.once("exit", resolve));
  onTestFinished(async () => {
    dev.kill("SIGTERM");
    await ended;
  });
  for await (const line of createInterface({ input: dev.stdout })) if (line === "ready") break;
  const url = (node: number): string => `http://127.0.0.1:${port + 10 * node}`;
  await run(process.execPath, [file, "put", "carts", "alice", "{}", "--url", url(0)]);
  const { stdout } = await run(process.execPath, [file, "get", "carts", "alice", "--url", url(1)]);
  expect(stdout).toBe("{}");
  const asWorker = fork(file, ["--kvorum-worker"], { execArgv: [] });
  expect((await once(asWorker, "message"))[0]).toHaveProperty("version");
  asWorker.disconnect();
  await once(asWorker, "exit");
  expect(await (await fetch(url(0))).text()).toContain("<script");
  // Both ends of a link load `ws` only now.
  const link = async (name: string, body: object) =>
    (await fetch(`${url(0)}/v1/links/${name}`, { method: "PUT", body: JSON.stringify(body) })).json();
  const { token } = await link("till", { buckets: ["carts"] });
  const headers = { authorization: `Bearer ${token}` };
  const socket = new WebSocket(`${url(0)}/v1/link`, LINK_PROTOCOL, { headers });
  await once(socket, "open");
  socket.terminate();
  expect((await link("hq", { to: url(1), token: `kvorum_${"1f".repeat(26)}` })).detail).toContain("responds with 401");
  expect(await readFile(file, "utf8")).toMatch(/^== ws [\d.]+ \(MIT\) ==\n\nCopyright/m);
});

it("the files of the container image start a node, which is healthy, stores a value, and stops cleanly", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-image-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const image = await buildImage(folder);
  const container = new Container(image, {
    KVORUM_NAME: "n1",
    KVORUM_ADVERTISE: "127.0.0.1:7401",
    KVORUM_INSECURE: "true",
  });
  const ended = once(container.child, "close");
  onTestFinished(async () => {
    if (container.isRunning) process.kill(container.pid, "SIGKILL");
    await ended;
  });
  await until("the node is ready or has ended", () => /^ready/m.test(container.output) || !container.isRunning);
  expect(container.output).toMatch(/^ready/m);
  await container.exec(...image.healthCheck);
  await container.exec("kvorum", "put", "carts", "alice", "{}");
  expect(await container.exec("kvorum", "get", "carts", "alice")).toBe("{}");
  process.kill(container.pid, "SIGTERM");
  expect(await ended, container.output).toEqual([0, null]);
});
