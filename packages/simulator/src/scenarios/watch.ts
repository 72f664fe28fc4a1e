/** Scenarios of watchers that are away while members fail, and of the registrations that their nodes have at the members. */
import { judgeFeed } from "../check/feed.js";
import { Watcher } from "../workload/watcher.js";
import { allHealers } from "../world/healers.js";
import { REGISTERS } from "../world/world.js";
import { leapAhead } from "./clocks.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

function readyWatcher(scene: Scene, node: string, key: string, bucket = "carts"): Watcher {
  const watcher = new Watcher(scene.clients, `watcher-${node}-${key}`, { bucket, key, prefix: "" });
  watcher.place = scene.world.names.indexOf(node);
  watcher.resume();
  scene.until("the watcher is ready", () => watcher.sinceMs < Infinity);
  return watcher;
}

/** A member that does not own the key `k`. It learns of that key's writes only from the others. */
function outsider(scene: Scene): string {
  return scene.world.names.find((name) => !scene.owners("k").includes(name)) as string;
}

/** Nothing has happened that would justify a reset. */
function demandChange(scene: Scene, watcher: Watcher, node: string): void {
  const readyMs = watcher.sinceMs;
  returnAt(scene, watcher, node);
  if (watcher.sinceMs > readyMs) scene.report("a-watcher-misses-nothing", "the watcher was reset without need");
}

/** Each owner's first frame of this kind about a write to a watched key is lost. */
function loseNews(scene: Scene, kind: "changes-due" | "subscribed"): void {
  const node = outsider(scene);
  const watcher = readyWatcher(scene, node, "k");
  // By then the node knows that all members understand registrations.
  scene.world.run(3_000);
  const held = scene.hold({ to: node, kind });
  scene.put(node, "k", { quorum: "all" });
  scene.until("all owners have sent it", () => held.count >= 3);
  held.drop();
  demandChange(scene, watcher, node);
}

/** A watcher that was ready at n1, and is away now. Without a key it watches the whole bucket. */
function absentWatcher(scene: Scene, bucket = "carts", key = ""): Watcher {
  const watcher = readyWatcher(scene, "n1", key, bucket);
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
  {
    name: "a watcher moves to a node that has registered its key only after the write that it missed",
    play: (scene) => {
      const watcher = absentWatcher(scene, "carts", "k");
      const other = readyWatcher(scene, "n2", "other");
      for (const key of ["k", "other"]) scene.put("n1", key, { quorum: "all" });
      scene.until("the other watcher has its change", () => other.seen.size > 0);
      other.leave();
      readyWatcher(scene, "n2", "k").leave();
      demandChange(scene, watcher, "n2");
    },
  },
  {
    name: "a watcher returns after its node has given up its key, and kept the registration of another",
    play: (scene) => {
      const watcher = absentWatcher(scene, "carts", "k");
      const other = readyWatcher(scene, "n1", "other");
      scene.world.run(25_000);
      for (const key of ["other", "k", "other"]) scene.put("n1", key, { quorum: "all" });
      scene.world.run(100);
      other.leave();
      demandChange(scene, watcher, "n1");
    },
  },
  {
    name: "a watcher hears of a write although each owner's first word of it is lost",
    shape: { nodes: 4 },
    play: (scene) => loseNews(scene, "changes-due"),
  },
  {
    name: "a watcher hears of a write although each owner's answer with its notice is lost",
    shape: { nodes: 4 },
    play: (scene) => loseNews(scene, "subscribed"),
  },
  {
    name: "a watcher's node registers again at owners that restart while its key is quiet",
    shape: { nodes: 4 },
    play: (scene) => {
      const node = outsider(scene);
      const watcher = readyWatcher(scene, node, "k");
      for (const owner of scene.owners("k")) {
        scene.restart(owner);
        scene.world.run(5_000);
      }
      scene.put(node, "k");
      demandChange(scene, watcher, node);
    },
  },
  {
    name: "the end of a watcher's registration arrives after the next one has begun",
    shape: { nodes: 4 },
    play: (scene) => {
      const node = outsider(scene);
      readyWatcher(scene, node, "other").leave();
      const ends = scene.hold({ from: node, kind: "subscribe" });
      scene.until("the node has unregistered", () => ends.count === 3);
      ends.close();
      const watcher = readyWatcher(scene, node, "k");
      ends.release();
      scene.world.run(100);
      scene.put(node, "k");
      demandChange(scene, watcher, node);
    },
  },
  {
    name: "a watcher of one key hears of a write that only fallbacks have",
    shape: { nodes: 6 },
    play: (scene) => {
      const node = outsider(scene);
      const owners = scene.owners("k");
      const watcher = readyWatcher(scene, node, "k");
      for (const owner of owners) scene.world.crash(owner, "kill");
      scene.until("the owners seem down", () => owners.every((owner) => scene.seesDown(node, owner)));
      scene.put(node, "k", { sloppy: true });
      scene.until("the watcher has the change", () => watcher.seen.has("k"));
      watcher.leave();
    },
  },
];
