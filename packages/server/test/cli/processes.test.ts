/** `start --processes`: what each member is told, and which ends of a member end the command (decision 40). */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { availableMemory, defaultMemory } from "../../src/config/memory.js";
import { CliProcess } from "./run-cli.js";

const TOKENS = ["a", "b"].map((letter) => `kvorum_${letter.repeat(52)}`);

/** A fake `kvorum start`: it saves its arguments and settings, prints `ready`, and ends as the file `end-NAME` says. */
const fakeStart = `
  import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
  const { FAKE_HOME: home, KVORUM_NAME: name } = process.env;
  const settings = Object.fromEntries(Object.entries(process.env).filter(([key]) => key.startsWith("KVORUM_")));
  const told = home + "/" + name + ".json";
  writeFileSync(told + ".tmp", JSON.stringify({ args: process.argv.slice(2), settings, pid: process.pid }));
  renameSync(told + ".tmp", told);
  const end = home + "/end-" + name;
  const endIfTold = () => {
    if (!existsSync(end)) return;
    const code = Number(readFileSync(end, "utf8"));
    rmSync(end);
    console.error("the reason of " + name);
    process.exit(code);
  };
  endIfTold();
  process.stdin.on("end", () => process.exit(0)).resume();
  console.log("ready " + name);
  setInterval(endIfTold, 10);
`;

interface Told {
  readonly args: readonly string[];
  readonly settings: Readonly<Record<string, string>>;
  readonly pid: number;
}

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "kvorum-processes-test-"));
  writeFileSync(join(home, "fake-start.mjs"), fakeStart);
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

function start(args: readonly string[] = [], env: Readonly<Record<string, string>> = {}): CliProcess {
  mkdirSync(join(home, "data"), { recursive: true });
  return new CliProcess(["start", "--name", "a", "--data", join(home, "data"), "--processes", "2", ...args], {
    services: { startCommand: [process.execPath, join(home, "fake-start.mjs")] },
    env: { FAKE_HOME: home, ...env },
  });
}

async function isReady(running: CliProcess): Promise<void> {
  await vi.waitFor(() => expect(running.out).toMatch(/^ready a-1 pid \d+, a-2 pid \d+\n$/), 60_000);
}

function told(name: string): Told {
  return JSON.parse(readFileSync(join(home, `${name}.json`), "utf8")) as Told;
}

/** Writes a file into which the fake looks; it ends with this exit code. */
function end(name: string, code: number): void {
  // By a rename, so that the fake never reads an empty file.
  writeFileSync(join(home, "end.tmp"), String(code));
  renameSync(join(home, "end.tmp"), join(home, `end-${name}`));
}

test("each member has its own name, folder, ports and token, and all have one zone", async () => {
  const env = {
    KVORUM_JOIN_TOKEN: TOKENS.join(","),
    KVORUM_GOSSIP_INTERVAL: "2s",
    KVORUM_ADVERTISE: "db.example:9001",
  };
  const config = join(home, "kvorum.toml");
  writeFileSync(config, 'http-hosts = ["one.example", "two.example"]\n');
  const running = start(["--no-hints", "--config", config], env);
  await isReady(running);
  const first = told("a-1");
  const second = told("a-2");
  expect(first.settings).toEqual({
    KVORUM_NAME: "a-1",
    KVORUM_MEMORY: String(defaultMemory(availableMemory(), 2)),
    KVORUM_DATA: join(home, "data", "a-1"),
    KVORUM_HTTP: "127.0.0.1:7400",
    KVORUM_LISTEN: "127.0.0.1:7401",
    KVORUM_ADVERTISE: "db.example:9001",
    KVORUM_SEEDS: "",
    KVORUM_ZONE: "a",
    KVORUM_JOIN_TOKEN: TOKENS[0],
    KVORUM_GOSSIP_INTERVAL: "2s",
    KVORUM_HTTP_HOSTS: "one.example,two.example",
    KVORUM_NO_HINTS: "true",
  });
  expect(second.settings).toEqual({
    ...first.settings,
    KVORUM_NAME: "a-2",
    KVORUM_DATA: join(home, "data", "a-2"),
    KVORUM_HTTP: "127.0.0.1:7410",
    KVORUM_LISTEN: "127.0.0.1:7411",
    KVORUM_ADVERTISE: "db.example:9011",
    KVORUM_SEEDS: "db.example:9001",
    KVORUM_JOIN_TOKEN: TOKENS[1],
  });
  expect(second.args).toEqual(["--exit-with-parent", "--name", "a-2"]);
  running.signals.send();
  expect(await running.done).toMatchObject({ exit: 0, err: "" });
});

