/** Scenarios of late retries on available keys, whose receipts have left the key's state (decision 81). */
import { limits, operationTag, stampMs } from "@kvorum/core";
import type { Operation } from "../history.js";
import { encodeValue } from "../workload/values.js";
import type { Scenario } from "./scenario.js";
import type { Manner, Scene } from "./scene.js";

export const NAMED = { attempts: 2 } as const;
export const UNHEALED = { healers: { hints: false, readRepair: false, antiEntropy: false } };

/** The second write takes the receipts of earlier ones out of the state. */
export function replaceTwice(scene: Scene, node: string, manner: Manner = {}): void {
  for (let left = 2; left > 0; left--) scene.put(node, "k", { ...NAMED, context: "last", ...manner });
}

/** Sends a blind put again. */
export function repeat(
  scene: Scene,
  { client, bucket, key, tag, quorum, sloppy, idempotencyKey = "" }: Operation,
  node: string,
  wanted = "put-done",
): void {
  const { world } = scene;
  const write = {
    kind: "put",
    id: world.keyOf(bucket, key).id,
    value: encodeValue(world.primitives, tag, 0),
    contentType: "text/plain",
    context: new Uint8Array(),
    w: quorum,
    sloppy,
    ifAbsent: false,
    hops: 0,
  } as const;
  let answer: string | undefined;
  const command = { ...write, operation: operationTag(world.primitives, idempotencyKey, write, 2) };
  world.request(client, node, command, 3_000, (reply) => (answer = reply?.kind ?? "nothing"));
  scene.until("the retry is answered", () => answer !== undefined);
  if (answer !== wanted) scene.report("a-retry-is-the-same-write", `the retry of ${tag} got ${answer}`);
}

/** Looks at one copy, before the repair by an owner that has the receipt can hide a second dot. */
export function demandCopy(scene: Scene, node: string, { bucket, key }: Operation, count: number): void {
  const { length } = scene.clients.lens.versionsOn([node], { bucket, key });
  if (length !== count) scene.report("a-retry-is-the-same-write", `${node} has ${length} versions, not ${count}`);
}

/** Sets all clocks so far ahead that every write so far looks too old to be retried. */
export function leapAhead(scene: Scene): void {
  const { world } = scene;
  const times = (): number[] =>
    world.names.flatMap((name) => world.node(name) ?? []).map((node) => stampMs(node.membership.stamp()));
  const dueMs = Math.max(...times()) + 2 * limits.receiptLifeMs;
  for (const name of world.names) world.skew(name, 3 * limits.receiptLifeMs);
  scene.until("all members have the new time", () => Math.min(...times()) > dueMs);
}

function cutAllPower(scene: Scene): void {
  const { world } = scene;
  for (const name of world.names) world.crash(name, "power");
  for (const name of world.names) world.start(name);
  scene.settle();
}

export const receipts: readonly Scenario[] = [
  {
    name: "put, overwrite, delete, and all lose their power: the repeated put does not bring the value back",
    play: (scene) => {
      const first = scene.put("n1", "k", NAMED);
      scene.put("n1", "k", { ...NAMED, context: "last" });
      scene.delete("n1", "k", { ...NAMED, context: "last" });
      cutAllPower(scene);
      repeat(scene, first, "n2");
    },
  },
  {
    name: "a cut-off owner keeps a second dot of a write that is replaced twice, and all lose their power: it does not stay",
    play: (scene) => {
      const heal = scene.world.partition(["n1"], ["n2", "n3"], "both");
      scene.put("n1", "k", NAMED);
      replaceTwice(scene, "n2");
      scene.world.crash("n1", "power");
      heal();
      cutAllPower(scene);
    },
  },
  {
    name: "an owner has missed a write and its replacements: it finds the receipt at the others, and fails while they are silent",
    shape: UNHEALED,
    play: (scene) => {
      scene.world.crash("n3", "kill");
      // Beside a sibling, all writes take the general path.
      scene.put("n1", "k", { by: "c2" });
      const first = scene.put("n1", "k", NAMED);
      replaceTwice(scene, "n1");
      scene.world.start("n3");
      scene.settle();
      const lost = scene.hold({ from: "n3", kind: "find-receipts" });
      repeat(scene, first, "n3", "failed");
      lost.drop();
      repeat(scene, first, "n3");
      demandCopy(scene, "n3", first, 2);
    },
  },
  {
    name: "a write reaches an owner after its replacements, and the others fall silent: that owner still has its receipt",
    shape: UNHEALED,
    play: (scene) => {
      const { world } = scene;
      const holds = (["store", "stores"] as const).map((kind) => scene.hold({ from: "n1", to: "n3", kind }));
      const first = scene.put("n1", "k", NAMED);
      scene.put("n1", "k", { ...NAMED, context: "last" });
      scene.put("n2", "k", { ...NAMED, context: "last", quorum: "all" });
      for (const hold of holds) hold.release();
      world.run(100);
      const silent = scene.hold({ from: "n3", kind: "find-receipts" });
      repeat(scene, first, "n3");
      silent.drop();
      demandCopy(scene, "n3", first, 1);
    },
  },
  {
    name: "only an owner that the read has missed knows a first attempt: the retry is written, not just confirmed",
    shape: UNHEALED,
    play: (scene) => {
      scene.put("n2", "k", { by: "c2", quorum: "all" });
      const holds = (["store", "stores", "digested", "fetched"] as const).map((kind) =>
        scene.hold({ from: "n1", kind }),
      );
      demandCopy(scene, "n2", scene.put("n1", "k", NAMED), 2);
      for (const hold of holds) hold.drop();
    },
  },
  {
    name: "a write looks old after a leap of the clock, and is replaced: its retry does not bring it back",
    shape: { nodes: 1, fastPath: false },
    play: (scene) => {
      const first = scene.put("n1", "k", NAMED);
      // A write without a name passes the receipt on, but only while that looks recent.
      scene.put("n1", "k", { context: "last" });
      leapAhead(scene);
      scene.put("n1", "k", { context: "last" });
      repeat(scene, first, "n1");
    },
  },
  {
    name: "a delete removes a write that its coordinator knows only from a read: the retry does not bring it back",
    shape: UNHEALED,
    play: (scene) => {
      scene.world.crash("n3", "kill");
      const first = scene.put("n1", "k", { ...NAMED, sloppy: true });
      scene.world.start("n3");
      scene.settle();
      // Only the delete's read may tell n3 of the write, and no further question.
      const unasked = scene.hold({ from: "n3", kind: "peek" });
      scene.delete("n3", "k", { by: "c2", quorum: "all" });
      unasked.drop();
      // A sloppy retry goes on without the others' journals, so the tombstone must have the receipt.
      const silent = scene.hold({ from: "n3", kind: "find-receipts" });
      repeat(scene, first, "n3");
      silent.drop();
      demandCopy(scene, "n3", first, 1);
    },
  },
];
