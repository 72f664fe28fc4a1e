// tier: more
/**
 * What a pod does before it stops: its member leaves if the cluster shrinks, and otherwise waits while another one is down. A server of
 * the test answers in place of Kubernetes.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { useCluster, type ClusterView } from "./support/cluster.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses("kv-2");

const path = (name: string): string => fileURLToPath(new URL(`../${name}`, import.meta.url));
const cluster = useCluster({ count: 4, prefix: "kv-", flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`] });
const tokenFile = (): string => join(cluster().folder, "token");
/** While this file exists, it is the output of `kvorum risk`. A real member catches up too fast for a test to rely on. */
const riskFile = (): string => join(cluster().folder, "risk");
let api: Server;
let account: string;
/** How many pods the StatefulSet shall have. The pod kv-0 has no member. */
let replicas: number;
let pods: Record<string, object>;
/** The status with which Kubernetes refuses all questions. */
let refusal: number | undefined;
/** How often hooks have asked for the StatefulSet. */
let looks = 0;

/** `deletedAt` and `grace` are seconds. */
function pod({ isReady = true, deletedAt = -1, grace = 3600 } = {}): object {
  const deletionTimestamp = new Date((deletedAt + grace) * 1000).toISOString();
  return {
    metadata: deletedAt < 0 ? {} : { deletionTimestamp, deletionGracePeriodSeconds: grace },
    status: { conditions: [{ type: "Ready", status: isReady ? "True" : "False" }] },
  };
}

beforeEach(async () => {
  replicas = 5;
  refusal = undefined;
  pods = Object.fromEntries([0, 1, 2, 3, 4].map((at) => [`kv-${at}`, pod()]));
  await writeFile(tokenFile(), cluster().node(0).http.token ?? "");
});

beforeAll(async () => {
  const certs = join(cluster().folder, "certs");
  await kvorum(["certs", "init", "--dir", certs]);
  await kvorum(["certs", "node", "api", "--dir", certs]);
  account = join(certs, "api");
  for (const [name, text] of Object.entries({ namespace: "shop", token: "secret" }))
    await writeFile(join(account, name), text);
  const [cert, key] = await Promise.all(["tls.crt", "tls.key"].map((name) => readFile(join(account, name))));
  api = createServer({ cert, key }, (request, response) => {
    const { url = "", headers } = request;
    const isSet = url === "/apis/apps/v1/namespaces/shop/statefulsets/kv";
    if (isSet) looks++;
    const found = isSet ? { spec: { replicas } } : pods[url.replace("/api/v1/namespaces/shop/pods/", "")];
    response.statusCode = headers.authorization === "Bearer secret" ? (refusal ?? (found ? 200 : 404)) : 401;
    response.end(JSON.stringify(found ?? {}));
  }).listen(0, "127.0.0.1");
  await once(api, "listening");
  const bin = join(cluster().folder, "bin");
  await mkdir(bin);
  await writeFile(
    join(bin, "kvorum"),
    `#!/bin/sh\n[ "$1" = risk ] && cat "${riskFile()}" 2>/dev/null && exit\nexec "${process.execPath}" "${path("packages/server/bin/kvorum.js")}" "$@"\n`,
    { mode: 0o755 },
  );
});
afterAll(() => api.close());

interface Hook {
  /** Waits until the hook has written this text. */
  says(text: string): Promise<unknown>;
  /** Its exit code. */
  readonly ended: Promise<unknown>;
}

/** Runs what the pod of `node` runs before it is stopped. */
function preStop(node: KvorumNode): Hook {
  const hook = spawn(process.execPath, [path("deploy/pre-stop.mjs")], {
    env: {
      PATH: `${join(cluster().folder, "bin")}:${process.env["PATH"]}`,
      POD_NAME: node.name,
      STATEFUL_SET: "kv",
      SERVICE_ACCOUNT_FOLDER: account,
      KVORUM_URL: node.http.url,
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: String((api.address() as AddressInfo).port),
      TOKEN_FILE: tokenFile(),
    },
  });
  onTestFinished(() => void hook.kill());
  let said = "";
  hook.stderr.on("data", (chunk) => (said += chunk));
  return {
    says: (text) => until(`the hook of ${node.name} says ${text}`, () => said.includes(text)),
    ended: once(hook, "exit").then(([code]) => code as number),
  };
}

