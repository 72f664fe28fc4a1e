/** Scenarios in which a disk is put back from a snapshot that was taken while its member ran (I1150 to I1152). */
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

function putBack({ world }: Scene, name: string): void {
  world.crash(name, "power");
  world.putBack(name);
  world.start(name);
}

export const snapshots: readonly Scenario[] = [
  {
    name: "a snapshot of a running member brings back no key whose tombstone was reaped",
    play: (scene) => {
      scene.put("n1", "k", { quorum: "all" });
      scene.world.takeCopy("n3");
      scene.delete("n1", "k", { context: "last", quorum: "all" });
      scene.untilReaped("k");
      // Reads reach the snapshot before the others have answered its question.
      const questions = scene.hold({ from: "n3", kind: "start" });
      putBack(scene, "n3");
      scene.until("n3 is up", () => scene.world.isUp("n3"));
      scene.get("n1", "k", { by: "c2", quorum: "all" });
      questions.release();
      scene.world.run(5_000);
      scene.get("n1", "k", { by: "c2", quorum: "all" });
    },
  },
  {
    name: "a snapshot of a running member and an owner that has missed a write are no majority",
    shape: { healers: { hints: false, readRepair: false, antiEntropy: false } },
    play: (scene) => {
      const { world, registers } = scene;
      registers.put("n1", "other");
      world.takeCopy("n3");
      world.crash("n2", "kill");
      registers.put("n1", "k", { ifAbsent: true, attempts: 3 });
      world.run(200);
      // The only member that knows better is slow, and n2 confirms the start at once.
      const slow = (["start", "tick", "propose", "prepare", "surveys", "accepts"] as const).map((kind) =>
        scene.hold({ to: "n1", kind }),
      );
      putBack(scene, "n3");
      world.start("n2");
      scene.until("both are up", () => world.isUp("n2") && world.isUp("n3"));
      world.run(1_000);
      const second = registers.begin("n2", { key: "k", action: "put", ifAbsent: true }, { by: "r2", timeoutMs: 5_000 });
      world.run(1_500);
      for (const hold of slow) hold.release();
      registers.wait(second);
      world.run(5_000);
      scene.settle();
    },
  },
];
