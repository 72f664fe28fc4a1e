/** Runs the nodes and commands of a release in a temporary folder, for the scripts that store what it writes. */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { brotliCompressSync, constants } from "node:zlib";

/** The release's clock is years behind, so that the tests open old data from their first day on. */
export const WRITTEN_AT = Date.UTC(2024, 0, 1);

// Folders remember these addresses. Tests listen only on the one that a stored link calls.
const [httpOf, peerOf, dynamodbOf] = [9600, 9601, 9602].map((port) => (n) => `127.0.60.${n}:${port}`);

async function call(method, path, { n = 1, body, headers } = {}) {
  const reply = await fetch(`http://${httpOf(n)}/v1/${path}`, {
    method,
    ...(body !== undefined && { body }),
    headers: { connection: "close", ...headers },
  });
  const text = await reply.text();
  if (reply.status >= 400 && reply.status !== 404) throw new Error(`${method} ${path}: ${text}`);
  return text === "" ? undefined : JSON.parse(text);
}

async function until(isTrue) {
  while (!(await isTrue())) await sleep(100);
}

/** `programIn` gets the temporary folder, and returns the path of the release's command. `pack` archives all that is in `cwd`. */
export function runRelease(programIn) {
  const scratch = mkdtempSync(join(tmpdir(), "kvorum-keep-"));
  const cwd = join(scratch, "stored");
  mkdirSync(cwd);
  const running = new Set();
  process.on("exit", () => {
    for (const child of running) child.kill("SIGKILL");
    rmSync(scratch, { recursive: true, force: true });
  });
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  const bin = programIn(scratch);

  const clock = join(scratch, "clock");
  let offsetMs;
  const setClock = (wallMs) => writeFileSync(clock, String((offsetMs = wallMs - Date.now())));
  setClock(WRITTEN_AT);
  const preload = new URL("../support/moved-clock.mjs", import.meta.url).href;
  const env = { PATH: process.env.PATH, NODE_OPTIONS: `--import=${preload}`, KVORUM_TEST_CLOCK: clock };
  const node = (...args) => execFileSync(process.execPath, args, { cwd, env, encoding: "utf8" });

  async function start(n, data, ...flags) {
    const args = ["start", "--name", `n${n}`, "--data", data, "--http", httpOf(n), "--listen", peerOf(n), ...flags];
    const child = spawn(process.execPath, [bin, ...args], { cwd, env, stdio: ["ignore", "pipe", "inherit"] });
    running.add(child);
    const [line] = await Promise.race([once(child.stdout, "data"), once(child, "exit")]);
    if (!String(line).startsWith("ready")) throw new Error(`n${n} did not start on ${data}`);
    return async (signal = "SIGTERM") => {
      child.kill(signal);
      await once(child, "exit");
    };
  }

  function pack(archive) {
    // The bytes of these files mean nothing. They are random, and would be most of the archive.
    const reserves = readdirSync(cwd, { recursive: true }).filter((path) => basename(path) === "RESERVE");
    for (const path of reserves) writeFileSync(join(cwd, path), Buffer.alloc(statSync(join(cwd, path)).size));
    const plain = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name", "--hard-dereference"];
    const tar = execFileSync("tar", ["-cf", "-", ...plain, "-C", cwd, "."], { maxBuffer: Infinity });
    // Replicas and backups repeat each other megabytes apart. Brotli's window reaches that far, and gzip's does not.
    const params = { [constants.BROTLI_PARAM_QUALITY]: 11, [constants.BROTLI_PARAM_LGWIN]: 24 };
    writeFileSync(archive, brotliCompressSync(tar, { params }));
  }

  return {
    scratch,
    cwd,
    httpOf,
    peerOf,
    dynamodbOf,
    call,
    until,
    node,
    start,
    setClock,
    pack,
    nowMs: () => Date.now() + offsetMs,
    kvorum: (...args) => node(bin, ...args),
    kvorumBeside: (...args) => promisify(execFile)(process.execPath, [bin, ...args], { cwd, env }),
  };
}
