/** What the command line and HTTP say about a mistyped bucket, broken JSON, and a delete that raced an edit. On a real node in memory. */
import { coloursFor } from "../../src/terminal/output.js";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { conflict } from "../../src/api/rest/conflicts/schemas.js";
import { dialogView, wholeVersions } from "../../src/cli/conflicts/compare.js";
import type { Conflict } from "../../src/cli/conflicts/inbox-api.js";
import { documentApi } from "../api/rest/document-api.js";
import { CliProcess, runCli } from "./run-cli.js";

let conflictsInMetrics: () => number;
const { ask, url, close } = await documentApi(({ node }) => {
  conflictsInMetrics = () => node.stats().conflicts;
  return {};
});
afterAll(close);

const kvorum = (line: string) => runCli([...line.split(" "), "--url", url]);
const json = async (...request: Parameters<typeof ask>) => JSON.parse((await ask(...request)).body.toString());

describe("I1243: a mistyped bucket", () => {
  const NOTE = "no bucket itmes is known; did you mean items?";
  beforeAll(async () => void (await kvorum("put items lamp 1")));

  test.each([
    ["bucket itmes", 0],
    ["bucket itmes --json", 0],
    ["bucket itmes --delete", 0],
    ["keys itmes", 0],
    ["entries itmes --json", 0],
    ["range itmes lamp", 2],
    ["find itmes byName", 3],
    ["conflicts itmes", 0],
    ["export itmes", 0],
    ["explain itmes lamp", 0],
    ["history itmes lamp", 0],
    ["get itmes lamp", 3],
    ["delete itmes lamp", 0],
    ["resolve itmes lamp --merge", 3],
  ])("%s says so, and keeps its exit code", async (line, exit) => {
    const run = await kvorum(line);
    expect(run).toMatchObject({ exit, err: expect.stringContaining(NOTE) });
    if (exit !== 0) expect(run.err).toMatch(/^[^\n]+\n$/);
  });

  test("watch says so before it waits", async () => {
    const watch = new CliProcess(["watch", "itmes", "--url", url]);
    await expect.poll(() => watch.err, { timeout: 20_000 }).toContain("watching");
    watch.signals.send();
    expect((await watch.done).err).toContain(NOTE);
  });

  test("a bucket with keys or settings is known, and new settings only mention a similar name", async () => {
    expect((await kvorum("bucket unrelated --ttl 1h")).err).toBe("");
    for (const line of ["bucket items", "get items desk", "keys unrelated"])
      expect((await kvorum(line)).err).not.toContain("known");
    expect((await kvorum("bucket itemz --ttl 1h")).err).toContain("did you mean items?");
  });
});

describe("I1244: a body that is not JSON", () => {
  const COMMA = ['{\n  "ttl": 60,\n}', 'a comma before "}" at line 2, column 12'] as const;

  test.each([
    ["PUT", "buckets/b"],
    ["POST", "batch"],
    ["POST", "transactions"],
    ["PATCH", "kv/b/k"],
    ["PUT", "kv/b/k?siblings=document"],
    ["POST", "conflicts/b/k/resolve"],
  ])("%s %s names the place", async (method, path) => {
    const headers = { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" };
    expect(await json(method, path, COMMA[0], headers)).toMatchObject({
      status: 400,
      detail: expect.stringContaining(COMMA[1]),
    });
  });

  test.each([
    ['{"merge":[1,]}', 'a comma before "]" at line 1, column 12'],
    ["{'ttl':60}", `an unexpected "'" at line 1, column 2`],
    ['{"ttl":60 "r":1}', 'an unexpected "\\"" at line 1, column 11'],
    ['{"ttl":060}', 'an unexpected "6" at line 1, column 9'],
    ['{"r":quorum}', 'an unexpected "q" at line 1, column 6'],
    ['{"r":"a\nb"}', 'an unexpected "\\n" at line 1, column 8'],
    ['\ufeff{"ttl":60}}', 'an unexpected "}" at line 1, column 11'],
    ['{"ttl":NaN}', "an unexpected NaN at line 1, column 8 (JSON has only finite numbers"],
    ['{"ttl":60', "an unexpected end at line 1, column 10"],
    [`{"a":"${"x".repeat(40_000)}",\r\n"b":[1,,2]}`, 'an unexpected "," at line 2, column 8'],
  ])("case %#", async (body, place) => expect((await json("PUT", "buckets/b", body)).detail).toContain(place));

  test.each(["put b k --document", "patch b k", "transaction"])("I1633: %s names the cause", async (line) => {
    const { err } = await runCli([...line.split(" "), "--url", url], { stdin: '{\n"a": NaN}' });
    expect(err).toContain("NaN at line 2, column 6");
  });
});

describe("I1245: a delete that raced an edit", () => {
  const race = async (key: string, before: string, edit: string): Promise<void> => {
    await runCli(["put", "raced", key, before, "--url", url]);
    const context = (await kvorum(`get raced ${key} --only-context`)).out.trim();
    await runCli(["put", "raced", key, edit, "--context", context, "--url", url]);
    await kvorum(`delete raced ${key} --context ${context}`);
  };
  beforeAll(async () => {
    await race("lamp", '{"name":"lamp","price":10,"sale":true}', '{"name":"lamp","price":12,"note":"new"}');
    await race("text", "one\n", "two\n");
  });

  test("is counted by risk, the metric and the list alike", async () => {
    expect((await kvorum("risk --json")).json).toMatchObject({ conflicts: 2, undecided: 2 });
    expect(conflictsInMetrics()).toBe(2);
    expect((await kvorum("conflicts --json")).json).toMatchObject({ total: 2 });
    expect((await kvorum("conflicts")).out).toMatch(/raced +lamp +1\+delete/);
    expect((await kvorum("conflicts --no-deletes --json")).json).toMatchObject({ total: 0 });
  });

  test.each(["--merge", "--merge --prefer newest", "--merge --json"])("resolve %s exits with 4", async (way) => {
    expect(await kvorum(`resolve raced lamp ${way}`)).toMatchObject({
      exit: 4,
      err: expect.stringContaining("--pick delete"),
    });
  });

  test("tells what the edit has changed", async () => {
    const changedIn = async (key: string) =>
      conflict.parse(await json("GET", `conflicts/raced/${key}`)).siblings.map(({ edits }) => edits);
    const [edit, deletion] = await changedIn("lamp");
    expect(deletion).toBeUndefined();
    expect(edit?.toSorted((a, b) => a.path.localeCompare(b.path))).toEqual([
      { path: "/note", before: null, value: '"new"' },
      { path: "/price", value: "12" },
    ]);
    expect((await changedIn("text"))[0]).toMatchObject([{ path: "", value: '"two\\n"' }]);
  });

  test("the dialog at a terminal shows those changes", async () => {
    const shown = (await json("GET", "conflicts/raced/lamp")) as Conflict;
    const text = wholeVersions(shown, dialogView(coloursFor({ isTTY: false }, {}), 80));
    for (const change of ["/price: changed to 12", '/note: added "new"']) expect(text).toContain(change);
  });
});
