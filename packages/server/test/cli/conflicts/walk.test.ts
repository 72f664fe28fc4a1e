// tier: more
/**
 * `kvorum resolve` without a key, at a terminal, on a real node in memory: it shows the conflicts, and a person
 * resolves them and undoes that.
 */
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { fail } from "@kvorum/core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { NodeKeys } from "../../../src/conflicts/node-keys.js";
import { NodeFailure } from "../../../src/base/node-failure.js";
import { serveRest, type Harness } from "../../api/rest/harness.js";
import { CliProcess } from "../run-cli.js";

let api: Harness;
let close: () => Promise<void>;
const folder = mkdtempSync(join(tmpdir(), "kvorum-walk-"));
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  api = await serveRest({}, 0, { node, primitives });
  close = stop;
});
afterAll(async () => {
  await api.api.close();
  await close();
  rmSync(folder, { recursive: true });
});

/** A bucket for each test, so that it has no conflicts of other tests. */
let bucket = "b0";
let tests = 0;
beforeEach(() => void (bucket = `b${++tests}`));
afterEach(() => void vi.restoreAllMocks());

async function put(
  key: string,
  value: string,
  writer: string,
  type = "application/json",
  expires?: number,
): Promise<void> {
  const headers = { "kvorum-writer": writer, "content-type": type, ...(expires && { "kvorum-expires": expires }) };
  expect((await api.ask("PUT", `/v1/kv/${bucket}/${key}`, { headers, body: value })).status).toBe(204);
}

const valueOf = async (key: string): Promise<string> => {
  const { status, body } = await api.ask("GET", `/v1/kv/${bucket}/${key}`);
  return status === 300 ? "siblings" : body.toString();
};

