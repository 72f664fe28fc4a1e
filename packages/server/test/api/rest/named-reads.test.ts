/** Over HTTP, a save says which read it comes from, too (I1680, I1681, I1685, I1686). */
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { Kvorum, nodeTransport, stackOver, systemClock } from "@kvorum/client/internal";
import { defaultSettings, type Clock } from "@kvorum/core";
import type { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { RecentStates } from "../../../../core/src/node/replica/recent-states.js";
import { runCli } from "../../cli/run-cli.js";
import { contextOf, documentApi } from "./document-api.js";

let aheadMs = 0;
const later = (ms: number): void => void (aheadMs += ms);
/** A clock that tests can set forward, and with which tombstones are garbage collected without delay. */
const clock: Clock = {
  ...systemClock,
  wallMs: () => systemClock.wallMs() + aheadMs,
  monotonicMs: () => systemClock.monotonicMs() + aheadMs,
  after: (ms, ...rest) => systemClock.after(ms === defaultSettings.reapIntervalMs ? 50 : ms, ...rest),
};

let memory: Awaited<ReturnType<typeof memoryNode>>;
const { ask, url, close } = await documentApi((made) => {
  memory = made;
  return {};
}, clock);
afterAll(close);
afterEach(() => void vi.restoreAllMocks());
await ask("PUT", "buckets/s", '{"merge":{"/n":"sum","/roles":"set"},"indexes":{"byN":{"paths":["/n"]}}}');

const SAVE = { "content-type": "application/vnd.kvorum.save+json" };
const ENVELOPE = { accept: "application/vnd.kvorum+json" };
const MERGE_PATCH = "application/merge-patch+json";
const USED = { status: 409, type: "urn:kvorum:context-used", effect: "none" };

let count = 0;
async function started(value = '{"n":100}'): Promise<{ key: string; at: string }> {
  const key = `k${++count}-`;
  const at = `kv/s/${key}?siblings=document`;
  await ask("PUT", at, value);
  return { key, at };
}

async function shown(at: string): Promise<[unknown, string[]]> {
  const { merged, paths } = (await ask("GET", at, "", ENVELOPE)).json();
  return [merged, (paths as { path: string }[]).map(({ path }) => path)];
}

async function batch(operation: object): Promise<{ context: string }> {
  const body = JSON.stringify({ operations: [{ bucket: "s", ...operation }] });
  return ((await ask("POST", "batch?siblings=document", body)).json()["results"] as never[])[0]!;
}

/** The contexts that two watchers of the key get for one change. */
async function watched(key: string, at: string): Promise<string[]> {
  const open = async () => {
    const { body } = await fetch(`${url}/v1/watch/s?siblings=document&key=${key}`);
    return body!.pipeThrough(new TextDecoderStream()).getReader();
  };
  const until = async (reader: Awaited<ReturnType<typeof open>>, pattern: RegExp): Promise<string> => {
    for (let text = ""; ; text += (await reader.read()).value) if (pattern.test(text)) return pattern.exec(text)![1]!;
  };
  const readers = [await open(), await open()];
  for (const reader of readers) await until(reader, /(ready)/);
  await ask("PUT", at, '{"n":100}');
  const contexts = await Promise.all(readers.map((reader) => until(reader, /"context":"(.*?)"/)));
  for (const reader of readers) await reader.cancel();
  return contexts;
}

describe("I1680, I1681", () => {
  const listed = async (path: string, key: string): Promise<string> =>
    ((await ask("GET", path)).json()["entries"] as { key: string; context: string }[]).find((each) => each.key === key)!
      .context;
  const twice = async (read: () => Promise<unknown>): Promise<unknown[]> => [await read(), await read()];
  const sources: Record<string, (key: string, at: string) => Promise<unknown[]>> = {
    get: (_, at) => twice(async () => (await ask("GET", at)).headers["kvorum-context"]),
    envelope: (_, at) => twice(async () => (await ask("GET", at, "", ENVELOPE)).json()["context"]),
    batch: (key) => twice(async () => (await batch({ op: "get", key })).context),
    entries: (key) => twice(() => listed(`kv/s?values=true&siblings=document&prefix=${key}`, key)),
    find: (key) => twice(() => listed("indexes/s/byN?siblings=document", key)),
    inbox: (key) => twice(async () => (await ask("GET", `conflicts/s/${key}`)).json()["context"]),
    command: (key) => twice(async () => (await runCli(["get", "s", key, "--only-context", "--url", url])).out.trim()),
    watch: watched,
  };

  test.each(Object.entries(sources))("the context from %s names its read", async (_, source) => {
    const { key, at } = await started();
    const [ada, bob] = await source(key, at);
    const save = (context: unknown, body: string, more = {}) =>
      ask("PUT", at, body, { "kvorum-context": context, ...more });
    await Promise.all([save(ada, '{"n":70}'), save(ada, '{ "n": 70 }', { "kvorum-attempt": "1" })]);
    expect((await save(ada, '{"base":{"n":100},"value":{"n":70}}', SAVE)).status).toBe(204);
    expect(await batch({ op: "put", key, value: '{"n":70}', context: ada })).toMatchObject({ status: 204 });
    expect((await save(ada, '{"n":60}')).json()).toMatchObject(USED);
    expect(await shown(at)).toEqual([{ n: 70 }, []]);
    await save(bob, '{"n":70}');
    expect(await shown(at)).toEqual([{ n: 40 }, []]);
  });

  test("a save applies once through the client, HTTP, the command line and the console", async () => {
    const { key, at } = await started();
    const kv = new Kvorum(stackOver(nodeTransport({ ...memory, timeoutMs: 60_000 }), undefined), {});
    const { context } = (await kv.documents("s").get(key))!;
    const command = (value: string) =>
      runCli(["put", "s", key, value, "--document", "--context", context, "--url", url]);
    await kv.documents("s").put(key, { n: 70 }, { context });
    expect((await ask("PUT", at, '{"n":70}', { "kvorum-context": context })).status).toBe(204);
    expect((await command('{"n":70}\n')).exit).toBe(0);
    expect((await command('{"n":60}')).err).toContain("the first save returned");
    expect(await shown(at)).toEqual([{ n: 70 }, []]);
  });

  test("the console's save applies once, and can be undone", async () => {
    const { key, at } = await started();
    const { context, state } = (await ask("GET", `conflicts/s/${key}?reading=true`)).json();
    const save = (value: string) =>
      ask("POST", `conflicts/s/${key}/resolve`, JSON.stringify({ context, state, value, document: true }));
    const answers = [...(await Promise.all([save('{"n":70}'), save('{"n":70}')])), await save('{"n":70}')];
    const ids = new Set(answers.map((each) => (each.json()["resolution"] as { id: string }).id));
    expect((await save('{"n":60}')).json()).toMatchObject(USED);
    expect([ids.size, await shown(at)]).toEqual([1, [{ n: 70 }, []]]);
    await ask("POST", `conflicts/s/${key}/undo`, JSON.stringify({ resolution: [...ids][0] }));
    expect(await shown(at)).toEqual([{ n: 100 }, []]);
  });

  test("a repeated update applies once, and a different one is stale", async () => {
    const { at } = await started();
    const seen = contextOf(await ask("GET", at));
    const statuses = [];
    for (const n of [99, 99, 98]) statuses.push((await ask("PUT", `${at}&rebase=true`, `{"n":${n}}`, seen)).status);
    expect([statuses, await shown(at)]).toEqual([
      [204, 204, 412],
      [{ n: 99 }, []],
    ]);
  });

  test("a creation with the context of a 404 applies once", async () => {
    const at = "kv/s/new?siblings=document";
    const ada = contextOf(await ask("GET", at));
    const bob = contextOf(await ask("GET", at));
    for (const seen of [ada, ada, bob])
      await ask("PUT", at, '{"base":{"n":10},"value":{"n":11}}', { ...SAVE, ...seen });
    expect(await shown(at)).toEqual([{ n: 12 }, []]);
  });

  test("an hour later, a resend still applies once, and a different save still fails", async () => {
    const { at } = await started();
    const seen = contextOf(await ask("GET", at));
    await ask("PUT", at, '{"n":70}', seen);
    later(3_600_000);
    expect((await ask("PUT", at, '{"n":60}', seen)).json()).toMatchObject(USED);
    for (const title of "abcd") await ask("PATCH", at, `{"title":"${title}"}`, { "content-type": MERGE_PATCH });
    expect((await ask("PUT", at, '{"n":70}', seen)).status).toBe(204);
    expect(await shown(at)).toEqual([{ n: 70, title: "d" }, []]);
  });

  test("the next save after one that was applied to its base needs a base too", async () => {
    const { at } = await started();
    const seen = contextOf(await ask("GET", at));
    vi.spyOn(RecentStates.prototype, "of").mockImplementation(function* () {});
    await ask("PUT", at, '{"n":50}');
    const next = contextOf(await ask("PUT", at, '{"base":{"n":100},"value":{"n":99}}', { ...SAVE, ...seen }));
    expect((await ask("PUT", at, '{"n":98}', next)).json()).toMatchObject({ status: 400 });
    expect(await shown(at)).toEqual([{ n: 49 }, []]);
  });

  test("in a batch, a context of null replaces nothing", async () => {
    const { key, at } = await started('{"a":1}');
    await batch({ op: "put", key, value: '{"b":1}', context: null });
    await batch({ op: "delete", key, context: null });
    expect(await shown(at)).toEqual([{ a: 1, b: 1 }, []]);
  });
});

describe("I1685: after a deleted document's tombstone is gone", () => {
  async function removed(key: string): Promise<void> {
    const trace = async () => (await ask("GET", `kv/s/${key}?local=true`)).headers["kvorum-context"];
    await expect.poll(trace, { timeout: 60_000 }).toBeUndefined();
  }

  test.each(["plain", "base", "console"])(
    "a form's save conflicts with the delete: %s",
    async (way) => {
      const { key, at } = await started('{"a":1}');
      const { context, state } = (await ask("GET", `conflicts/s/${key}?reading=true`)).json();
      const seen = { "kvorum-context": context };
      await ask("DELETE", at);
      await removed(key);
      expect((await ask("PUT", `${at}&rebase=true`, '{"a":3}', { ...seen, "idempotency-key": key })).status).toBe(412);
      if (way === "plain") await ask("PUT", at, '{"a":2}', seen);
      else if (way === "base") await ask("PUT", at, '{"base":{"a":1},"value":{"a":2}}', { ...SAVE, ...seen });
      else
        await ask(
          "POST",
          `conflicts/s/${key}/resolve`,
          JSON.stringify({ context, state, value: '{"a":2}', document: true }),
        );
      expect(await shown(at)).toEqual([{ a: 2 }, [""]]);
      await ask("PATCH", at, '[[""]]', { "content-type": "application/vnd.kvorum.decision+json" });
      expect((await ask("GET", at)).status).toBe(404);
    },
    90_000,
  );

  test("a writer who had seen the delete creates the document", async () => {
    const { key, at } = await started('{"a":1}');
    const seen = [contextOf(await ask("DELETE", at)), contextOf(await ask("GET", at))];
    await removed(key);
    for (const each of seen) await ask("PUT", at, '{"base":{"n":10},"value":{"n":11}}', { ...SAVE, ...each });
    expect(await shown(at)).toEqual([{ n: 12 }, []]);
  }, 90_000);
});

describe("I1686: a plain put without a context over a document", () => {
  test.each([
    ['{"name":"Ada","role":"admin"}', '{"name":"Bob"}', ""],
    ['{"user":{"name":"Ada","role":"admin"}}', '{"user":{"name":"Ada"}}', "/user"],
    ['{"roles":["admin","user"]}', '{"roles":["user"]}', "/roles"],
    ['{"roles":[],"keys":[{"id":"admin"},{"id":"b"}]}', '{"roles":[],"keys":[{"id":"b"}]}', "/keys"],
  ])("%s and %s conflict, also after the next write", async (document, put, path) => {
    const { key, at } = await started(document);
    await ask("PUT", `kv/s/${key}`, put);
    expect(await shown(at)).toEqual([JSON.parse(put), [path]]);
    await ask("PATCH", at, '{"seen":true}', { "content-type": MERGE_PATCH });
    expect((await shown(at))[0]).toEqual({ ...JSON.parse(put), seen: true });
  });
});
