/** Scenarios of a member that has lost, or could not store, what it knew of the members and of the owners (I200, I57, I30). */
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Restarts a member without the facts of the founder, which hold the joins that the founder has recorded. */
function restartWithoutFounderFacts(scene: Scene, name: string): void {
  const { world } = scene;
  const founder = world.node(name)?.membership.memberTable.instanceOf("n1") as number;
  world.crash(name, "power");
  scene.damageFact(name, `origin/${founder.toString(16).padStart(12, "0")}`);
  world.start(name);
  scene.until(`${name} misses joins`, () => world.node(name)?.membership.memberTable.isIncomplete === true);
}

export const lostFacts: readonly Scenario[] = [
  {
    name: "a member that has lost the joins of the other owners does not take their partitions",
    shape: { nodes: 2 },
    play: (scene) => {
      const { world } = scene;
      // n2 records the join of n3, so that n3 keeps its own join and has a ring of one member.
      const join = scene.hold({ to: "n1", kind: "join" });
      world.start("n3");
      scene.settle();
      join.drop();
      world.partition(["n3"], ["n1", "n2"], "both");
      scene.put("n1", "k");
      restartWithoutFounderFacts(scene, "n3");
      // Long enough to give up asking whether the folder is an old copy, and to move all partitions.
      world.run(5_000);
      scene.get("n3", "k", { by: "c2" });
    },
  },
  {
    name: "a member that has lost the joins of the owners admits no node, which would take all partitions for empty",
    play: (scene) => {
      const { world } = scene;
      // n2 misses the write. Otherwise it would hand its copy to n4.
      world.partition(["n1", "n3"], ["n2", "n4"], "both");
      scene.put("n1", "k");
      restartWithoutFounderFacts(scene, "n2");
      const refusals = scene.hold({ from: "n2", to: "n4", kind: "failed" });
      world.start("n4");
      scene.until("n2 has answered the join", () => refusals.count > 0 || world.isUp("n4"));
      world.run(1_000);
      scene.get("n4", "k", { by: "c2" });
    },
  },
  {
    name: "a member that has lost assignments asks for them without any news, and asks the next member if one is silent",
    play: (scene) => {
      const { world } = scene;
      // With a setting of each, n3 stores their last reports about the ring. So gossip has nothing new for it after its start.
      for (const name of ["n1", "n2"]) world.node(name)?.setBucketConfig(name, { conflicts: "lww" }, () => {});
      world.run(1_000);
      world.crash("n3", "power");
      scene.damageFact("n3", "owners/0000");
      const questions = ["n1", "n2"].map((to) => scene.hold({ from: "n3", to, kind: "owners-sync" }));
      // The others would send their assignments in answer to those that n3 writes for partitions without owners.
      scene.hold({ from: "n3", kind: "owners" });
      world.start("n3");
      scene.until("n3 asks a member", () => questions.some(({ count }) => count > 0));
      questions.find(({ count }) => count === 0)?.release();
      scene.settle();
    },
  },
  {
    name: "a member whose flush of an assignment fails starts again, and the change of owners goes on",
    play: (scene) => {
      const { world } = scene;
      const { disk } = world.member("n3");
      disk.onWrite = ({ meta = [] }) => {
        if (!meta.some(({ name }) => name.startsWith("owners/"))) return;
        disk.onWrite = undefined;
        world.failFlush("n3");
      };
      world.start("n4");
      scene.until("the flush has failed", () => world.faults.has("flush-failed"));
      scene.until("n3 has started again", () => world.member("n3").boots > 1);
      scene.settle();
    },
  },
];
