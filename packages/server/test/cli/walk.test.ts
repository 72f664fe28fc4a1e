/**
 * `kvorum resolve` without a key, at a terminal, on a real node in memory: it shows the conflicts, and a person
 * resolves them and undoes that.
 */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { memoryNode } from "../../../client/src/testing/memory-node.js";
import { openDoor, type Harness } from "../http/harness.js";
import { CliProcess } from "./run-cli.js";

let door: Harness;
let close: () => Promise<void>;
const folder = mkdtempSync(join(tmpdir(), "kvorum-walk-"));
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  door = await openDoor({}, 0, { node, primitives });
  close = stop;
});
afterAll(async () => {
  await door.door.close();
  await close();
  rmSync(folder, { recursive: true });
});

/** A bucket for each test, so that it has no conflicts of other tests. */
let bucket = "b0";
let tests = 0;
beforeEach(() => void (bucket = `b${++tests}`));

async function put(
  key: string,
  value: string,
  writer: string,
  type = "application/json",
  expires?: number,
): Promise<void> {
  const headers = { "kvorum-writer": writer, "content-type": type, ...(expires && { "kvorum-expires": expires }) };
  expect((await door.ask("PUT", `/v1/kv/${bucket}/${key}`, { headers, body: value })).status).toBe(204);
}

const valueOf = async (key: string): Promise<string> => {
  const { status, body } = await door.ask("GET", `/v1/kv/${bucket}/${key}`);
  return status === 300 ? "siblings" : body.toString();
};

/** Runs the command with these answers to its questions. Returns everything that it printed. */
async function walk(
  answers: readonly string[],
  env: Readonly<Record<string, string>> = {},
  ...key: readonly string[]
): Promise<string> {
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const url = `http://127.0.0.1:${door.port}`;
  const running = new CliProcess(["resolve", bucket, ...key, "--url", url], {
    stdin,
    terminal: true,
    env: { NO_COLOR: "1", ...env },
  });
  for (const answer of answers) stdin.write(`${answer}\n`);
  const { exit, err } = await running.done;
  expect(exit).toBe(0);
  return err;
}

test("m merges JSON: the person picks each field that differs, and the result keeps its indentation", async () => {
  await put("cart", '{\n  "customer": 1,\n  "qty": 2,\n  "tags": ["new"]\n}\n', "phone");
  await put("cart", '{\n  "customer": 1,\n  "qty": 4,\n  "tags": ["gift"],\n  "coupon": "X"\n}\n', "laptop");
  const said = await walk(["m", "B", "j", "a", "", ""]);
  expect(said).toContain("Both wrote without reading first.");
  expect(said).toMatch(/ {2}qty\n {4}A {2}2\n {4}B {2}4\n/);
  expect(said).toMatch(/coupon\n {4}A {2}not there\n {4}B {2}"X"/);
  expect(said).toContain("1 field is the same");
  expect(await valueOf("cart")).toBe('{\n  "customer": 1,\n  "qty": 4,\n  "tags": [\n    "new",\n    "gift"\n  ]\n}\n');
});

test("A takes a version, u undoes that, then the next key follows; q leaves the remaining conflicts", async () => {
  for (const key of ["one", "two", "three"]) for (const name of ["ada", "bob"]) await put(key, `"${name}"`, name);
  // The newest conflict comes first.
  const said = await walk(["A", "u", "B", "s", "q"]);
  expect(said).toMatch(/The versions of b\d+\/three are back\./);
  expect(said).toContain("1 key resolved");
  expect([await valueOf("three"), await valueOf("two"), await valueOf("one")]).toEqual([
    '"bob"',
    "siblings",
    "siblings",
  ]);
});

test("with a key, the command shows that one alone, and goes on if the person wants to", async () => {
  for (const key of ["one", "two"]) for (const name of ["ada", "bob"]) await put(key, `"${name}"`, name);
  const said = await walk(["A", "u", "B", ""], {}, "one");
  expect(said).not.toContain("/two");
  expect(said).toMatch(/Decided before: .* took version A, .*, and this was undone\./);
  expect([await valueOf("one"), await valueOf("two")]).toEqual(['"bob"', "siblings"]);
});