/** Waits until the hook has looked more often than it needs to when nothing is in its way, and is still there. */
async function expectWaiting(hook: Hook, why: string): Promise<void> {
  await hook.says(why);
  const enough = looks + 2;
  const stillLooks = until("the hook looks again", () => looks >= enough).then(() => "waits");
  expect(await Promise.race([hook.ended, stillLooks])).toBe("waits");
}

it("a member goes on as such if its pod restarts, or if Kubernetes does not answer", async () => {
  pods["kv-4"] = pod({ deletedAt: 0 });
  expect(await preStop(cluster().node(3)).ended).toBe(0);
  refusal = 500;
  expect(await preStop(cluster().node(3)).ended).toBe(0);
  const { members } = await cluster().node(3).http.json<ClusterView>("/v1/cluster");
  expect(members.map(({ name, status }) => [name, status])).toContainEqual(["kv-4", "up"]);
});

it("a member waits while another pod is missing or not ready", async () => {
  pods["kv-4"] = pod({ deletedAt: 0 });
  delete pods["kv-0"];
  const hook = preStop(cluster().node(3));
  await hook.says("kv-0 is not ready");
  Object.assign(pods, { "kv-0": pod(), "kv-1": pod({ isReady: false }) });
  await expectWaiting(hook, "kv-1 is not ready");
  pods["kv-1"] = pod();
  expect(await hook.ended).toBe(0);
});

it("pods that are deleted together stop one after the other", async () => {
  Object.assign(pods, { "kv-2": pod({ deletedAt: 0 }), "kv-3": pod({ deletedAt: 0 }), "kv-4": pod({ deletedAt: 1 }) });
  const [second, first, third] = [1, 2, 3].map((at) => preStop(cluster().node(at)));
  expect(await first?.ended).toBe(0);
  await second?.says("kv-3 stops first");
  await third?.says("kv-2 stops first");
});

it("a member does not wait if all stop, if a probe has failed, or if its time is nearly over", async () => {
  const stop = () => preStop(cluster().node(3)).ended;
  pods["kv-0"] = pod({ isReady: false });
  expect(await stop(), "the pod is not deleted").toBe(0);
  pods["kv-4"] = pod({ deletedAt: 0, grace: 30 });
  expect(await stop(), "a short grace period").toBe(0);
  pods["kv-4"] = pod({ deletedAt: 0 });
  replicas = 0;
  expect(await stop(), "paused").toBe(0);
  replicas = 5;
  refusal = 403;
  expect(await stop(), "uninstalled").toBe(0);
});

it("a member waits for one that is down though its pod counts as ready, and one that serves no client does not", async () => {
  const dead = cluster().node(1);
  await dead.kill();
  await cluster().sees("kv-2", "down");
  pods["kv-4"] = pod({ deletedAt: 0 });
  const hook = preStop(cluster().node(3));
  await expectWaiting(hook, "kv-2 is down");
  Object.assign(pods, { "kv-0": pod({ isReady: false }), "kv-2": pod({ isReady: false, deletedAt: 1 }) });
  expect(await preStop(dead).ended).toBe(0);
  await dead.start();
  Object.assign(pods, { "kv-0": pod(), "kv-2": pod() });
  expect(await hook.ended).toBe(0);
  await cluster().settled();
});

it("a member waits for another one that is catching up, but not for itself", async () => {
  onTestFinished(() => rm(riskFile()));
  pods["kv-4"] = pod({ deletedAt: 0 });
  await writeFile(riskFile(), JSON.stringify({ membersCatchingUp: ["kv-4", "kv-2"] }));
  const hook = preStop(cluster().node(3));
  await expectWaiting(hook, "kv-2 is catching up");
  await writeFile(riskFile(), JSON.stringify({ membersCatchingUp: ["kv-4"] }));
  expect(await hook.ended).toBe(0);
});

it("a member leaves if the cluster shrinks, with a token that comes late, and marks its folder as one to delete", async () => {
  const last = cluster().node(3);
  replicas = 4;
  await rm(tokenFile());
  await preStop(last).says("can't leave yet");
  const { url, token = "" } = cluster().node(0).http;
  const made = await kvorum(["token", "create", "kubernetes", "--right", "administer,observe", "--url", url], {
    env: { KVORUM_TOKEN: token },
  });
  await writeFile(tokenFile(), made.stdout);
  expect(await last.ended()).toBe(0);
  expect(await readdir(last.options.data)).toContain("LEFT");
  await cluster().settled();
  const { members } = await cluster().node(0).http.json<ClusterView>("/v1/cluster");
  expect(members.map(({ name }) => name).toSorted()).toEqual(["kv-1", "kv-2", "kv-3"]);
});
