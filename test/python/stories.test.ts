// tier: more
/** The same stories end the same in TypeScript, in Python and with one writer of each, also while a node is killed or hangs (I1610). */
import { expect, it, onTestFinished } from "vitest";
import { isLong } from "../../packages/core/test/counts.js";
import { useCluster } from "../support/cluster.js";
import { useProcesses } from "../support/node-host.js";
import type { KvorumNode } from "../support/node.js";
import { writers, type Language, type Writer } from "./writers.js";

useProcesses();

const cluster = useCluster();

/** Each story waits in the middle, in `meanwhile`, until the fault has begun. */
type Story = (ada: Writer, bob: Writer, bucket: string, meanwhile: () => Promise<void>) => Promise<unknown>;

/** Several keys, so that the faulty node is the first replica of some. */
const KEYS = ["a", "b", "c", "d", "e", "f"];
const both = (ada: Writer, bob: Writer, step: (writer: Writer) => Promise<unknown>): Promise<unknown> =>
  Promise.all([step(ada), step(bob)]);

const stories: Record<string, { readonly play: Story; readonly ends: unknown }> = {
  cart: {
    async play(ada, bob, bucket, meanwhile) {
      await both(ada, bob, (writer) => writer.open(bucket, { initial: {}, merge: { "/*": "sum" } }));
      await both(ada, bob, (writer) => writer.update("cart", "pen", 1));
      await both(ada, bob, (writer) => writer.read("cart"));
      await ada.save("cart", { pen: 3 });
      await meanwhile();
      await bob.save("cart", { pen: 3, lamp: 1 });
      await both(ada, bob, (writer) => writer.update("cart", "ink", 2));
      return ada.read("cart");
    },
    ends: { value: { pen: 4, lamp: 1, ink: 4 }, conflicts: [] },
  },
  counters: {
    async play(ada, bob, bucket, meanwhile) {
      await both(ada, bob, (writer) => writer.open(bucket, { initial: { seats: 100 }, merge: { "/seats": "sum" } }));
      await both(ada, bob, (writer) => writer.update("a", "seats", 0));
      await meanwhile();
      const seats = [];
      for (const key of KEYS) {
        await Promise.all([ada.increment(key, "seats", -1), bob.update(key, "seats", -1)]);
        await both(ada, bob, (writer) => writer.update(key, "seats", -1));
        seats.push((await bob.read(key))?.value["seats"]);
      }
      return seats;
    },
    ends: KEYS.map(() => 96),
  },
  form: {
    async play(ada, bob, bucket, meanwhile) {
      await both(ada, bob, (writer) => writer.open(bucket, {}));
      await ada.save("form", { title: "Trip", items: ["book"] });
      await both(ada, bob, (writer) => writer.read("form"));
      await bob.save("form", { title: "Milan", items: ["book", "pen"] });
      await meanwhile();
      await ada.save("form", { title: "Rome", items: ["lamp", "book"] });
      const { conflicts } = (await bob.read("form")) ?? {};
      await bob.decide("form", "/title", "Milan");
      return [conflicts, await ada.read("form")];
    },
    ends: [
      [["/title", { ada: "Rome", bob: "Milan" }]],
      { value: { title: "Milan", items: ["lamp", "book", "pen"] }, conflicts: [] },
    ],
  },
  transfers: {
    async play(ada, bob, bucket, meanwhile) {
      await both(ada, bob, (writer) => writer.transfer(bucket, 1));
      await meanwhile();
      for (const amount of [10, 100]) await both(ada, bob, (writer) => writer.transfer(bucket, amount));
      return bob.transfer(bucket, 0);
    },
    ends: [-222, 222],
  },
  pages: {
    async play(ada, bob, bucket, meanwhile) {
      await both(ada, bob, (writer) => writer.open(bucket, { indexes: { byN: { paths: ["/n"] } } }));
      await ada.load([5, 3, 1, 4, 2]);
      const [first, cursor] = await ada.page(2, null);
      await meanwhile();
      return [first, (await bob.page(5, cursor))[0]];
    },
    ends: [
      ["k1", "k2"],
      ["k3", "k4", "k5"],
    ],
  },
  model: {
    async play(ada, bob, bucket, meanwhile) {
      await both(ada, bob, (writer) => writer.open(bucket, { merge: { "/stock": "sum", "/credits": "sum" } }));
      await ada.save("lamp", { count: 5, tier: 2 });
      await both(ada, bob, (writer) => writer.migrate());
      await both(ada, bob, (writer) => writer.read("lamp"));
      await ada.save("lamp", { stock: 4, credits: 99 });
      await meanwhile();
      await bob.save("lamp", { stock: 5, credits: 99 });
      await bob.open(bucket, {});
      return bob.read("lamp");
    },
    ends: { value: { stock: 4, credits: 98, tier: 2 }, conflicts: [] },
  },
  watch: {
    async play(ada, bob, bucket, meanwhile) {
      await both(ada, bob, (writer) => writer.open(bucket, {}));
      await ada.watch();
      await bob.save("before", { n: 1 });
      await ada.follow("before", { n: 1 });
      await meanwhile();
      for (const key of KEYS) await bob.save(key, { n: 2 });
      await bob.delete("before");
      for (const key of KEYS) await ada.follow(key, { n: 2 });
      return ada.follow("before", null);
    },
    ends: { before: null, ...Object.fromEntries(KEYS.map((key) => [key, { n: 2 }])) },
  },
};

