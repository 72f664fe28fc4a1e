/** Scenarios of watchers that are away while members fail. */
import { judgeFeed } from "../check/feed.js";
import { Watcher } from "../workload/watcher.js";
import { allHealers } from "../world/healers.js";
import { REGISTERS } from "../world/world.js";
import { leapAhead } from "./clocks.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** A watcher of the whole bucket that was ready at n1, and is away now. */
function absentWatcher(scene: Scene, bucket = "carts"): Watcher {
  const watcher = new Watcher(scene.clients, "watcher", { bucket, key: "", prefix: "" });
  watcher.resume();
  scene.until("the watcher is ready", () => watcher.sinceMs < Infinity);
  watcher.leave();
  scene.until("the watcher is away", () => watcher.isIdle);
  return watcher;
}

function returnAt(scene: Scene, watcher: Watcher, node: string): void {
  watcher.place = scene.world.names.indexOf(node);
  judgeFeed({ all: scene.clients, calls: [], healers: allHealers, report: scene.report, skip: scene.skip }, watcher);
}

/** The watcher's oldest change cannot be read. Only a reset may pass it by, and later changes must arrive. */
function returnBehindUnreadable(scene: Scene, watcher: Watcher, write: (key: string) => void): void {
  const readyMs = watcher.sinceMs;
  watcher.resume();
  scene.until("the watcher is reset", () => watcher.sinceMs > readyMs);
  write("later");
  scene.until("the watcher has a later change", () => watcher.seen.has("later"));
  watcher.leave();
}

export const watch: readonly Scenario[] = [
  {
    name: "a watcher that is away for a minute, while a member dies, gets from another member what it has missed",
    play: (scene) => {
      // Afterwards n1's numbers are ahead of those of the others.
      absentWatcher(scene);
      for (const key of ["a", "b", "c", "d"]) scene.put("n1", key);
      for (const node of ["n2", "n3"]) scene.restart(node);
      scene.world.run(3_000);
      const watcher = absentWatcher(scene);
      scene.world.crash("n1", "power");
      scene.put("n2", "new");
      scene.delete("n2", "a");
      scene.world.run(60_000);
      returnAt(scene, watcher, "n3");
      if (watcher.seen.size === 0) scene.report("a-watcher-misses-nothing", "the watcher has had no change");
    },
  },
  {
    name: "a watcher is reset if all members that had a write have restarted since",
    play: (scene) => {
      const watcher = absentWatcher(scene);
      scene.put("n1", "k", { quorum: "all" });
      for (const node of scene.world.names) scene.restart(node);
      scene.settle();
      returnAt(scene, watcher, "n2");
    },
  },
  {
    name: "a damaged record that has no other owner does not hold up a watcher for ever",
    shape: { nodes: 1 },
    play: (scene) => {
      const watcher = absentWatcher(scene);
      scene.put("n1", "k");
      scene.damage("n1", "k");
      returnBehindUnreadable(scene, watcher, (key) => scene.put("n1", key));
    },
  },
  {
    name: "a key whose expiry is in doubt does not hold up a watcher for a day",
    play: (scene) => {
      const { registers } = scene;
      const watcher = absentWatcher(scene, REGISTERS);
      registers.put("n1", "k", { ttlSeconds: 600 });
      leapAhead(scene);
      returnBehindUnreadable(scene, watcher, (key) => registers.put("n1", key));
    },
  },
];
