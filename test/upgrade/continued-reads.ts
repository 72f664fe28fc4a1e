/** Watches, lists and finds that begin at one member and continue at others, whichever releases these run. */
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { send } from "./sites.mjs";

interface Page {
  readonly keys?: readonly string[];
  readonly entries?: readonly { readonly key: string }[];
  readonly cursor: string | null;
}

const BUCKET = "continued";
/** With four members, each lacks some of so many keys, and hears of those only from the others. */
const KEYS_EACH = 16;

/** Returns a function that writes further documents, and reads all of them in each way. */
export async function continuedReads(nodes: readonly KvorumNode[]): Promise<() => Promise<void>> {
  const at = (turn: number): KvorumNode => nodes[turn % nodes.length] as KvorumNode;
  await send(at(0).http.url, "PUT", `buckets/${BUCKET}`, { indexes: { byN: { paths: ["/n"] } } });
  const keys: string[] = [];

  async function pagesOf(path: string): Promise<string[]> {
    const found: string[] = [];
    for (let turn = 0, cursor: string | null = ""; cursor !== null; turn++) {
      const page: Page = await at(turn).http.json<Page>(`${path}&limit=5${cursor && `&cursor=${cursor}`}`);
      found.push(...(page.keys ?? page.entries?.map(({ key }) => key) ?? []));
      cursor = page.cursor;
    }
    return found;
  }

  return async () => {
    const stop = new AbortController();
    try {
      const begun = await Promise.all(nodes.map((node) => watchAt(node, stop.signal)));
      const added = Array.from({ length: KEYS_EACH }, (_, n) => `k${keys.length + n}`);
      for (const key of added)
        await send(at(keys.length).http.url, "PUT", `kv/${BUCKET}/${key}`, { n: keys.push(key) });
      const resumed = await Promise.all(
        begun.map(({ text }, turn) => watchAt(at(turn + 1), stop.signal, /id: (\S+)/.exec(text)?.[1])),
      );
      for (const stream of [...begun, ...resumed]) {
        await until("a watch has all changes", () => added.every((key) => stream.text.includes(`"key":"${key}"`)));
        expect(stream.text).not.toContain("event: reset");
      }
    } finally {
      stop.abort();
    }
    expect((await pagesOf(`/v1/kv/${BUCKET}?prefix=k`)).toSorted()).toEqual(keys.toSorted());
    for (const { name, http } of nodes) {
      await until(`${name} knows that all members have built the index`, async () => {
        const { indexes } = await http.json(`/v1/indexes/${BUCKET}?progress=true`);
        return indexes[0].ready && indexes[0].members.every(({ progress }) => progress === 1);
      });
    }
    // With `r=all`, a find needs the entries of both releases.
    expect(await pagesOf(`/v1/indexes/${BUCKET}/byN?r=all`)).toEqual(keys);
  };
}

/** The events of a watch, as text that grows. */
async function watchAt({ http }: KvorumNode, signal: AbortSignal, cursor = ""): Promise<{ text: string }> {
  const stream = { text: "" };
  const { body } = await fetch(`${http.url}/v1/watch/${BUCKET}?prefix=k${cursor && `&cursor=${cursor}`}`, { signal });
  const append = (chunk: string): void => void (stream.text += chunk);
  body
    ?.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: append }))
    .catch(() => {});
  await until("the watch is ready", () => stream.text.includes("data: {}"));
  return stream;
}