/** Runs the command with these answers to its questions. Returns everything that it printed. */
async function walk(
  answers: readonly string[],
  env: Readonly<Record<string, string>> = {},
  ...key: readonly string[]
): Promise<string> {
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const url = `http://127.0.0.1:${api.port}`;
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

/** Each writer replaces `base`, without knowing of the others. */
async function fork(
  key: string,
  base: string,
  sides: Readonly<Record<string, string>>,
  type = "application/json",
): Promise<void> {
  await put(key, base, "first", type);
  const context = String((await api.ask("GET", `/v1/kv/${bucket}/${key}`)).headers["kvorum-context"]);
  for (const [writer, body] of Object.entries(sides)) {
    const headers = { "kvorum-writer": writer, "content-type": type, "kvorum-context": context };
    await api.ask("PUT", `/v1/kv/${bucket}/${key}`, { headers, body });
  }
}

const cart = (status: string, ...lines: readonly string[]): string =>
  `{"status":"${status}","lines":[${lines.join()}]}`;
const line = (sku: string, qty = 1): string => `{"sku":"${sku}","qty":${qty}}`;

test("shows the value before and who changed what, and saves changes that do not conflict without a question", async () => {
  const web = cart("new", line("pen", 3));
  const phone = cart("new", line("pen"), line("lamp"));
  await fork("k", cart("new", line("pen")), { web, phone });
  expect(await walk([])).toMatch(/^1 key merges automatically.*\nno key waits for conflict resolution/);
  const said = await walk(["m", ""], {}, "--all");
  expect(said).toContain(`
  Before  ${cart("new", line("pen"))}

  In the result
   1  lines › pen › qty  A web    1 → 3
   2  lines › lamp       B phone  added ${line("lamp")}

  Result
    ${cart("new", line("pen", 3), line("lamp"))}
`);
  expect(await valueOf("k")).toBe(cart("new", line("pen", 3), line("lamp")));
});

test("m asks only about what both changed; a value can be typed, and a merged change can be overruled", async () => {
  await fork("k", cart("new", line("pen")), { web: cart("paid", line("pen", 3)), phone: cart("lost", line("pen")) });
  const said = await walk(["m", "= held", '= "held"', "1", "w", "", ""]);
  expect(said).toMatch(
    /1 conflict\n {3}2 {2}status {2}changed by A and B in different ways: A by web at .*, B by phone at .*\n {6}was {2}"new"\n {8}A {2}"paid"/,
  );
  expect(said).toMatch(/That is not JSON: an unexpected ".+" at line 1, column 1/);
  expect(await valueOf("k")).toBe(cart("held", line("pen")));
});

test("j joins lists without identities, and the result keeps its indentation", async () => {
  await put("cart", '{\n  "qty": 2,\n  "tags": ["new"]\n}\n', "phone");
  await put("cart", '{\n  "qty": 4,\n  "tags": ["gift"]\n}\n', "laptop");
  expect(await walk(["m", "B", "j", "", ""])).toContain("Both wrote without reading first.");
  expect(await valueOf("cart")).toBe('{\n  "qty": 4,\n  "tags": [\n    "new",\n    "gift"\n  ]\n}\n');
});

test("the changes of a text are picked one by one", async () => {
  await fork("k", "a\nb\nc\nd\ne", { mara: "A\nb\nours\nd\ne", cms: "a\nb\ntheirs\nd\nE" }, "text/plain");
  const said = await walk(["m", "j", "3", "= the end", "", ""]);
  expect(said).toContain("1  line 1  changed by A mara, and in the result");
  expect(said).toContain("2  line 3  question: changed by A and B");
  expect(await valueOf("k")).toBe("A\nb\nours\ntheirs\nd\nthe end");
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
  expect(said).toMatch(/Resolved before: .* took version A, .*, and this was undone\./);
  expect([await valueOf("one"), await valueOf("two")]).toEqual(['"bob"', "siblings"]);
});

test("a choice by --pick is in the history, and --undo takes it back; it then has nothing more to undo", async () => {
  for (const name of ["ada", "bob"]) await put("picked", `"${name}"`, name);
  const { headers } = await api.ask("GET", `/v1/kv/${bucket}/picked`);
  const context = String(headers["kvorum-context"]);
  const resolve = (...options: readonly string[]): CliProcess["done"] =>
    new CliProcess(["resolve", bucket, "picked", ...options, "--url", `http://127.0.0.1:${api.port}`]).done;
  expect((await resolve("--pick", "1", "--context", context)).err).toContain("resolved: 2 became one");
  const conflict = JSON.parse((await api.ask("GET", `/v1/conflicts/${bucket}/picked`)).body.toString()) as {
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
  expect(said).toMatch(/ {8}A {2}back in 14 days\n {19}\^\^\n {8}B {2}back in 30 days\n {19}\^\^\n {11}end/);
  expect(said).toContain("still contains the conflict markers");
  expect(await valueOf("page")).toBe("Title\nback in 14 days\nback in 30 days\nend\n");
});

/** An editor that runs this script of sed on the file. */
function sed(script: string): Record<string, string> {
  writeFileSync(join(folder, "script.sed"), script);
  return { EDITOR: `sed -i -f ${join(folder, "script.sed")}` };
}

const WITHOUT_B = "/^=======/,/^>>>>>>>/d\n/^<<<<<<</d\n";
const WITHOUT_A = "/^<<<<<<</,/^=======/d\n/^>>>>>>>/d\n";

test("the editor gets the merged value, in which only the questions are marked", async () => {
  await fork("k", '{"n":1,"note":"x"}', { web: '{"n":2}', phone: '{"n":1,"note":"y"}' });
  await walk(["e", ""], sed(`w ${join(folder, "draft")}\n/^|||||||/,/^>>>>>>>/d\n/^<<<<<<</d\n`));
  expect(readFileSync(join(folder, "draft"), "utf8")).toBe(
    '{\n  "n": 2,\n<<<<<<< A web\n||||||| before\n  "note": "x"\n=======\n  "note": "y"\n>>>>>>> B phone\n}\n',
  );
  expect(await valueOf("k")).toBe('{"n":2}');
});

test("elements have their titles, a letter keeps the last write of a document, and --questions lists what waits", async () => {
  const list = (who: string): string => JSON.stringify({ todos: [{ id: "7f3a", title: "Milk", who }] });
  await fork("k", list("none"), { web: list("Ada"), phone: list("Ben") });
  await fork("merges", "{}", { web: '{"a":1}', phone: '{"b":1}' });
  const headers = { "content-type": "application/merge-patch+json" };
  await api.ask("PATCH", `/v1/kv/${bucket}/k?siblings=document`, { headers, body: '{"n":1}' });
  const listed = await new CliProcess(["conflicts", bucket, "--questions", "--url", `http://127.0.0.1:${api.port}`], {})
    .done;
  expect(listed.err).toMatch(/^1 key waits for conflict resolution.*\n1 key merges automatically/);
  expect(await walk(["A", ""])).toContain("todos › Milk › who");
  expect(JSON.parse(await valueOf("k"))).toMatchObject({ todos: [{ who: "Ada" }], n: 1 });
});

test("leaving the editor without a change saves nothing by itself", async () => {
  await fork("k", "{}", { web: '{"a":1}', phone: '{"b":1}' });
  expect(await walk(["e", "q", "q"], { EDITOR: "true" }, "--all")).toContain("The file is unchanged");
  expect(await valueOf("k")).toBe("siblings");
});

test.each([
  ["a letter", ["B", ""]],
  ["each of its fields", ["m", "B", "", ""]],
  ["the editor", ["e", ""]],
])("a version that is chosen by %s keeps its bytes, its type and its expiry", async (_, answers) => {
  const expires = Date.now() + 3_600_000;
  await put("k", '{"n":1}', "ada");
  await put("k", '{"n": 2.50}', "bob", "application/price+json", expires);
  expect(await walk(answers, sed(WITHOUT_A), "k")).toMatch(/bob .*, expires /);
  const { body, headers } = await api.ask("GET", `/v1/kv/${bucket}/k`);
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
    "digits and the order of fields",
    "application/json",
    '{"b":1.10,"a":"é old","x":1,"e":[]}',
    '{"b":1.10,"a":"é new","x":1,"e":[]}',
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
  await new CliProcess(["resolve", bucket, "crlf", "--merge", "--url", `http://127.0.0.1:${api.port}`]).done;
  expect(await valueOf("crlf")).toBe('\uFEFF{\r\n  "a": 1,\r\n  "b": 2\r\n}\r\n');
  await put("empty", '{"tags":{},"more":{"x":1},"n":1}', "ada");
  await put("empty", '{"tags":{},"more":{},"n":2}', "bob");
  await walk(["m", "A", "1", "B", "", ""], {}, "empty");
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
  const running = new CliProcess(["resolve", bucket, "--url", `http://127.0.0.1:${api.port}`], { stdin });
  while (!running.err.includes("q quit")) await new Promise((resolve) => setImmediate(resolve));
  await put("busy", "3", "eve");
  stdin.end("A\nq\n");
  expect((await running.done).err).toContain("1 version arrived meanwhile and stays as concurrent");
  expect(await valueOf("busy")).toBe("siblings");
});

const unreached = (): Promise<never> =>
  Promise.reject(new NodeFailure(fail("quorum-not-met", "too few replicas answered").failure));

test("after an undo that fails, u tries it again and leaves the decision before it alone", async () => {
  for (const key of ["a", "b"]) for (const value of ["1", "2"]) await put(key, value, `writer${value}`);
  const writes = vi.spyOn(NodeKeys.prototype, "writeSiblings").mockImplementationOnce(unreached);
  expect(await walk(["B", "B", "u", "u", "q"])).toContain("too few replicas answered");
  const last = writes.mock.calls[0]?.[0].key ?? "";
  expect([await valueOf(last), await valueOf(last === "a" ? "b" : "a")]).toEqual(["siblings", "2"]);
});

test("a key that can't be read does not keep the person from the others", async () => {
  for (const key of ["a", "b"]) for (const value of ["1", "2"]) await put(key, value, `writer${value}`);
  const read = Reflect.get(NodeKeys.prototype, "read");
  let lost: string | undefined;
  vi.spyOn(NodeKeys.prototype, "read").mockImplementation(function (this: NodeKeys, name) {
    return name.bucket === bucket && name.key === (lost ??= name.key) ? unreached() : read.call(this, name);
  });
  expect(await walk(["B", ""])).toMatch(/is skipped: too few replicas answered[^]*1 key resolved/);
});

test("p postpones a key until tomorrow; without a terminal the command explains what to do", async () => {
  await put("late", "1", "ada");
  await put("late", "2", "bob");
  expect(await walk(["p"])).toContain("is postponed until tomorrow");
  expect(await walk([])).toContain("no key waits for conflict resolution");
  expect(await new CliProcess(["resolve", bucket]).done).toMatchObject({ exit: 2 });
});
