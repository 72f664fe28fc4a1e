// tier: more
/** The commands as a whole: their help, the scripts for shells, and buckets. */
import { execFileSync } from "node:child_process";
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { examples } from "../../src/cli/parsing/examples.js";
import { Cli, type Services } from "../../src/cli/cli.js";
import { processIo } from "../../src/terminal/io.js";
import { buildProgram, groups } from "../../src/cli/parsing/program.js";
import { FakeKvorum } from "./fake-kvorum.js";
import { runCli, type CliRun, type CliSetup } from "./run-cli.js";

let fake: FakeKvorum;
beforeAll(async () => {
  fake = await FakeKvorum.start();
});
afterAll(() => fake.stop());
const kvorum = (args: readonly string[], setup: CliSetup = {}): Promise<CliRun> =>
  runCli(args, { env: { KVORUM_URL: fake.url }, ...setup });

test("each command is found by its name alone, and its help ends with an example", async () => {
  const all = groups.flatMap(({ commands }) => commands);
  const { out } = await runCli(["--help"]);
  const listed = [...out.matchAll(/^ {2}([a-z-]+) /gm)].map(([, name]) => name).filter((name) => name !== "help");
  expect(listed.toSorted()).toEqual(all.toSorted());
  expect(Object.keys(examples).toSorted()).toEqual(all.toSorted());
  for (const name of all) expect((await runCli([name, "--help"])).out).toContain("For example:\n  ");
});

test("the examples use options that exist, and fit into 80 columns", async () => {
  for (const line of Object.values(examples).flat()) {
    expect(line.length).toBeLessThanOrEqual(78);
    const [, command = ""] = /kvorum ([^#|<>)&]*)/.exec(line) ?? [];
    const args = [...command.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, word]) => quoted ?? word ?? "");
    const program = await buildProgram(new Cli(processIo(), {} as Services), args[0]);
    const asked = program.commands.find((each) => each.name() === args[0]);
    const run = vi.fn();
    asked?.action(run);
    await program.parseAsync(args, { from: "user" });
    expect(run, line).toHaveBeenCalledOnce();
  }
});

test("completion: bash completes commands and their options, fish gets a line for each", async () => {
  const { out } = await runCli(["completion", "bash"]);
  const complete = (...words: string[]): string[] =>
    execFileSync("bash", [
      "-c",
      `${out}\nCOMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _kvorum; echo "\${COMPREPLY[@]}"`,
      "-",
      ...words,
    ])
      .toString()
      .trim()
      .split(" ");
  expect(complete("kvorum", "ge")).toEqual(["get"]);
  expect(complete("kvorum", "risk", "--c")).toEqual(["--check"]);
  expect(complete("kvorum", "token", "re")).toEqual(["revoke"]);
  expect(complete("kvorum", "bucket", "carts", "--conflicts", "")).toEqual(["siblings", "lww"]);
  expect((await runCli(["completion", "fish"])).out).toContain("__fish_seen_subcommand_from risk' -l check -d 'exit");
  expect((await runCli(["completion", "tcsh"])).exit).toBe(2);
});

test("buckets, bucket and entries", async () => {
  fake.documents.set("/v1/buckets", { buckets: [{ name: "carts", keys: 2 }] });
  expect((await kvorum(["buckets"])).out).toMatch(/^BUCKET.*\ncarts +2\n$/);
  expect((await kvorum(["bucket", "carts", "--conflicts", "lww", "--ttl", "1h"])).exit).toBe(0);
  expect(fake.seen.at(-1)).toMatchObject({ method: "PUT", url: "/v1/buckets/carts" });
  expect((await kvorum(["bucket", "carts", "--conflicts", "none"])).exit).toBe(2);
  fake.add("list", "a", "one\ntwo");
  fake.add("list", "b", "x");
  fake.add("list", "b", "y");
  expect((await kvorum(["entries", "list"])).out).toBe("a\tone\\ntwo\nb\t(2 siblings)\n");
  expect((await kvorum(["entries", "list", "--json"])).json).toMatchObject({ entries: [{ key: "a" }, { key: "b" }] });
});

