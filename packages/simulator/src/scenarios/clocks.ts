/** Scenarios of wall clocks that are hours or a year wrong (known disasters 29 and 37; decision 29). */
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const ALL = { quorum: "all" } as const;

/**
 * Writes a lock and a value that expires soon. Then asks every member for both, before and after the value has expired, and tries to take the lock.
 */
function lookThroughAll(scene: Scene, moment: () => void): void {
  scene.put("n1", "lock", { ...ALL, ttlSeconds: 600 });
  scene.put("n1", "brief", { ...ALL, ttlSeconds: 5 });
  moment();
  const look = (): void => {
    for (const node of scene.world.names) {
      for (const key of ["lock", "brief"]) scene.get(node, key, { by: "c2" });
      scene.put(node, "lock", { by: "c3", ttlSeconds: 600, ifAbsent: true });
    }
  };
  look();
  scene.world.run(20_000);
  look();
}

/** All clocks leap an hour ahead. For a day it is in doubt whether a value has expired that did so only by the leap (I83). */
export function leapAhead(scene: Scene): void {
  const { world } = scene;
  for (const name of world.names) world.skew(name, HOUR_MS);
  // A member whose time has not followed yet takes its own clock to be ahead.
  const hasFollowed = (name: string): boolean =>
    !world.isUp(name) || world.node(name)?.membership.clockAheadMs(name) === 0;
  scene.until("the cluster's time has leapt", () => world.names.every(hasFollowed));
}

const errors = [2 * HOUR_MS, -2 * HOUR_MS, YEAR_MS, -YEAR_MS];

export const clocks: readonly Scenario[] = [
  {
    name: "one clock that is hours or a year wrong hides no live value, shows no expired one and does not give a held lock away",
    play: (scene) => {
      for (const [i, errorMs] of errors.entries()) {
        const node = `n${1 + (i % 3)}`;
        lookThroughAll(scene, () => scene.world.skew(node, errorMs));
        scene.world.setRight(node);
        for (const key of ["lock", "brief"]) scene.delete("n2", key, ALL);
      }
    },
  },
  {
    name: "a member that is started with a wrong clock knows the time before it answers",
    play: (scene) => {
      lookThroughAll(scene, () => {
        scene.world.crash("n3", "kill");
        scene.world.skew("n3", YEAR_MS);
        scene.world.start("n3");
        scene.until("it is up", () => scene.world.isUp("n3"));
      });
    },
  },
  {
    name: "after a restart of all, two members whose clocks disagree write nothing that ends early when the third comes",
    play: (scene) => {
      const { world } = scene;
      for (const name of world.names) world.crash(name, "kill");
      world.skew("n2", -2 * HOUR_MS);
      world.start("n1");
      scene.until("n1 is up", () => world.isUp("n1"));
      world.start("n2");
      world.run(3_000);
      for (const name of ["n1", "n2"]) scene.put(name, `session-${name}`, { ttlSeconds: 3_600 });
      if (scene.put("n1", "lasting").outcome !== "done") throw new Error("a write without a TTL is refused");
      world.start("n3");
      scene.settle();
      world.run(3_000);
      for (const name of ["n1", "n2"]) scene.get("n3", `session-${name}`);
      if (scene.put("n2", "later", { ttlSeconds: 3_600 }).outcome !== "done") throw new Error("the doubt stays");
    },
  },
  {
    name: "if one of two clocks is set wrong, both members keep the time that they had, also after a restart of that member",
    shape: { nodes: 2, replicas: 2 },
    play: (scene) => {
      scene.put("n1", "lock", { ...ALL, ttlSeconds: 600 });
      scene.world.skew("n2", YEAR_MS);
      scene.world.run(3_000);
      scene.restart("n2", "kill");
      for (const node of ["n1", "n2"]) {
        // A read right after the restart may fail, because the connections to n2 are new. That hides nothing.
        let read = scene.get(node, "lock");
        for (let again = 0; read.outcome !== "done" && again < 20; again++) {
          scene.world.run(100);
          read = scene.get(node, "lock");
        }
        if (scene.shown(read).length !== 1) throw new Error(`${node} hides a value that lives`);
      }
    },
  },
];
