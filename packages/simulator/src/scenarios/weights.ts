/** Scenarios in which members join with a weight, or change it, while clients write (I1430, I1431). */
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const KEYS = Array.from({ length: 24 }, (_, i) => `k${i}`);
/** Lets a move span several writes. */
const THINK_MS = 20;

/** Reads and overwrites the keys in turn, until all members agree that `name` has this weight and its replicas have moved. */
function writeUntilMoved(scene: Scene, name: string, weight: number): void {
  const { world } = scene;
  let writes = 0;
  const isMoved = (): boolean =>
    world.settled && world.node("n1")?.ring.members.find((member) => member.name === name)?.weight === weight;
  for (const untilMs = world.nowMs + 30_000; !isMoved() && world.nowMs < untilMs; world.run(THINK_MS)) {
    const key = KEYS[writes++ % KEYS.length] as string;
    scene.get("n2", key);
    scene.put("n1", key, { context: "last", attempts: 2 });
  }
  scene.until(`${name} has the weight ${weight}`, isMoved);
  demandShares(scene);
  for (const key of KEYS) scene.get(name, key);
}

/** Each member serves its part of the replicas, rounded up or down. */
function demandShares({ world, report }: Scene): void {
  const node = world.node("n1");
  const members = node?.ring.members ?? [];
  const allWeight = members.reduce((sum, { weight }) => sum + weight, 0);
  const replicas = node?.ringView().partitions.flatMap(({ owners }) => owners) ?? [];
  for (const { name, weight } of members) {
    const held = replicas.filter((owner) => owner === name).length;
    if (Math.abs(held - (replicas.length * weight) / allWeight) >= 1)
      report("shares-follow-weights", `${name} has the weight ${weight} of ${allWeight}, and ${held} replicas`);
  }
}

export const weights: readonly Scenario[] = [
  {
    name: "a member joins with a weight and later changes it, while clients write",
    shape: { nodes: 6 },
    play: (scene) => {
      const { world } = scene;
      for (const key of KEYS) scene.put("n1", key);
      world.start("n7", { weight: 3 });
      writeUntilMoved(scene, "n7", 3);
      world.crash("n7", "kill");
      world.start("n7", { weight: 1, changesWeight: true });
      writeUntilMoved(scene, "n7", 1);
    },
  },
  {
    name: "a change of weight goes on after a power cut, though the member restarts without the setting",
    shape: { nodes: 5 },
    play: (scene) => {
      const { world } = scene;
      for (const key of KEYS) scene.put("n1", key);
      world.crash("n5", "kill");
      world.start("n5", { weight: 2, changesWeight: true });
      scene.until("n5 has recorded its weight", () => world.node("n5")?.ring.members.at(-1)?.weight === 2);
      world.crash("n5", "power");
      world.start("n5", {});
      writeUntilMoved(scene, "n5", 2);
    },
  },
];