test("a choice by --pick is in the history, and --undo takes it back; it then has nothing more to undo", async () => {
  for (const name of ["ada", "bob"]) await put("picked", `"${name}"`, name);
  const { headers } = await door.ask("GET", `/v1/kv/${bucket}/picked`);
  const context = String(headers["kvorum-context"]);
  const resolve = (...options: readonly string[]): CliProcess["done"] =>
    new CliProcess(["resolve", bucket, "picked", ...options, "--url", `http://127.0.0.1:${door.port}`]).done;
  expect((await resolve("--pick", "1", "--context", context)).err).toContain("resolved: 2 became one");
  const conflict = JSON.parse((await door.ask("GET", `/v1/conflicts/${bucket}/picked`)).body.toString()) as {
    history: readonly { how: string }[];
  };
  expect(conflict.history[0]?.how).toMatch(/^took the version of (ada|bob)$/);
  expect((await resolve("--undo")).err).toContain("2 versions of");
  expect(await valueOf("picked")).toBe("siblings");
  expect((await resolve("--undo")).exit).toBe(3);
});

test("u also undoes the decision on the last key", async () => {
  await put("only", "1", "ada");
  await put("only", "2", "bob");
  await walk(["A", "u", "q"]);
  expect(await valueOf("only")).toBe("siblings");
});

test("e opens an editor: the command shows the lines that differ, and the file has both versions marked", async () => {
  await put("page", "Title\nback in 14 days\nend\n", "mara", "text/plain");
  await put("page", "Title\nback in 30 days\nend\n", "cms", "text/plain");
  const editor = join(folder, "editor.sh");
  // The script leaves the marks in the file the first time, and removes them when it is opened again.
  writeFileSync(
    editor,
    `#!/bin/sh\ncp "$1" ${folder}/seen\nif [ -e ${folder}/again ]; then sed -i '/^[<=>]\\{7\\}/d' "$1"; fi\ntouch ${folder}/again\n`,
  );
  chmodSync(editor, 0o755);
  const said = await walk(["e", "", "", "q"], { EDITOR: editor });
  expect(said).toMatch(/ {5}Title\n {2}A {2}back in 14 days\n {13}\^\^\n {2}B {2}back in 30 days\n {13}\^\^\n {5}end/);
  expect(said).toContain("A place is still marked");
  expect(await valueOf("page")).toBe("Title\nback in 14 days\nback in 30 days\nend\n");
});

/** An editor that runs this script of sed on the file. */
function sed(script: string): Record<string, string> {
  writeFileSync(join(folder, "script.sed"), script);
  return { EDITOR: `sed -i -f ${join(folder, "script.sed")}` };
}

const WITHOUT_B = "/^=======/,/^>>>>>>>/d\n/^<<<<<<</d\n";
const WITHOUT_A = "/^<<<<<<</,/^=======/d\n/^>>>>>>>/d\n";

test.each([
  ["a letter", ["B", ""]],
  ["each of its fields", ["m", "B", "", ""]],
  ["the editor", ["e", ""]],
])("a version that is chosen by %s keeps its bytes, its type and its expiry", async (_, answers) => {
  const expires = Date.now() + 3_600_000;
  await put("k", '{"n":1}', "ada");
  await put("k", '{"n": 2.50}', "bob", "application/price+json", expires);
  expect(await walk(answers, sed(WITHOUT_A), "k")).toMatch(/bob .*, expires /);
  const { body, headers } = await door.ask("GET", `/v1/kv/${bucket}/k`);
  expect([body.toString(), headers["content-type"], headers["kvorum-expires"]]).toEqual([
    '{"n": 2.50}',
    "application/price+json",
    String(expires),
  ]);
});

