/** Scenarios in which an owner could take a partition for complete before it has all the data (I27, I58). */
import { COPYING } from "@kvorum/core";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** No healer makes up for a transfer. */
const onlyTransfers = { healers: { hints: false, readRepair: false, antiEntropy: false } };

function partitionOfK(scene: Scene): number {
  return scene.world.keyOf("carts", "k").partition;
}

export const transfers: readonly Scenario[] = [
  {
    name: "a partition's only new owner fetches a record again that a power cut tore during the transfer",
    shape: { ...onlyTransfers, nodes: 2, replicas: 1 },
    play: (scene) => {
      const { world } = scene;
      const old = scene.owners("k")[0] as string;
      const heir = old === "n1" ? "n2" : "n1";
      scene.put(old, "k");
      // The transfer ends with the receipts, so it stays open after the record is stored.
      const receipts = scene.hold({ from: heir, kind: "pull-excerpt" });
      // The old owner would offer the record once more before it deletes its copy.
      scene.hold({ from: old, kind: "verify" });
      world.leave(old, old);
      scene.until("the record has arrived", () => receipts.count > 0 && !!world.flushed(heir, "carts", "k"));
      world.crash(heir, "power");
      scene.damage(heir, "k");
      receipts.drop();
      world.start(heir);
      scene.until("the key has moved", () => world.isUp(heir) && !scene.owners("k").includes(old));
      // The judge would excuse the loss, because the write needed only one disk and a record was damaged.
      if (!scene.shown(scene.get(heir, "k")).includes("w1"))
        scene.report("no-acknowledged-write-lost", `${heir} is the only owner of k, and cannot read it`);
    },
  },
  {
    name: "an owner that has lost its disk is not filled by a new owner that is still empty",
    shape: { ...onlyTransfers, nodes: 4 },
    play: (scene) => {
      const { world } = scene;
      const partition = partitionOfK(scene);
      const [wiped = "", leaver = "", absent = ""] = scene.owners("k");
      const heir = world.names.find((name) => !scene.owners("k").includes(name)) as string;
      scene.putWithout(absent, leaver, "k");
      const heirAsks = scene.hold({ from: heir, kind: "index" });
      // The leaver would offer the record once more before it deletes its copy.
      scene.hold({ from: leaver, kind: "verify" });
      world.leave(leaver, leaver);
      scene.until("the change has begun", () => world.node(leaver)?.placement(partition).phase === COPYING);
      // Now only the leaver has the write. The wiped owner merges from all but the leaver.
      scene.hold({ from: wiped, to: leaver, kind: "index" });
      scene.replace(wiped);
      const sources = (): string[] => {
        const open = world.node(wiped)?.cluster().transfers ?? [];
        return open.filter((each) => each.partition === partition).map(({ from }) => from);
      };
      scene.until("only the leaver is left to merge from", () => sources().join() === leaver);
      heirAsks.release();
      scene.until("the leaver is no owner", () => !scene.owners("k").includes(leaver));
      scene.until("the wiped owner is filled", () => world.node(wiped)?.isSyncing(partition) === false);
      world.crash(heir, "kill");
      scene.get(absent, "k", { by: "c2" });
    },
  },
];
