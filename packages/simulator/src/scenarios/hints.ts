/** Scenarios of fallbacks and hints. The other healers are off, because they would hide what hints lose (known disasters 11, 18, 19 and 32). */
import type { Operation } from "../history.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const five = { nodes: 5, healers: { hints: true, readRepair: false, antiEntropy: false } };
const SLOPPY = { sloppy: true };

/** Kills all owners of the key and waits until the remaining members see them as down. Returns the owners and one remaining member. */
function killOwners(scene: Scene, key: string): { readonly owners: readonly string[]; readonly left: string } {
  const owners = scene.owners(key);
  for (const owner of owners) scene.world.crash(owner, "kill");
  const left = scene.world.names.filter((name) => !owners.includes(name));
  scene.until("they seem down", () => left.every((name) => owners.every((owner) => scene.seesDown(name, owner))));
  return { owners, left: left[0] as string };
}

function mustBeDone(operation: Operation): void {
  if (operation.outcome !== "done") throw new Error(`${operation.kind} of ${operation.key}: ${operation.failure}`);
}

export const hints: readonly Scenario[] = [
  {
    name: "a write on fallbacks alone reaches its owners, though the first handover is lost",
    shape: five,
    play: (scene) => {
      const { owners } = killOwners(scene, "k");
      const left = scene.world.names.filter((name) => !owners.includes(name));
      mustBeDone(scene.put(left[0] as string, "k", SLOPPY));
      mustBeDone(scene.get(left[0] as string, "k", SLOPPY));
      // First the fallbacks receive messages from the owners, but not the other way round. When both directions work
      // again, the owners are new processes.
      const heal = scene.world.partition(left, owners, "one-way");
      for (const owner of owners) scene.world.start(owner);
      scene.world.run(15_000);
      for (const owner of owners) scene.world.crash(owner, "kill");
      heal();
      const handovers = left.map((from) => scene.hold({ from, kind: "store" }));
      for (const owner of owners) scene.world.start(owner);
      scene.until("a hint is handed over", () => handovers.some(({ count }) => count > 0));
      scene.world.run(8_000);
      for (const handover of handovers) handover.drop();
      scene.settle();
    },
  },
  {
    name: "a hint that is older than its lifetime is kept while no owner can take it",
    shape: { ...five, hintRedirectAfterMs: 2_000 },
    play: (scene) => {
      const { owners, left } = killOwners(scene, "k");
      mustBeDone(scene.put(left, "k", SLOPPY));
      scene.world.run(10_000);
      for (const owner of owners) scene.world.start(owner);
      scene.settle();
    },
  },
  {
    name: "a fallback that has what it keeps for others restarts, and still hands it over",
    shape: five,
    play: (scene) => {
      const { owners, left } = killOwners(scene, "k");
      mustBeDone(scene.put(left, "k", SLOPPY));
      for (const name of scene.world.names.filter((each) => !owners.includes(each))) scene.world.crash(name, "power");
      for (const name of scene.world.names) scene.world.start(name);
      scene.settle();
    },
  },
  {
    name: "a write is acknowledged in time although its owners have fallen silent only just now",
    shape: five,
    play: (scene) => {
      const owners = scene.owners("k");
      const left = scene.world.names.filter((name) => !owners.includes(name));
      for (const owner of owners) scene.world.pause(owner, 3_000);
      mustBeDone(scene.put(left[0] as string, "k", SLOPPY));
    },
  },
  {
    name: "a fallback replaces a write that only another one holds: its second dot does not come back",
    shape: five,
    play: (scene) => {
      const { world } = scene;
      const owners = scene.owners("k");
      const [first = "", second = ""] = world.names.filter((name) => !owners.includes(name));
      const copies = (["store", "store-hint"] as const).map((kind) => scene.hold({ from: first, kind }));
      // The owners take the forwarded write, but their answers do not arrive.
      const heal = world.partition(owners, [first, second], "one-way");
      scene.put(first, "k", SLOPPY);
      for (const hold of copies) hold.drop();
      scene.until("they seem down", () => owners.every((owner) => scene.seesDown(second, owner)));
      mustBeDone(scene.get(second, "k", { by: "c2", ...SLOPPY }));
      mustBeDone(scene.put(second, "k", { by: "c2", context: "last", ...SLOPPY }));
      heal();
      scene.settle();
    },
  },
  {
    name: "a hint whose renewal finds the disk full is still delivered",
    shape: { ...five, nodes: 4 },
    play: (scene) => {
      const { left } = killOwners(scene, "k");
      mustBeDone(scene.put(left, "k", { quorum: 1, ...SLOPPY }));
      scene.world.fillDisk(left, true);
      scene.put(left, "k", { by: "c2", quorum: 1, ...SLOPPY });
    },
  },
  {
    name: "an old hint that a write has renewed goes to no other owner while that write may count it",
    shape: { ...five, nodes: 4, hintRedirectAfterMs: 4_000 },
    play: (scene) => {
      const { world } = scene;
      const [owner = "", , down = ""] = scene.owners("k");
      const fallback = world.names.find((name) => !scene.owners("k").includes(name)) as string;
      world.crash(down, "kill");
      mustBeDone(scene.put(owner, "k", { quorum: "all", ...SLOPPY }));
      world.run(3_500);
      // The hint grows old while the fallback's reply is on its way. If it ended now, three replies would stand for two disks.
      const reply = scene.hold({ from: fallback, kind: "stored" });
      const write = scene.begin("put", owner, "k", { by: "c2", quorum: "all", timeoutMs: 5_000, ...SLOPPY });
      scene.until("the fallback has renewed the hint", () => reply.count > 0);
      world.run(2_000);
      reply.release();
      scene.until("the write is acknowledged", () => write()?.outcome === "done");
    },
  },
  {
    name: "a hint brings a deleted value to an owner that has just told the reaper that it has nothing",
    shape: { ...five, nodes: 4 },
    play: (scene) => {
      const { world } = scene;
      const [first = "", second = "", lacking = ""] = scene.owners("k");
      const fallback = world.names.find((name) => !scene.owners("k").includes(name)) as string;
      const delivery = scene.hold({ from: fallback, kind: "store" });
      world.crash(lacking, "kill");
      mustBeDone(scene.put(first, "k", { quorum: "all", ...SLOPPY }));
      world.start(lacking);
      scene.settle();
      // The delete misses that owner too, and its coordinator restarts before it has stored a hint.
      const tombstones = (["store", "stores"] as const).map((kind) => scene.hold({ from: second, to: lacking, kind }));
      const early = scene.hold({ kind: "reaped" });
      mustBeDone(scene.delete(second, "k", { context: "last" }));
      scene.restart(second);
      for (const hold of tombstones) hold.drop();
      // The reaper gets nowhere until the frames that the restart has cut off no longer count as in flight.
      world.run(4_000);
      early.drop();
      const answer = scene.hold({ from: lacking, to: first, kind: "reaped" });
      scene.until("the owner says that it has nothing", () => answer.count > 0);
      answer.release();
      // The reaper waits for the hint, and must then ask again.
      delivery.release();
      scene.until("the hint has arrived", () => world.flushed(lacking, "carts", "k") !== undefined);
      world.run(10_000);
      mustBeDone(scene.get(first, "k", { quorum: "all" }));
    },
  },
  {
    name: "a strict write counts no fallback",
    shape: five,
    play: (scene) => {
      const [first = "", ...others] = scene.owners("k");
      scene.world.partition([first], others, "both");
      scene.put(first, "k");
      scene.put(first, "k", { by: "c2", ...SLOPPY });
    },
  },
  {
    name: "a fallback that has handed its copy over and gets the key again uses a new actor",
    shape: five,
    play: (scene) => {
      const { owners, left } = killOwners(scene, "k");
      mustBeDone(scene.put(left, "k", SLOPPY));
      for (const owner of owners) scene.world.start(owner);
      scene.settle();
      scene.until("the copy is gone", () => scene.world.node(left)?.owesCopies === false);
      killOwners(scene, "k");
      mustBeDone(scene.put(left, "k", { by: "c2", ...SLOPPY }));
      for (const owner of owners) scene.world.start(owner);
      scene.settle();
    },
  },
  {
    name: "both sides of a partition accept writes, and afterwards all of them are there",
    shape: five,
    play: (scene) => {
      const heal = scene.world.partition(["n1", "n2"], ["n3", "n4", "n5"], "both");
      scene.world.run(10_000);
      for (let i = 0; i < 10; i++) {
        mustBeDone(scene.put("n1", `k${i}`, { by: "c1", ...SLOPPY }));
        mustBeDone(scene.put("n4", `k${i}`, { by: "c2", ...SLOPPY }));
        mustBeDone(scene.get("n5", `k${i}`, { by: "c2", ...SLOPPY }));
      }
      heal();
      scene.settle();
      scene.world.run(10_000);
      for (let i = 0; i < 10; i++) {
        const both = scene.get("n2", `k${i}`, { by: "c3", quorum: "all" });
        if (scene.shown(both).length !== 2) throw new Error(`k${i} shows ${scene.shown(both).join(", ")}`);
      }
    },
  },
  {
    name: "a whole zone fails, and every key can still be read and written at a strict quorum",
    shape: { ...five, nodes: 6, zones: 3 },
    play: (scene) => {
      const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
      for (const key of keys) mustBeDone(scene.put("n1", key));
      for (const name of scene.world.inZone("z1")) scene.world.crash(name, "kill");
      const left = scene.world.names.filter((name) => scene.world.isUp(name));
      for (const [i, key] of keys.entries()) {
        const node = left[i % left.length] as string;
        const manner = { timeoutMs: 5_000 };
        mustBeDone(scene.get(node, key, manner));
        mustBeDone(scene.put(node, key, { context: "last", ...manner }));
      }
    },
  },
];