test("without a URL, a command asks the node whose settings are in the environment, as in its container", async () => {
  const { port } = new URL(fake.url);
  for (const host of ["0.0.0.0", "[::]", "127.0.0.1"])
    expect((await runCli(["buckets"], { env: { KVORUM_HTTP: `${host}:${port}` } })).exit).toBe(0);
});

test("a lifetime is a duration, as everywhere", async () => {
  const sent: unknown[] = [];
  for (const ttl of ["90", "30m", "1.5h", "0", "none"]) {
    expect((await kvorum(["put", "t", "k", "v", "--ttl", ttl])).exit).toBe(0);
    sent.push(fake.seen.at(-1)?.headers["kvorum-ttl"]);
  }
  expect(sent).toEqual(["90", "1800", "5400", "none", "none"]);
  for (const ttl of ["soon", "10ms", "-1"]) expect((await kvorum(["put", "t", "k", "v", `--ttl=${ttl}`])).exit).toBe(2);
});

test("put stores the same type for a value from stdin as for one from its argument", async () => {
  const typeOf = async (args: readonly string[], stdin?: Buffer): Promise<unknown> => {
    await kvorum(["put", "b", "k", ...args], stdin === undefined ? {} : { stdin });
    return fake.seen.at(-1)?.headers["content-type"];
  };
  const types = ["application/json", "text/plain; charset=utf-8"];
  expect([await typeOf(['{"a":1}']), await typeOf(["a"])]).toEqual(types);
  expect([await typeOf([], Buffer.from('{"a":1}\n')), await typeOf([], Buffer.from("a\n"))]).toEqual(types);
  expect(await typeOf([], Buffer.from([0, 255]))).toBe("application/octet-stream");
});

test("leave asks at a terminal, and not in a script", async () => {
  const moved = { partitions: 1, keys: 1, bytes: 1, replicas: 1, arrivals: [], fewestReplicas: 2, fewestAfter: 3 };
  fake.documents.set("/v1/cluster/plan", { change: "leave", name: "n2", ...moved, expectedMs: 1, unreached: [] });
  const answer = async (text: string): Promise<readonly (string | undefined)[]> => {
    const from = fake.seen.length;
    const stdin = Object.assign(new PassThrough(), { isTTY: true });
    stdin.end(text);
    await kvorum(["leave", "n2"], { stdin });
    return fake.seen.slice(from).map(({ method }) => method);
  };
  expect(await answer("n\n")).toEqual(["GET"]);
  expect(await answer("y\n")).toEqual(["GET", "POST"]);
});

test("an error of the cluster names the flags of the command line", async () => {
  fake.fault = (_request, response) => {
    response.writeHead(503, { "content-type": "application/problem+json" });
    const detail = "a read needs 2 of 3 replicas and 1 responded in time; try again, or ask for fewer with r";
    response.end(JSON.stringify({ type: "urn:kvorum:quorum-not-met", title: "", detail }));
    return true;
  };
  expect((await kvorum(["get", "b", "k"])).err).toMatch(/ask for fewer with --r\n$/);
  fake.fault = () => false;
  expect(await kvorum(["get", "b", "k", "--timeout", "10m"])).toMatchObject({
    exit: 2,
    err: expect.stringContaining("It is at most 2m"),
  });
});

test("errors speak of commands, and say what to do next", async () => {
  fake.fault = (_request, response) => {
    response.writeHead(412, { "content-type": "application/problem+json" });
    const detail = "the key has a value already; If-None-Match: * allows only creating it";
    response.end(JSON.stringify({ type: "urn:kvorum:exists", title: "", detail }));
    return true;
  };
  const refused = await kvorum(["put", "b", "k", "v", "--if-absent"]);
  expect(refused.err).toBe("kvorum put: the key has a value already; leave out --if-absent to replace it\n");
  // As the port of the peer protocol does it.
  fake.fault = (_request, response) => response.destroy() !== undefined;
  expect((await kvorum(["get", "b", "k"])).err).toMatch(/peer port.*\(--http, 7400\)\n$/);
  fake.fault = () => false;
  expect((await runCli(["status", "--url", "http://127.0.0.1:1"])).err).toContain(
    "start a local cluster with kvorum dev",
  );
});
