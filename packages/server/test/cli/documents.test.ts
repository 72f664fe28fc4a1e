/** The commands show and write documents, and print siblings for scripts. */
import { afterAll, expect, test } from "vitest";
import { documentApi, SHOWN, TODO } from "../api/rest/document-api.js";
import { CliProcess, runCli, type CliSetup } from "./run-cli.js";

const { ask, fork, url, close } = await documentApi();
afterAll(close);

const kvorum = (line: string, setup?: CliSetup) => runCli([...line.split(" "), "--url", url], setup);
const terminal = { terminal: true, env: { NO_COLOR: "1", COLUMNS: "120" } };
const question = expect.stringContaining('/title: "Soy milk" (shown) or "Oat milk"; it was "Milk"');
const LINE = `k\t${SHOWN}\t(1 conflict: /title)\n`;

test("get names the questions, and exits 0 only with the flag", async () => {
  await fork("get/k", ...TODO);
  expect(await kvorum("get get k --document")).toMatchObject({ exit: 0, out: SHOWN, err: question });
  expect(await kvorum("get get k --document --json")).toMatchObject({ exit: 0, out: expect.stringContaining(SHOWN) });
  expect(await kvorum("get get k")).toMatchObject({ exit: 4, out: expect.not.stringContaining(SHOWN), err: question });
  for (const text of ["one", "two"]) await kvorum(`put get text ${text} --blind`);
  for (const more of ["", " --json"]) expect((await kvorum(`get get text --document${more}`)).exit).toBe(4);
});

test("a patch writes beside a question, and a put without a context closes it, also from a file that Windows has saved", async () => {
  await fork("put/k", ...TODO);
  expect(await kvorum('patch put k {"n":3}')).toMatchObject({ exit: 4, err: expect.stringContaining("--document") });
  expect(await kvorum('patch put k {"n":3} --document')).toMatchObject({ exit: 0, json: { n: 3 }, err: question });
  expect((await kvorum("entries put --document")).out).toBe(LINE.replace(":2,", ":3,"));
  const stdin = '\ufeff{\r\n  "title": "Soy milk",\r\n  "n": 2,\r\n  "price": 2.50\r\n}\r\n';
  expect((await kvorum("put put k --document --json", { stdin })).json).toMatchObject({ questions: 0 });
  expect((await kvorum("put put k words --document")).exit).toBe(2);
  expect((await kvorum("entries put --document")).out).toBe(`k\t${SHOWN}\n`);
});

test("lists show documents at a terminal and with the flag", async () => {
  await ask("PUT", "buckets/items", '{"ordered":true}');
  await fork("items/a?sort=k", ...TODO);
  await fork("keys/k", ...TODO);
  for (const list of ["entries keys", "range items a"]) {
    expect((await kvorum(list)).out).toBe("k\t(2 siblings)\n");
    expect((await kvorum(`${list} --json`, terminal)).out).not.toContain("merged");
    expect((await kvorum(list, terminal)).out).toBe(LINE);
    expect((await kvorum(`${list} --document --json`)).out).toContain(`"merged":${SHOWN}`);
  }
});

test("an element is named by its title, unless another one has that too", async () => {
  const list = (who: string) => JSON.stringify(["Milk", "Tea", "Tea"].map((title, id) => ({ id, title, who })));
  await fork("titles/k", list(""), list("Ada"), list("Bob"));
  expect((await kvorum("entries titles --document")).out).toContain('(3 conflicts: /"Milk"/who, /id=1/who, /id=2/who)');
});

test("watch shows documents", async () => {
  await fork("watch/k", ...TODO);
  const watch = new CliProcess(["watch", "watch", "--document", "--limit", "1", "--url", url]);
  await expect.poll(() => watch.err, { timeout: 10_000 }).toContain("watching");
  await kvorum('patch watch k {"n":3} --document');
  expect((await watch.done).out).toBe(`put\t${LINE.replace(":2,", ":3,")}`);
});
