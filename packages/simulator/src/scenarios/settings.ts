/** Scenarios of administrators who change a bucket's settings through different members. */
import type { BucketChange } from "@kvorum/core";
import { Administrators } from "../workload/administrators.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Makes these changes at the same moment, each through its member, and waits until all are acknowledged. */
function change(scene: Scene, administrators: Administrators, changes: Record<string, BucketChange>): void {
  let open = Object.keys(changes).length;
  for (const [by, each] of Object.entries(changes)) administrators.ask(by, each, (isDone) => (open -= Number(isDone)));
  scene.until("the changes are acknowledged", () => open === 0);
}

export const settings: readonly Scenario[] = [
  {
    name: "settings that are changed at the same moment through different members are all in force",
    play: (scene) => {
      const administrators = new Administrators(scene.world, scene.report);
      change(scene, administrators, { n1: { ttl: 60 } });
      change(scene, administrators, { n1: { ttl: null }, n2: { w: "all" }, n3: { conflicts: "lww" } });
      scene.world.run(3_000);
      administrators.checker.end();
    },
  },
  {
    name: "an acknowledged setting is in force though the member that answered is gone",
    play: (scene) => {
      const administrators = new Administrators(scene.world, scene.report);
      change(scene, administrators, { n1: { ttl: 60 } });
      scene.world.crash("n1", "power");
      change(scene, administrators, { n2: { w: "all" } });
      scene.world.start("n1");
      scene.settle();
      administrators.checker.end();
    },
  },
];
