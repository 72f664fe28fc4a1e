/** HTTP, the commands and import report a merge rule that does not apply (I1482). */
import { afterAll, expect, test } from "vitest";
import { documentApi } from "../api/rest/document-api.js";
import { runCli, type CliSetup } from "./run-cli.js";

const logged: string[] = [];
const log = (_: string, event: string): void => void logged.push(event);
const { ask, url, close } = await documentApi(() => ({ log }) as object);
afterAll(close);
await ask("PUT", "buckets/polls", '{"merge":{"/wähl€n/*/votes":"sum"}}');

const GOOD = '{"wähl€n":[{"id":1,"votes":0}]}';
const BAD = '{"wähl€n":[{"votes":0}]}';
const kvorum = (line: string, setup?: CliSetup) => runCli([...line.split(" "), "--url", url], setup);

async function warningOf(method: string, path: string, type: string, body: string): Promise<string | null> {
  const response = await fetch(`${url}/v1/${path}`, {
    method,
    body,
    headers: { "content-type": `application/${type}` },
  });
  expect(response.ok, await response.text()).toBe(true);
  return response.headers.get("kvorum-warning");
}

test.each([
  ["PUT", "", "json"],
  ["PUT", "?siblings=document", "json"],
  ["PATCH", "", "merge-patch+json"],
  ["PATCH", "?siblings=document", "merge-patch+json"],
])("%s%s has the header, and the log has one line", async (method, query, type) => {
  const write = (body: string) => warningOf(method, `kv/polls/${crypto.randomUUID()}${query}`, type, body);
  expect(await write(GOOD)).toBeNull();
  expect(await write(BAD)).toMatch(/^the merge rule sum for "\/w\\u00e4hl\\u20acn.* add ids/);
  expect(logged.filter((event) => event === "merge rule does not apply")).toHaveLength(1);
});

test("a batch has it once", async () => {
  const operations = ["a", "b"].map((key) => ({
    op: "put",
    bucket: "polls",
    key,
    value: BAD,
    contentType: "application/json",
  }));
  const warning = await warningOf("POST", "batch", "json", JSON.stringify({ operations }));
  expect(warning?.match(/does not apply/g)).toHaveLength(1);
});

test("put and import print it once, and succeed", async () => {
  await ask("PUT", "buckets/plain", '{"merge":{"/o/*/votes":"sum"}}');
  const lines = ["a", "b"].map((key) => `{"key":"${key}","value":{"o":[{"votes":0}]}}\n`).join("");
  for (const { exit, err } of [await kvorum(`put polls k ${BAD}`), await kvorum("import plain -", { stdin: lines })]) {
    expect(exit, err).toBe(0);
    expect(err.match(/warning: the merge rule sum .* add ids/g)).toHaveLength(1);
  }
});
