// tier: more
/** What long-running commands do at SIGHUP, and when the terminal or pipe that they write to is closed (I1163). */
import { spawn } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { freePort, KvorumNode } from "./support/node.js";
import { bin, cleanEnvironment, spawnKvorum } from "./support/program.js";
import { until } from "./support/until.js";

const cluster = useCluster({ count: 0 });

async function nodeNamed(name: string): Promise<KvorumNode> {
  const data = join(cluster().folder, name);
  return new KvorumNode({ name, data, httpPort: await freePort(), peerPort: await freePort() });
}

it("without a terminal, a node and a backup schedule go on after SIGHUP, and without a reader of their output", async () => {
  const node = await nodeNamed("quiet");
  const server = spawnKvorum(node.args);
  server.stdout.destroy();
  let log = "";
  server.stderr.on("data", (text: Buffer) => (log += text.toString()));
  await until("the node has started", () => log.includes("started"));
  server.kill("SIGHUP");
  expect((await node.http.put(kv("b", "k"), "v")).status).toBe(204);

  const url = `http://127.0.0.1:${node.options.httpPort}`;
  const to = join(cluster().folder, "backups");
  const backups = spawnKvorum(["backup", "--url", url, "--to", to, "--every", "1s", "--json"]);
  backups.stdout.destroy();
  await until("a backup has begun", () => existsSync(to));
  backups.kill("SIGHUP");
  await until("three backups exist", () => {
    expect(backups.exitCode).toBe(null);
    return readdirSync(to, { recursive: true }).filter((name) => String(name).endsWith(".json")).length >= 3;
  });

  for (const child of [backups, server]) {
    expect(child.kill("SIGTERM")).toBe(true);
    await until("the command has ended", () => child.exitCode !== null);
    expect(child.exitCode).toBe(0);
  }
});

it("a node whose terminal closes stops cleanly, although it gets SIGHUP twice", async () => {
  const node = await nodeNamed("shown");
  const data = node.options.data;
  const codeFile = join(cluster().folder, "code");
  // `script` holds the terminal. The shell outlives it, and passes SIGHUP on as an interactive one does.
  const line = `trap 'kill -HUP $!; sleep 0.1; kill -HUP $!' HUP; "$@" --drain 1s <&1 & wait $!; wait $!; echo $? > ${codeFile}`;
  const command = `set -- ${[process.execPath, bin, ...node.args].join(" ")}; ${line}`;
  const terminal = spawn("script", ["-qec", command, "/dev/null"], {
    env: { ...cleanEnvironment(), SHELL: "/bin/sh" },
  });
  onTestFinished(() => void terminal.kill("SIGKILL"));
  let shown = "";
  terminal.stdout.on("data", (text: Buffer) => (shown += text.toString()));
  await until("the node is ready", () => shown.includes("ready shown"));
  terminal.kill("SIGKILL");
  await until("the node has ended", () => existsSync(codeFile) && readFileSync(codeFile, "utf8") !== "");
  expect(readFileSync(codeFile, "utf8")).toBe("0\n");
  expect(existsSync(join(data, "PID"))).toBe(false);
});
