// tier: more
/** Lists across an upgrade: a cursor leads on at any member, whichever release gave it (I562). */
import { expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import { useRelease } from "./releases.js";

const release = useRelease("cddfcbf4");
const release03 = useRelease("e7eaa80e");
const cluster = useCluster({ program: release.program });

interface Page {
  readonly keys: string[];
  readonly sorts?: string[];
  readonly cursor: string | null;
}

const named = (length: number): string[] => Array.from({ length }, (_, at) => `k${at}`);
const namesIn = ({ keys, sorts }: Page): string[] => keys.map((key, at) => key + (sorts?.[at] ?? ""));
const pageOf = (at: number, list: string, cursor = ""): Promise<Page> =>
  cluster()
    .node(at % 3)
    .http.json<Page>(`/v1/kv/${list}&cursor=${cursor}`);

/** Asks each page of the next member. */
async function allFrom(first: Page, list: string): Promise<string[]> {
  const names = namesIn(first);
  for (let page = first, at = 0; page.cursor !== null; at++) {
    page = await pageOf(at, list, page.cursor);
    names.push(...namesIn(page));
  }
  return names.sort();
}

it("a list names each key once while its pages go through old and new members", async () => {
  const { http } = cluster().node(0);
  await http.put("/v1/buckets/ordered", JSON.stringify({ ordered: true }));
  await http.put("/v1/buckets/consistent", JSON.stringify({ consistency: "consistent" }));
  const items = named(5).flatMap((key) => named(7).map((sort) => [key, sort] as const));
  for (const [key, sort] of items) await http.put(`${kv("ordered", key)}?sort=${sort}`, "v");
  for (const bucket of ["plain", "consistent"]) {
    for (const key of named(30)) await http.put(kv(bucket, key), "v");
    for (const key of named(10)) await http.delete(kv(bucket, key));
  }
  const lists = Object.entries({
    "plain?limit=3": named(30).slice(10),
    "consistent?limit=3&prefix=k1": named(20).slice(10),
    "ordered?limit=1": named(5),
    "ordered?limit=3&items=true": items.map((item) => item.join("")),
  });
  const begun = await Promise.all(lists.map(([list]) => pageOf(0, list)));
  const expectLists = async (): Promise<void> => {
    for (const [at, [list, names]] of lists.entries())
      for (const first of [begun[at] as Page, await pageOf(0, list)])
        expect([list, await allFrom(first, list)]).toEqual([list, names.toSorted()]);
    for (const at of [0, 2]) {
      const { entries } = await cluster().node(at).http.json<{ entries: unknown[] }>("/v1/kv/consistent?values=true");
      expect(entries).toHaveLength(20);
    }
  };
  for (const program of [release03.program, undefined]) {
    for (const node of cluster().nodes) {
      await node.stop();
      await node.start({ program });
      await cluster().settled();
      if (program === undefined) await expectLists();
    }
  }
  expect((await pageOf(0, "plain?limit=3")).cursor).toMatch(/^__8C.{7}__8B/);
}, 180_000);
