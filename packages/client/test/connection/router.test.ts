/** Which of a key's owners a client asks: the first one, unless that has many more pending requests than the next or has just refused one. */
import { afterEach, expect, test } from "vitest";
import { RawClient } from "@kvorum/client/internal";
import { FakeClock } from "../fake-clock.js";
import { got, putDone, startNodes, type FakeNode } from "../fake-node.js";

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const nothing = new Uint8Array();

async function connectedToThree(): Promise<{
  client: RawClient;
  nodes: FakeNode[];
  asked: [number, number, number];
  clock: FakeClock;
}> {
  const nodes = await startNodes(3);
  for (const node of nodes) cleanups.push(() => node.kill());
  const clock = new FakeClock();
  const client = await RawClient.connect(
    nodes.map(({ address }) => address),
    { clock },
  );
  cleanups.push(() => client.close());
  const asked: [number, number, number] = [0, 0, 0];
  nodes.forEach((node, place) => {
    node.behaviour = ({ reply }) => {
      asked[place] = (asked[place] as number) + 1;
      reply(got(nothing));
    };
  });
  return { client, nodes, asked, clock };
}

test("all requests for a key go to its first owner", async () => {
  const { client, asked } = await connectedToThree();
  await Promise.all(Array.from({ length: 16 }, () => client.get("b", "k")));
  expect(asked.toSorted((a, b) => a - b)).toEqual([0, 0, 16]);
});

test("a busy client fills the same owners first, and further ones when those are full", async () => {
  const { client, asked } = await connectedToThree();
  const read = (count: number, round: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, (_, i) => client.get("b", `k${round}-${i}`)));
  await read(40, 0);
  asked.fill(0);
  for (let round = 1; round <= 10; round++) await read(40, round);
  expect(asked.toSorted((a, b) => a - b)).toEqual([0, 80, 320]);
  asked.fill(0);
  await read(96, 0);
  expect(asked).toEqual([32, 32, 32]);
});

test("a slow owner gets few further requests while its earlier ones are pending; the others get them", async () => {
  const { client, nodes, asked } = await connectedToThree();
  await client.get("b", "k");
  const first = asked.indexOf(1);
  let slow = 0;
  (nodes[first] as FakeNode).behaviour = () => void slow++;
  for (let i = 0; i < 60; i++) void client.get("b", "k").catch(() => {});
  await expect.poll(() => asked[0] + asked[1] + asked[2] + slow).toBe(61);
  const taken = slow;
  expect(taken).toBeLessThan(50);
  for (let i = 0; i < 30; i++) await client.get("b", "k");
  expect(slow).toBe(taken);
});

test("a member that refuses requests at once does not get all of them, although none is pending there", async () => {
  const { client, nodes, asked, clock } = await connectedToThree();
  await client.get("b", "k");
  const first = asked.indexOf(1);
  let refused = 0;
  (nodes[first] as FakeNode).behaviour = ({ fail }) => {
    refused++;
    fail({ code: "overloaded" });
  };
  for (let i = 0; i < 30; i++) await client.get("b", "k").catch(() => {});
  expect(refused).toBe(1);
  clock.advance(100);
  for (let i = 0; i < 30; i++) await client.get("b", "k").catch(() => {});
  expect(refused).toBe(2);
  expect(asked[0] + asked[1] + asked[2]).toBe(1 + 58);
});

test("writes of one key that overlap go to one owner, however many they are", async () => {
  const { client, nodes } = await connectedToThree();
  const asked = new Set<FakeNode>();
  for (const node of nodes)
    node.behaviour = ({ reply }) => {
      asked.add(node);
      reply(putDone());
    };
  await Promise.all(Array.from({ length: 100 }, () => client.put("b", "k", nothing)));
  expect(asked.size).toBe(1);
});

test("all writes of a register go to its first owner, however many they are", async () => {
  const { client, nodes } = await connectedToThree();
  const asked = new Set<FakeNode>();
  for (const node of nodes) node.behaviour = ({ reply }) => (asked.add(node), reply(putDone()));
  await Promise.all(Array.from({ length: 200 }, () => client.put("b", "k", nothing, { consistent: true })));
  expect(asked.size).toBe(1);
});