const casts: readonly (readonly [Language, Language])[] = [
  ["typescript", "typescript"],
  ["python", "python"],
  ["typescript", "python"],
  ["python", "typescript"],
];

/** Each Python writer is a process. So in a short run the casts take turns, and each story still gets all of them. */
const castsOf = (turn: number): typeof casts => casts.filter((_, at) => isLong || at === turn % casts.length);

/** The first node is the one that the Python writers use. Each fault returns how to end it. */
const faults: Record<string, (nodes: readonly KvorumNode[]) => Promise<() => unknown>> = {
  "all nodes are healthy": async () => () => {},
  "all nodes restart, one after the other": async (nodes) => {
    for (const node of nodes) {
      await node.stop();
      await node.start();
      await cluster().settled();
    }
    return () => {};
  },
  "a node is killed": async ([node]) => {
    await node?.kill();
    return () => node?.start();
  },
  "a node hangs": async ([node]) => {
    process.kill(Number(node?.pid), "SIGSTOP");
    return () => process.kill(Number(node?.pid), "SIGCONT");
  },
};

it.for(Object.entries(faults).map(([name, begin], round) => ({ name, begin, round })))(
  "I1610: the stories end the same in each language while $name",
  async ({ begin, round }) => {
    const { nodes } = cluster();
    await cluster().settled();
    const plays = Object.entries(stories).flatMap(([story, { play, ends }], at) =>
      castsOf(at + round).map((cast) => ({ story, play, ends, cast })),
    );
    const meanwhile = barrier(plays.length, async () => {
      const end = await begin(nodes);
      onTestFinished(async () => void (await end()));
    });
    const results = plays.map(async ({ story, play, cast: [first, second] }) => {
      const [ada, bob] = await Promise.all([writers[first](nodes, "ada"), writers[second](nodes, "bob")]);
      onTestFinished(async () => void (await both(ada, bob, (writer) => writer.close())));
      return [story, first, second, await play(ada, bob, `${story}-${first}-${second}-${round}`, meanwhile)];
    });
    expect(await Promise.all(results)).toEqual(plays.map(({ story, cast, ends }) => [story, ...cast, ends]));
  },
);

it("I1782: Python's update gets its turn while two TypeScript clients keep updating the document", async () => {
  const { nodes } = cluster();
  await cluster().settled();
  const [python, ...others] = await Promise.all([
    writers.python(nodes, "py"),
    writers.typescript(nodes, "a"),
    writers.typescript(nodes, "b"),
  ]);
  onTestFinished(async () => void (await Promise.all([python, ...others].map((writer) => writer.close()))));
  for (const writer of [python, ...others]) await writer.open("busy", { initial: {}, merge: { "/*": "sum" } });
  const over = new AbortController();
  const busy = others.map(async (writer) => {
    while (!over.signal.aborted) await writer.update("k", "theirs", 1);
  });
  for (let count = 0; count < 20; count++) await python.update("k", "own", 1);
  over.abort();
  await Promise.all(busy);
  expect((await python.read("k"))?.value["own"]).toBe(20);
});

/** The result makes its callers wait until `count` of them have come, and `action` has then finished. */
function barrier(count: number, action: () => Promise<void>): () => Promise<void> {
  let open: () => void;
  const passed = new Promise<void>((resolve) => (open = resolve)).then(action);
  return () => {
    if (--count === 0) open();
    return passed;
  };
}