test("a given zone is kept, with a hint that it may not keep replicas on different machines; JSON logs stay JSON", async () => {
  const running = start(["--zone", "rack-7", "--log-format", "json"]);
  await isReady(running);
  expect(told("a-2").settings["KVORUM_ZONE"]).toBe("rack-7");
  expect(JSON.parse(running.err)).toMatchObject({ level: "info", node: "a", zone: "rack-7" });
  running.signals.send();
  await running.done;
});

test("members that are added later have the same zone, and the first never founds a second cluster", async () => {
  for (const _ of [1, 2]) {
    const running = start();
    await isReady(running);
    running.signals.send();
    await running.done;
  }
  expect(told("a-1").settings["KVORUM_SEEDS"]).toBe("127.0.0.1:7411");
  const three = start(["--processes", "3"]);
  await vi.waitFor(() => expect(three.out).toContain("a-3"), 60_000);
  expect(told("a-3").settings).toMatchObject({ KVORUM_ZONE: "a", KVORUM_SEEDS: "127.0.0.1:7401,127.0.0.1:7411" });
  three.signals.send();
  await three.done;
});

test("a member that crashes is started again; one with a damaged folder ends the command with its exit code", async () => {
  const running = start();
  await isReady(running);
  const { pid } = told("a-2");
  end("a-2", 1);
  await vi.waitFor(() => expect(running.err).toContain('member is ready again {"member":"a-2"'), 60_000);
  expect(running.err).toContain('it starts again {"member":"a-2","how":"exit code 1","inMs":1000}');
  expect(told("a-2").pid).not.toBe(pid);
  end("a-2", 5);
  const { exit, err } = await running.done;
  expect([exit, err.trimEnd().split("\n").at(-1)]).toEqual([5, "kvorum start: a-2 ended: the reason of a-2"]);
  expect(() => process.kill(told("a-1").pid, 0)).toThrow("ESRCH");
});

test("a member that does not start ends the command with its exit code and reason", async () => {
  end("a-2", 2);
  const { exit, out, err } = await start().done;
  expect([exit, out]).toEqual([2, ""]);
  expect(err.trimEnd().split("\n").at(-1)).toBe("kvorum start: a-2 ended before it was ready: the reason of a-2");
});

test("a member that has left its cluster stays away, also at the next start", async () => {
  const running = start();
  await isReady(running);
  mkdirSync(join(home, "data", "a-2"));
  writeFileSync(join(home, "data", "a-2", "LEFT"), "");
  end("a-2", 0);
  await vi.waitFor(
    () =>
      expect(running.err).toContain('member has left the cluster; its data directory can be deleted {"member":"a-2"'),
    60_000,
  );
  running.signals.send();
  expect((await running.done).exit).toBe(0);
  rmSync(join(home, "a-2.json"));
  const again = start();
  await vi.waitFor(() => expect(again.out).toMatch(/^ready a-1 pid \d+\n$/), 60_000);
  again.signals.send();
  await again.done;
  expect(existsSync(join(home, "a-2.json"))).toBe(false);
});

test.each([
  ["the data directory of a single member", [], "is the data directory of a single member"],
  ["port 0, from which no others can be counted", ["--listen", "127.0.0.1:0"], "need a port"],
  ["ports above the last one", ["--http", "127.0.0.1:65530"], "need ports up to 65540"],
  ["a wrong number", ["--processes", "none"], "auto, or a whole number from 1 to 99"],
])("refuses %s", async (_, args, reason) => {
  mkdirSync(join(home, "data"));
  if (args.length === 0) writeFileSync(join(home, "data", "FORMAT"), "");
  const { exit, err } = await start(args).done;
  expect(exit).toBe(2);
  expect(err).toContain(reason);
});
