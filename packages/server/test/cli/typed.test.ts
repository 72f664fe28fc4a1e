// tier: more
/** The command line takes what people type and paste, and prints commands that they can paste. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { titleWithoutSecrets } from "../../src/cli/access/process-title.js";
import { Cli, type Services } from "../../src/cli/cli.js";
import { asTyped } from "../../src/cli/parsing/examples.js";
import { processIo } from "../../src/terminal/io.js";
import { groups } from "../../src/cli/parsing/program.js";
import { keyCommand } from "../../src/cli/conflicts/resolve-command.js";
import { summaries } from "../../src/cli/parsing/summaries.js";
import { refuseDamaged } from "../../src/cli/parsing/typed-arguments.js";
import { FakeKvorum } from "./fake-kvorum.js";
import { runCli } from "./run-cli.js";

const home = mkdtempSync(join(tmpdir(), "kvorum-typed-"));
let fake: FakeKvorum;
beforeAll(async () => {
  fake = await FakeKvorum.start();
});
afterAll(async () => {
  await fake.stop();
  rmSync(home, { recursive: true });
});

const put = (args: string[], env = {}) => runCli(["put", "b", "k", "v", "--url", fake.url, ...args], { env });
const printer = { command: (name: string) => `printf '%s\\0' ${name}` };

test.each(["sh", "bash"])("%s reads a printed command as it was meant, with any key", (shell) => {
  const plain = ["it's; echo RAN #", "$(echo x) `echo y` $HOME", "~", "*", "=ls", "a\\b", '"', "日本 😀", "!!", "-x"];
  const controls = ["a\nb", "a\n\n", "\n", "\u001b[2J", "\t1%s\\n'\")", "-\r", "\u202eé\u0085"];
  for (const key of [...plain, ...controls]) {
    const command = keyCommand(printer, "get", { bucket: "b", key }, [], {});
    expect(command).not.toMatch(/[\p{Cc}\u202e]/u);
    const words = execFileSync(shell, ["-c", command], { encoding: "utf8" }).split("\0").slice(0, -1);
    expect(words).toEqual(key.startsWith("-") ? ["get", "--", "b", key] : ["get", "b", key]);
  }
});

test("no command is printed for a key that no argument can hold, and a key that names a command stays", () => {
  expect(keyCommand(printer, "get", { bucket: "b", key: "a\0b" }, [], {})).toMatch(/^#/);
  expect(asTyped("see kvorum get b 'it'\\''s kvorum put'", "npx kvorum")).toBe(
    "see npx kvorum get b 'it'\\''s kvorum put'",
  );
});

test("an argument that is not UTF-8 is refused; a replacement character that was typed is not", () => {
  const check = (command: string, bytes?: Buffer) => () =>
    refuseDamaged([command, "caf\ufffd"], {
      ...processIo(),
      argumentBytes: () => bytes && [Buffer.from("node"), Buffer.from(command), bytes],
    });
  expect(check("get", Buffer.from("café", "latin1"))).toThrow("is not UTF-8");
  expect(check("put", Buffer.from("caf\ufffd"))).not.toThrow();
  expect(check("put")).toThrow("U+FFFD");
  expect(check("delete")).not.toThrow();
});

test("a node has one token, however its URL is written, and white space around a token is ignored", async () => {
  const token = `kvorum_${"a1".repeat(26)}`;
  const env = { HOME: home };
  const tokenFor = (url: string, more = {}) =>
    new Cli({ ...processIo(), env: { ...env, ...more } }, {} as Services).tokenFor({ url });
  const { port } = new URL(fake.url);
  await runCli(["login", "--url", `http://127.0.0.1:${port}/`], {
    env,
    stdin: Buffer.from(`\ufeff${token}\r\n`, "utf16le"),
  });
  for (const url of [`http://127.0.0.1:${port}`, `127.0.0.1:${port}`, `HTTP://LOCALHOST:${port}/v1/`])
    expect(tokenFor(url)).toBe(token);
  for (const url of [`https://127.0.0.1:${port}`, `127.0.0.1:${port}0`, `127.0.0.1:${port}/other`])
    expect(tokenFor(url)).toBeUndefined();
  await runCli(["login", "--forget", "--url", `localhost:${port}`], { env });
  expect(tokenFor(`http://127.0.0.1:${port}/`)).toBeUndefined();
  expect(tokenFor(`127.0.0.1:${port}`, { KVORUM_TOKEN: ` ${token}\r\n` })).toBe(token);
});

test.each([
  ["500ms", "at least a second"],
  ["0.1ms", "at least a second"],
  ["1.5s", "whole seconds"],
  ["1M", "may mean months"],
])("--ttl %s is refused: %s", async (ttl, words) => {
  expect(await put(["--ttl", ttl])).toMatchObject({ exit: 2, err: expect.stringContaining(words) });
});

test("a writer's name that is too long gets a message, and the write goes on", async () => {
  const { exit, err } = await put([], { KVORUM_WRITER: "w".repeat(65) });
  expect([exit, err]).toEqual([0, expect.stringMatching(/^KVORUM_WRITER is ignored.*1-64/)]);
});

test("words of a fixed list may have capitals", async () => {
  expect((await runCli(["completion", "BASH"])).exit).toBe(0);
});

test.each(Object.entries({ set: "put", ls: "keys", rm: "delete", GET: "get", stauts: "status" }))(
  "kvorum %s suggests %s",
  async (word, meant) => {
    expect(await runCli([word, "a"])).toMatchObject({
      exit: 2,
      err: expect.stringContaining(`Did you mean ${meant}?`),
    });
  },
);

test("the help has one short line for each command", async () => {
  expect(Object.keys(summaries).toSorted()).toEqual(groups.flatMap(({ commands }) => commands).toSorted());
  const { out } = await runCli(["--help"]);
  expect(out).toMatch(/^ {2}delete +delete a key$/m);
  expect(out).not.toMatch(/^ {3}/m);
});

test("a backup destination may begin with ~, which a shell leaves alone after = or in quotes", async () => {
  const { err } = await runCli(["backups", "~/none"], { env: { HOME: home } });
  expect(err).toContain(join(home, "none"));
});

test("the process's title hides the token of login", () => {
  expect(titleWithoutSecrets(["kvorum", "login", `kvorum_${"1f".repeat(26)}`])).toBe("kvorum login *");
  expect(titleWithoutSecrets(["kvorum", "login"])).toBeUndefined();
});
