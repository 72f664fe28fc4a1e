// tier: more
/** Requests within the limits neither end a node with a heap of 512 MB, nor block a key or other requests (I510 to I513). */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv, type Envelope, type Http, type Reply } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";

useProcesses("n1");

const cluster = useCluster({
  count: 1,
  flags: ["--request-timeout", "100s"],
  env: () => ({ NODE_OPTIONS: "--max-old-space-size=512" }),
});
const http = (): Http => cluster().node(0).http;
const post = (path: string, body: string): Promise<Reply> => http().send("POST", path, {}, body);
const patch = (target: string, body: string): Promise<Reply> =>
  http().send("PATCH", target, { "content-type": "application/merge-patch+json" }, body);
const fields = (count: number, n = 1): string =>
  `{${Array.from({ length: count }, (_, at) => `"f${at}":${n}`).join()}}`;

const INDENTED = JSON.stringify({ a: 1 }, null, 8);
const DEEP = `${'{"b":'.repeat(250)}[${"1,".repeat(400_000)}1]${"}".repeat(250)}`;

it.each(["consistent", "available"])(
  "a patch that indentation takes beyond the limit gets 413 in a bucket that is %s",
  async (consistency) => {
    await http().put(`/v1/buckets/${consistency}`, JSON.stringify({ consistency }));
    await http().put(kv(consistency, "k"), INDENTED);
    expect((await patch(kv(consistency, "k"), DEEP)).status).toBe(413);
    expect(jsonOf(await patch(kv(consistency, "k"), '{"a":2}'))).toEqual({ a: 2 });
  },
);

it("a merge of the same two is not indented", async () => {
  for (const value of [DEEP, INDENTED]) await http().put(kv("b", "indented"), value);
  const { status, body } = await http().get(`${kv("b", "indented")}?siblings=merge`);
  expect([status, body.length]).toEqual([200, DEEP.length + '"a":1,'.length]);
});

it("errors stay short", async () => {
  const bodies = [
    fields(300_000),
    fields(900),
    "[".repeat(4e6),
    `{"${"x".repeat(1e6)}":1}`,
    `{"keys":[${"1,".repeat(15_000)}1]}`,
  ];
  const replies = [
    await http().send("PATCH", kv("b", "k"), { "content-type": "application/vnd.kvorum.patch+json" }, bodies[3]),
  ];
  for (const path of ["/v1/batch", "/v1/transactions", "/v1/resolutions", "/v1/conflicts/b/k/resolve"])
    for (const body of bodies) replies.push(await post(path, body));
  expect(replies.map(({ status, body }) => [status, body.length < 1_500])).toEqual(replies.map(() => [400, true]));
});

it("other requests go on while a view and a merge wait for their worker", async () => {
  for (const n of [1, 2]) await http().put(kv("b", "wide"), fields(4_000, n));
  const asking = () =>
    Promise.all([http().get("/v1/conflicts/b/wide"), http().get(`${kv("b", "wide")}?siblings=merge`)]);
  const [view, merge] = await asking();
  expect([
    jsonOf<{ merge: { questions: number } }>(view).merge.questions,
    jsonOf<{ paths: [] }>(merge).paths.length,
  ]).toEqual([4_000, 4_000]);
  const { pid } = cluster().node(0);
  const workers = (readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? []).map(Number);
  // A further version, because the node has kept the merge of the first two.
  await http().put(kv("b", "wide"), fields(4_000, 3));
  let isAnswered = false;
  for (const worker of workers) process.kill(worker, "SIGSTOP");
  const again = asking().finally(() => (isAnswered = true));
  try {
    for (let n = 0; n < 10; n++) expect((await patch(kv("b", "other"), `{"n":${n}}`)).status).toBe(200);
    expect([(await http().get("/health/ready")).status, isAnswered]).toEqual([200, false]);
  } finally {
    for (const worker of workers) process.kill(worker, "SIGCONT");
  }
  expect((await again).map(({ status }) => status)).toEqual([200, 300]);
});

it("a conflict whose view would take gigabytes shows its versions, and can be resolved", async () => {
  for (const n of [1, 2]) await http().put(kv("b", "names"), `{"${"x".repeat(500_000)}":${fields(4_000, n)}}`);
  const { merge, siblings, context } = jsonOf<Envelope & { merge: unknown }>(await http().get("/v1/conflicts/b/names"));
  expect([merge, siblings.length]).toEqual([null, 2]);
  expect((await http().get(`${kv("b", "names")}?siblings=merge`)).status).toBe(413);
  expect((await post("/v1/conflicts/b/names/resolve", JSON.stringify({ context, value: "{}" }))).status).toBe(200);
});

it("a rule shows only so many bytes of its results", async () => {
  for (let at = 0; at < 36; at++) await http().put(kv("many", `k${at % 18}`), "x".repeat(at < 18 ? 1 : 1e6));
  const { results } = jsonOf<{ results: { omitted?: true }[] }>(
    await post("/v1/resolutions", '{"rule":"newest","bucket":"many","dryRun":true}'),
  );
  expect([results.length, results.filter(({ omitted }) => omitted).length]).toEqual([18, 2]);
});
