/** Scenarios of members that have other addresses after a restart (known disaster 35). */
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Stops these members, exchanges their addresses, and starts them again. */
function changePlaces(scene: Scene, names: readonly string[]): void {
  for (const name of names) scene.world.crash(name, "power");
  scene.world.rotateAddresses(names);
  for (const name of names) scene.world.start(name);
}

export const addresses: readonly Scenario[] = [
  {
    name: "members that return at each other's addresses keep their identity, however often",
    play: (scene) => {
      for (const names of [
        ["n1", "n2", "n3"],
        ["n3", "n1"],
        ["n2", "n3"],
        ["n1", "n2", "n3"],
      ]) {
        scene.put("n1", "k", { context: "last" });
        changePlaces(scene, names);
        scene.settle();
        for (const name of names) scene.get(name, "k", { quorum: "all" });
      }
    },
  },
  {
    name: "two members that exchange addresses while the third is down find each other at their former addresses",
    play: (scene) => {
      scene.put("n1", "k");
      scene.world.crash("n3", "kill");
      changePlaces(scene, ["n1", "n2"]);
      // Restart them before they may have met.
      scene.world.run(20);
      for (const name of ["n1", "n2"]) scene.restart(name);
      scene.until("they know each other again", () => ["n1", "n2"].every((name) => scene.world.node(name)?.ready()));
      scene.put("n1", "k", { context: "last" });
      scene.get("n2", "k");
    },
  },
  {
    name: "a founder and its first joiner that exchange addresses before any gossip find each other",
    shape: { nodes: 1 },
    play: (scene) => {
      const gossip = scene.hold({ kind: "gossip" });
      scene.world.start("n2");
      scene.until("n2 is up", () => scene.world.isUp("n2"));
      scene.world.run(20);
      // Each seed and each known address now leads back to the member itself. Only its own former address leads to the other.
      changePlaces(scene, ["n1", "n2"]);
      gossip.drop();
      scene.settle();
    },
  },
];
