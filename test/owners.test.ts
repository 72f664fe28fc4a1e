// tier: more
/** Commands that run as root leave a service user's files to that user, and missing permissions are named (I980). */
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { useProcesses } from "./support/node-host.js";
import { freePort, KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";

useProcesses();

const SERVICE = 54_321;
/** Root without its capabilities is refused like any user, and can still read the checkout. */
const UNPRIVILEGED = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"];
const top = mkdtempSync(join(tmpdir(), "kvorum-owners-"));
afterAll(() => rmSync(top, { recursive: true }));

function prepared(name: string): string {
  const path = join(top, name);
  mkdirSync(path, { mode: 0o700 });
  chownSync(path, SERVICE, SERVICE);
  return path;
}

function ofOthers(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => {
    const { uid, gid } = lstatSync(join(folder, name));
    return uid !== SERVICE || gid !== SERVICE;
  });
}

async function nodeOn(data: string, ...flags: string[]): Promise<KvorumNode> {
  return new KvorumNode({ name: "n1", data, seeds: [], flags, httpPort: await freePort(), peerPort: await freePort() });
}

async function succeeds(...args: string[]): Promise<void> {
  const { code, stderr } = await kvorum(args);
  expect(code, stderr).toBe(0);
}

describe.skipIf(process.geteuid?.() !== 0)("as root", () => {
  it.each(["log", "lmdb"])("a node that is killed, and reinstate, keep the owner (%s)", async (engine) => {
    const data = prepared(engine);
    const node = await nodeOn(data, "--engine", engine, "--auth");
    await node.start();
    await node.kill();
    expect(ofOthers(data)).toEqual([]);
    await succeeds("reinstate", "--data", data);
    expect(ofOthers(data)).toEqual([]);
  });

  it("backups and restores keep the owner, and a read-only backup can be restored", async () => {
    const service = prepared("service");
    const single = join(top, "single");
    const node = await nodeOn(join(top, "source"));
    await node.start();
    await succeeds("backup", "--url", node.http.url, "--to", join(service, "backups"));
    await node.stop();
    await succeeds("backup", "--data", join(top, "source"), "--to", single);
    await succeeds(
      "restore",
      "--from",
      join(service, "backups"),
      "--data",
      join(service, "a/n1"),
      "--new-cluster",
      "a",
    );
    await succeeds("restore", single, "--data", prepared("service/b"), "--new-cluster", "b");
    await succeeds("check", "--data", join(service, "b"), "--migrate");
    expect(ofOthers(service)).toEqual([]);
    execFileSync("chmod", ["-R", "a-w", single]);
    const restored = await kvorum(["restore", single, "--data", join(top, "c")], { wrapper: UNPRIVILEGED });
    expect(restored.code, restored.stderr).toBe(0);
  });

  it("a renewed certificate keeps the owner", async () => {
    const dir = join(top, "certs");
    await succeeds("certs", "init", "--dir", dir);
    await succeeds("certs", "node", "n1", "--dir", dir);
    for (const name of readdirSync(join(dir, "n1"))) chownSync(join(dir, "n1", name), SERVICE, SERVICE);
    await succeeds("certs", "node", "n1", "--dir", dir);
    expect([ofOthers(join(dir, "n1")), lstatSync(join(dir, "ca.key")).uid]).toEqual([[], 0]);
  });

  it("a start and the tools name the file that they may not use", async () => {
    const data = join(top, "denied");
    const node = await nodeOn(data);
    await node.start();
    await node.stop();
    const refuses = async (args: readonly string[], wrapper: readonly string[], words: RegExp): Promise<void> => {
      const { code, stderr } = await kvorum(args, { wrapper });
      expect(stderr).toMatch(words);
      expect([code, stderr.includes("disk")]).toEqual([5, false]);
    };
    const manifest = join(data, "log/MANIFEST");
    chownSync(manifest, SERVICE, SERVICE);
    const tools = [["start"], ["check"], ["reinstate"]].map((command) => [...command, "--data", data]);
    for (const args of [node.args, ...tools, ["restore", data, "--data", join(top, "never")]])
      await refuses(args, UNPRIVILEGED, /log\/MANIFEST.*EACCES.*user 54321.*chown/);
    chownSync(manifest, 0, 0);
    chmodSync(join(data, "log"), 0o500);
    await refuses(node.args, UNPRIVILEGED, /log .*EACCES.*mode 500/);
    const readOnly = ["unshare", "--mount", "sh", "-c", 'mount --bind -o ro "$0" "$0" && exec "$@"', join(data, "log")];
    await refuses(node.args, readOnly, /EROFS.*read-write/);
  });
});
