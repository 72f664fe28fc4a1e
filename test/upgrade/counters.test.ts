// tier: more
/** Clients of 0.2 and of today count together, and every put without a context sets the number (I628). */
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useRelease } from "./releases.js";

const release = useRelease("cddfcbf4");
const cluster = useCluster({ count: 1 });

it("adds up the updates of both releases, and no put", async () => {
  const { peer, http } = cluster().node(0);
  const open = async (client: typeof today) => {
    const kv = await client.connect([peer], { timeout: 60_000 });
    onTestFinished(() => kv.close());
    await kv.configure("b", { merge: { "/n": "sum" } });
    return kv.bucket("b", { codec: client.json<{ n: number }>(), resolve: client.resolvers.threeWay(), r: 1, w: 1 });
  };
  const old = await open((await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today);
  const current = await open(today);
  const plusOne = (value?: { n: number }) => ({ n: (value?.n ?? 0) + 1 });
  const race = (key: string) => old.update(key, async (value) => (await current.update(key, plusOne), plusOne(value)));

  await current.put("set", { n: 10 });
  for (const key of ["new", "set", "set", "set"]) await race(key);
  for (const reader of [old, current])
    expect([(await reader.get("new"))?.value, (await reader.get("set"))?.value]).toEqual([{ n: 2 }, { n: 16 }]);

  const put = (key: string, more = {}) =>
    http.put(`/v1/kv/b/${key}?w=1`, '{"n":12}', { "content-type": "application/json", ...more });
  const puts = {
    nothing: (key: string) => current.put(key, { n: 12 }, { context: null }),
    old: (key: string) => old.put(key, { n: 12 }),
    http: put,
    current: (key: string) => put(key, { "kvorum-context": "current" }),
  };
  for (const [key, set] of Object.entries(puts)) {
    await current.update(key, () => ({ n: 10 }));
    await current.update(key, async (value) => (await set(key), plusOne(value)));
    await expect(current.get(key), key).rejects.toMatchObject({
      paths: [{ candidates: [{ value: 12 }, { value: 11 }] }],
    });
  }
});
