/** What the tests of `kvorum restore --bucket` and `--table` share. */
import { expect } from "vitest";
import { jsonOf, type Envelope, type Http } from "./http.js";
import type { KvorumNode } from "./node.js";
import { kvorum } from "./program.js";

// oxlint-disable-next-line no-explicit-any -- each answer has another shape, and the tests look at few of its members
export type Answer = Record<string, any>;

export const JSON_TYPE = { "content-type": "application/json" };

/** The command's JSON document, with its exit code and messages. */
export async function run(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  call = kvorum,
): Promise<Answer> {
  const { code, stdout, stderr } = await call([...args, "--json"], { env, deadlineMs: 240_000 });
  return { ...(JSON.parse(stdout.toString()) as Answer), code, stderr };
}

export function expectDone(said: Answer, fields: object = {}): void {
  expect(said, said["stderr"]).toMatchObject({ code: 0, ...fields });
}

export async function configure(http: Http, bucket: string, settings: object): Promise<void> {
  const reply = await http.put(`/v1/buckets/${bucket}`, JSON.stringify(settings));
  expect(reply.status, reply.body.toString()).toBe(200);
}

/** Replaces the key's versions. */
export async function set(http: Http, path: string, value: unknown, headers: object = {}): Promise<void> {
  const reply = await http.put(path, JSON.stringify(value), { ...JSON_TYPE, "kvorum-context": "current", ...headers });
  expect(reply.status, reply.body.toString()).toBe(204);
}

export async function entriesOf(http: Http, bucket: string): Promise<(Envelope & { sort?: string })[]> {
  const all = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const page: Answer = await http.json(`/v1/kv/${bucket}?values=true${cursor && `&cursor=${cursor}`}`);
    all.push(...page["entries"]);
    cursor = page["cursor"];
  }
  return all;
}

/** All that a restore must bring back: the settings, and each key's values with their types and expiries. */
export async function contentOf(http: Http, bucket: string): Promise<Answer> {
  const keys = (await entriesOf(http, bucket)).map(({ key, sort = "", siblings }) => [
    `${key}/${sort}`,
    siblings.map(({ value, encoding, contentType, expires }) => ({ value, encoding, contentType, expires })),
  ]);
  return { settings: jsonOf(await http.get(`/v1/buckets/${bucket}`)), keys: Object.fromEntries(keys) };
}

export async function dynamodb(node: KvorumNode, operation: string, request: object): Promise<Answer> {
  const service = /Stream|Shard|Records/.test(operation) ? "DynamoDBStreams" : "DynamoDB";
  const headers = { "x-amz-target": `${service}_20120810.${operation}` };
  const answer = await fetch(node.dynamodb, { method: "POST", headers, body: JSON.stringify(request) });
  const text = await answer.text();
  expect(answer.status, text).toBe(200);
  return text === "" ? {} : (JSON.parse(text) as Answer);
}
