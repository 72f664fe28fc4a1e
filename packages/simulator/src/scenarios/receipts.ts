/** Scenarios of late retries on available keys, whose receipts have left the key's state (decision 81). */
import { operationTag } from "@kvorum/core";
import type { Operation } from "../history.js";
import { encodeValue } from "../workload/values.js";
import type { Scenario } from "./scenario.js";
import type { Manner, Scene } from "./scene.js";

const NAMED = { attempts: 2 } as const;
const UNHEALED = { healers: { hints: false, readRepair: false, antiEntropy: false } };

/** The second write takes the receipts of earlier ones out of the state. */
function replaceTwice(scene: Scene, node: string, manner: Manner = {}): void {
  for (let left = 2; left > 0; left--) scene.put(node, "k", { ...NAMED, context: "last", ...manner });
}

/** Sends a blind put again. */
function repeat(
  scene: Scene,
  { client, bucket, key, tag, idempotencyKey = "" }: Operation,
  node: string,
  wanted = "put-done",
): void {
  const { world } = scene;
  const write = {
    kind: "put",
    id: world.keyOf(bucket, key).id,
    ...{ value: encodeValue(world.primitives, tag, 0), contentType: "text/plain", context: new Uint8Array() },
    ...{ w: undefined, sloppy: false, ifAbsent: false, hops: 0 },
  } as const;
  let answer: string | undefined;
  const command = { ...write, operation: operationTag(world.primitives, idempotencyKey, write, 2) };
  world.request(client, node, command, 3_000, (reply) => (answer = reply?.kind ?? "nothing"));
  scene.until("the retry is answered", () => answer !== undefined);
  if (answer !== wanted) scene.report("a-retry-is-the-same-write", `the retry of ${tag} got ${answer}`);
}

/** Looks at one copy, before the repair by an owner that has the receipt can hide a second dot. */
function demandCopy(scene: Scene, node: string, { bucket, key }: Operation, count: number): void {
  const { length } = scene.clients.lens.versionsOn([node], { bucket, key });
  if (length !== count) scene.report("a-retry-is-the-same-write", `${node} has ${length} versions, not ${count}`);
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
    finds: ["journal-lost-at-restart", "journal-in-later-batch", "fast-path-skips-journal"],
    play: (scene) => {
      const first = scene.put("n1", "k", NAMED);
      scene.put("n1", "k", { ...NAMED, context: "last" });
      scene.delete("n1", "k", { ...NAMED, context: "last" });
      cutAllPower(scene);
      repeat(scene, first, "n2");
    },
  },
  {
    // Seed 1627943.
    name: "a cut-off owner keeps a second dot of a write that is replaced twice, and all lose their power: it does not stay",
    finds: ["journal-lost-at-restart"],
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
    finds: ["only-own-journal", "repair-skips-journal"],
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
    finds: ["loser-skips-journal"],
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
    finds: ["uncovered-receipt-counts"],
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
];
