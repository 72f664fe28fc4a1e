// tier: more
/** Release 0.5.0 takes two drags of cards with ids for a conflict. Its clients and members lose neither beside today's (I1470, I927). */
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useRelease } from "./releases.js";

interface Board {
  cards: { id: string }[];
  n: number;
}

const release = useRelease("0.5.0");
const current = useCluster({ count: 1 });
const older = useCluster({ count: 1, prefix: "older", program: release.program });

const board = (ids: string, n = 0): Board => ({ cards: Array.from(ids, (id) => ({ id })), n });

async function boardsAt(client: typeof today, peer: string): Promise<today.Documents<Board>> {
  const kv = await client.connect([peer], { timeout: 60_000 });
  onTestFinished(() => kv.close());
  return kv.documents<Board>("boards");
}

async function dragTwice(boards: today.Documents<Board>): Promise<void> {
  const { context } = await boards.put("k", board("abcdefgh"));
  for (const ids of ["cabdefgh", "abcdeghf"]) await boards.put("k", board(ids), { context, idempotencyKey: ids });
}

it("a write of its client keeps the move that this client has seen only in a conflict", async () => {
  const earlier = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
  const { peer } = current().node(0);
  const boards = await boardsAt(today, peer);
  const old = await boardsAt(earlier, peer);
  await dragTwice(boards);
  expect(await boards.get("k")).toMatchObject({ value: board("cabdeghf"), questions: [] });
  expect(await old.get("k")).toMatchObject({ value: board("abcdeghf"), questions: { length: 1 } });
  await old.update("k", (value) => ({ ...value, n: 1 }));
  for (const each of [boards, old])
    expect(await each.get("k")).toMatchObject({ value: board("cabdeghf", 1), questions: [] });
});

it("the moves that its member has recorded stay a conflict, through the writes of today's client", async () => {
  const boards = await boardsAt(today, older().node(0).peer);
  await dragTwice(boards);
  const { value, questions } = await boards.update("k", (shown) => ({ ...shown, n: 1 }));
  expect(value).toEqual(board("abcdeghf", 1));
  const orders = questions.flatMap(({ candidates }) => candidates.map((each) => (each.value as string[]).join("")));
  expect(orders).toEqual(["cabdefgh", "abcdeghf"]);
});