test.each([
  ["CRLF", "text/plain", "one\r\nold\r\nx 1", "one\r\nnew\r\nx 1"],
  ["a byte order mark and mixed line ends", "text/plain", "\uFEFFx 1\nold\r\nend\n", "\uFEFFx 1\nnew\r\nend\n"],
  [
    "digits, escapes and the order of fields",
    "application/json",
    '{"b":1.10,"2":"\\u00e9 old","x":1,"e":[]}',
    '{"b":1.10,"2":"\\u00e9 new","x":1,"e":[]}',
  ],
  [
    "long numbers in JSON with CRLF",
    "application/json",
    '{\r\n\t"id": 12345678901234567890,\r\n\t"x": 1,\r\n\t"s": "old"\r\n}\r\n',
    '{\r\n\t"id": 12345678901234567890,\r\n\t"x": 1,\r\n\t"s": "new"\r\n}\r\n',
  ],
])("the editor keeps %s", async (_, type, first, result) => {
  await put("k", first, "ada", type);
  await put("k", first.replace(/(x\W+)1/, "$17"), "bob", type);
  await walk(["e", "q", "q"], sed(`${WITHOUT_B}s/old/new/\n`), "k");
  expect(await valueOf("k")).toBe(result);
});

test("--merge keeps line ends and a byte order mark, and m keeps empty objects", async () => {
  await put("crlf", '\uFEFF{\r\n  "a": 1\r\n}\r\n', "ada");
  await put("crlf", '\uFEFF{\r\n  "b": 2\r\n}\r\n', "bob");
  await new CliProcess(["resolve", bucket, "crlf", "--merge", "--url", `http://127.0.0.1:${door.port}`]).done;
  expect(await valueOf("crlf")).toBe('\uFEFF{\r\n  "a": 1,\r\n  "b": 2\r\n}\r\n');
  await put("empty", '{"tags":{},"more":{"x":1},"n":1}', "ada");
  await put("empty", '{"tags":{},"more":{},"n":2}', "bob");
  await walk(["m", "B", "A", "", ""], {}, "empty");
  expect(await valueOf("empty")).toBe('{"tags":{},"more":{},"n":1}');
});

test("long texts that differ in every line are shown, chosen and restored", async () => {
  const list = Array.from({ length: 24_000 }, (_, row) => `row ${row} of a list of customers\n`).join("");
  await put("list", list, "ada", "text/plain");
  await put("list", list.replaceAll("\n", "\r\n"), "bob", "text/plain");
  expect(await walk(["B", "u", "A", ""], {}, "list")).toContain("are back");
  expect((await valueOf("list")) === list).toBe(true);
});

test("control characters in values and names are escaped", async () => {
  await put("evil", "\u001b[2J one", "ada", "text/plain");
  await put("evil", "\u001b[2J two", "bob", "text/plain");
  const said = await walk(["q"]);
  expect(said).toContain("\\u001b[2J");
  expect(said).not.toContain("\u001b");
});

test("a version that is written while the person decides remains, and the command says so", async () => {
  await put("busy", "1", "ada");
  await put("busy", "2", "bob");
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const running = new CliProcess(["resolve", bucket, "--url", `http://127.0.0.1:${door.port}`], { stdin });
  while (!running.err.includes("q quit")) await new Promise((resolve) => setImmediate(resolve));
  await put("busy", "3", "eve");
  stdin.end("A\nq\n");
  expect((await running.done).err).toContain("1 version arrived meanwhile and stays beside it");
  expect(await valueOf("busy")).toBe("siblings");
});

test("p postpones a key until tomorrow; without a terminal the command explains what to do", async () => {
  await put("late", "1", "ada");
  await put("late", "2", "bob");
  expect(await walk(["p"])).toContain("comes back tomorrow");
  expect(await walk([])).toContain("no key waits for a decision");
  expect(await new CliProcess(["resolve", bucket]).done).toMatchObject({ exit: 2 });
});
