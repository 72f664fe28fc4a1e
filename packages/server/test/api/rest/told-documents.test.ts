/** Over HTTP, on the command line and in the inbox: raced deletes, the writers of candidates, and large merges. */
import { choiceOfDocument, isQuestion, rowsOf, writeBack } from "@kvorum/core/checks";
import { afterAll, describe, expect, test } from "vitest";
import { openPath } from "../../../src/api/rest/keys/schemas.js";
import { runCli } from "../../cli/run-cli.js";
import { contextOf, documentApi } from "./document-api.js";
import type { Answer } from "./harness.js";

const { ask, url, close } = await documentApi();
afterAll(close);

const kvorum = (line: string, stdin = "") => runCli([...line.split(" "), "--url", url], { stdin });
const json = ({ body }: Answer) => JSON.parse(body.toString());
const document = (path: string): string => `kv/${path}?siblings=document`;
const envelope = async (path: string) =>
  json(await ask("GET", document(path), undefined, { accept: "application/vnd.kvorum+json" }));
const patch = (path: string, body: object, type = "application/merge-patch+json") =>
  ask("PATCH", document(path), JSON.stringify(body), { "content-type": type, "kvorum-writer": "later" });
const decide = (path: string, body: object) => patch(path, body, "application/vnd.kvorum.decision+json");
const questions = ({ headers }: Answer) => headers["kvorum-questions"];

/** By the writer's name; null deletes. */
async function race(path: string, sides: Record<string, object | null>): Promise<void> {
  const seen = contextOf(await ask("PUT", document(path), '{"t":"old"}'));
  for (const [writer, side] of Object.entries(sides)) {
    const body = side === null ? undefined : JSON.stringify(side);
    const answer = await ask(side ? "PUT" : "DELETE", `kv/${path}`, body, { ...seen, "kvorum-writer": writer });
    expect(answer.status).toBe(204);
  }
}

describe("I920: a raced delete", () => {
  test("is a question of reads, lists and commands, but not of a plain merge", async () => {
    await race("reads/k", { office: null, till: { t: "new" } });
    const { paths, siblings } = await envelope("reads/k");
    expect(openPath.strict().array().parse(paths)).toEqual([
      {
        path: "",
        kind: "conflict",
        candidates: [
          { siblings: [], writer: "office", timestamp: expect.any(Number) },
          { siblings: [0], writer: "till", timestamp: siblings[0].timestamp, value: { t: "new" } },
        ],
      },
    ]);
    expect(questions(await ask("GET", document("reads/k")))).toBe("1");
    const batch = JSON.stringify({ operations: [{ op: "get", bucket: "reads", key: "k" }] });
    expect(json(await ask("POST", "batch?siblings=document", batch)).results).toMatchObject([{ paths }]);
    expect((await kvorum("entries reads --document")).out).toContain("(1 conflict: the whole value)");
    expect((await kvorum("get reads k --document")).err).toMatch(
      /\(shown\) or deleted\n +set by till at .*, or by office at /,
    );
    expect(await kvorum("get reads k --merge")).toMatchObject({ exit: 0, out: '{"t":"new"}' });
  });

  test("can be decided in the inbox for the merge of all changes", async () => {
    await race("inbox/k", { office: null, till: { t: "old", a: 1 }, phone: { t: "old", b: 1 } });
    const { context, siblings, reading } = json(await ask("GET", "conflicts/inbox/k"));
    const decision = { context, ...writeBack(siblings, choiceOfDocument(reading)!) };
    await ask("POST", "conflicts/inbox/k/resolve", JSON.stringify(decision));
    expect(await envelope("inbox/k")).toMatchObject({ merged: { t: "old", a: 1, b: 1 }, paths: [] });
  });

  test("stays through writes that go on from each other's answers, until a decision", async () => {
    await race("writes/k", { office: null, till: { t: "new" } });
    let last = await patch("writes/k", { n: 0 });
    for (const n of [1, 2]) {
      last = await ask("PUT", `${document("writes/k")}&rebase=true`, JSON.stringify({ n }), contextOf(last));
      expect([last.status, questions(last)]).toEqual([204, "1"]);
    }
    expect(json(await ask("GET", "conflicts/writes/k?reading=true")).reading.questions).toBe(1);
    expect(questions(await decide("writes/k", { "": { n: 2 } }))).toBe("0");
    await race("writes/gone", { office: null, till: { t: "new" } });
    expect(await decide("writes/gone", [[""]])).toMatchObject({ status: 204 });
    expect((await ask("GET", document("writes/gone"))).status).toBe(404);
  });
});

test("I921: a candidate names its writer and its time, also after later writes", async () => {
  await race("writers/k", { phone: { t: "a" }, laptop: { t: "b" } });
  const { siblings } = await envelope("writers/k");
  const candidates = siblings.map(({ origin: { writer }, timestamp }) => ({ writer, timestamp }));
  for (const n of [1, 2, 3]) {
    expect((await envelope("writers/k")).paths).toMatchObject([{ candidates }]);
    expect((await kvorum("get writers k --document")).err).toMatch(/set by laptop at .*, or by phone at /);
    const { merge } = json(await ask("GET", "conflicts/writers/k"));
    expect(rowsOf(merge.root).find(({ part }) => isQuestion(part))?.part.writers).toEqual(["phone", "laptop"]);
    await patch("writers/k", { n });
  }
});

describe("I922: two saves that merge to more than the limit", () => {
  const large = "x".repeat(600_000);
  const sides = { phone: { t: "a", a: large }, laptop: { t: "b", b: large } };

  test("are edited and decided as a document, but do not grow", async () => {
    await race("large/k", sides);
    const read = await patch("large/k", { n: 1 });
    const save = (more: object) =>
      ask("PUT", document("large/k"), JSON.stringify({ ...json(read), ...more }), contextOf(read));
    expect([(await save({ c: large })).status, (await save({ n: 2 })).status]).toEqual([413, 204]);
    const decided = await decide("large/k", { "/t": "a" });
    expect([questions(decided), json(decided).n]).toEqual(["0", 2]);
  });

  test("are resolved in the inbox, and that can be undone", async () => {
    await race("large/inbox", sides);
    expect((await kvorum('patch large inbox {"n":1} --document')).exit).toBe(0);
    const { context, state } = json(await ask("GET", "conflicts/large/inbox"));
    const resolve = (value: object) =>
      ask("POST", "conflicts/large/inbox/resolve", JSON.stringify({ context, state, value: JSON.stringify(value) }));
    expect((await resolve({ a: large.repeat(5) })).status).toBe(413);
    expect(json(await resolve({ t: "a", a: large, b: large }))).toMatchObject({ questions: 0 });
    expect((await kvorum("resolve large inbox --undo")).exit).toBe(0);
    expect((await kvorum("resolve large inbox --merge --prefer newest")).exit).toBe(0);
    expect(questions(await ask("GET", document("large/inbox")))).toBe("0");
  });
});
