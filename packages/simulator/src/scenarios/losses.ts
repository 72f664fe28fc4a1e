/** Scenarios of lost disks, damaged records and old copies (known disasters 1, 2, 3, 14 and 28). */
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Without hints, which would tell a member what it has missed. */
const noHints = { healers: { hints: false, readRepair: true, antiEntropy: false } };

/** Leaves n3 down with an old copy of its folder. The last write of `k` is then only on n2, which is cut off. */
function putBackOldCopy(scene: Scene): void {
  scene.put("n1", "k");
  scene.world.crash("n3", "power");
  scene.world.takeCopy("n3");
  scene.world.start("n3");
  scene.until("all know of that start", () => scene.world.isStartKnown("n3"));
  scene.putWithout("n1", "n3", "k");
  scene.world.crash("n3", "power");
  scene.world.putBack("n3");
  scene.world.partition(["n2"], ["n1", "n3"], "both");
}

export const losses: readonly Scenario[] = [
  {
    name: "a session refuses the answer of a member that missed its write",
    shape: noHints,
    play: (scene) => {
      scene.world.partition(["n3"], ["n1", "n2"], "both");
      scene.put("n1", "k", { session: true });
      scene.get("n3", "k", { quorum: "one" });
    },
  },
  {
    name: "two of three owners with damaged records do not wait for each other for ever",
    play: (scene) => {
      scene.put("n1", "k", { quorum: "all" });
      scene.damage("n1", "k");
      scene.damage("n2", "k");
      scene.get("n1", "k", { by: "c2" });
    },
  },
  {
    name: "an old copy of a data folder proves no absence, and is refused",
    shape: noHints,
    play: (scene) => {
      putBackOldCopy(scene);
      scene.world.start("n3");
      scene.until("n3 is up", () => scene.world.isUp("n3"));
      scene.get("n1", "k", { by: "c2" });
    },
  },
  {
    name: "an old copy is refused although its second start gossips before it asks",
    shape: noHints,
    play: (scene) => {
      const { world } = scene;
      putBackOldCopy(scene);
      // Its first start has the number that n1 remembers, and ends unheard.
      const heal = world.partition(["n3"], ["n1"], "both");
      world.start("n3");
      scene.until("n3 is up", () => world.isUp("n3"));
      world.crash("n3", "power");
      heal();
      const knownStart = (): number =>
        world.node("n1")?.membership.memberTable.addressOf("n3")?.starts.at(-1)?.boot ?? 0;
      const remembered = knownStart();
      const questions = scene.hold({ from: "n3", kind: "start" });
      world.start("n3");
      scene.until("gossip has replaced the start that n1 remembered", () => knownStart() > remembered);
      let isRefused = false;
      world.on((event) => (isRefused ||= event.kind === "fatal" && event.cause === "copy"));
      questions.release();
      scene.until("the copy is refused", () => isRefused);
    },
  },
  {
    name: "a member returns although the last thing that its disk stored was damaged, its number of starts",
    shape: { engine: "log" },
    play: (scene) => {
      scene.put("n1", "k");
      // The disk is full from this start on. So what it stored last is the number of this start.
      scene.at("up", "n3", () => scene.world.fillDisk("n3", true));
      scene.restart("n3");
      scene.until("all know of that start", () => scene.world.isStartKnown("n3"));
      scene.world.crash("n3", "power");
      scene.damageFact("n3", "boot");
      scene.world.fillDisk("n3", false);
      scene.world.start("n3");
      scene.until("n3 is up", () => scene.world.isUp("n3"));
      scene.put("n1", "k", { by: "c2", quorum: "all" });
    },
  },
  {
    name: "a write through a coordinator that was wiped is a new write",
    play: (scene) => {
      scene.put("n1", "k");
      scene.put("n1", "k", { context: "last" });
      scene.replace("n1");
      scene.settle();
      scene.put("n1", "k", { by: "c2" });
      scene.get("n2", "k");
    },
  },
  {
    name: "a write through a wiped coordinator that is still empty is a new write",
    play: (scene) => {
      scene.put("n1", "k");
      const cut = scene.world.partition(["n1"], ["n2"], "both");
      scene.replace("n1");
      scene.until("n1 is up", () => scene.world.isUp("n1"));
      scene.put("n1", "k", { by: "c2" });
      cut();
      scene.settle();
      scene.get("n2", "k");
    },
  },
  {
    name: "a write through a coordinator whose record is damaged is a new write",
    play: (scene) => {
      scene.put("n1", "k");
      scene.damage("n1", "k");
      scene.put("n1", "k", { by: "c2" });
      scene.get("n2", "k");
    },
  },
  {
    name: "an empty instance proves no absence until it has merged the data of every other owner",
    shape: noHints,
    play: (scene) => {
      scene.putWithout("n3", "n1", "k");
      // n3 missed the write, n1 has lost it, and n2 cannot be reached.
      scene.world.partition(["n2"], ["n1", "n3"], "both");
      scene.replace("n1");
      scene.until("n1 is up", () => scene.world.isUp("n1"));
      scene.world.run(60_000);
      scene.get("n3", "k", { by: "c2" });
      scene.get("n1", "k", { by: "c2" });
    },
  },
  {
    name: "a damaged record is not absence",
    shape: noHints,
    play: (scene) => {
      scene.putWithout("n3", "n1", "k");
      scene.damage("n1", "k");
      scene.world.partition(["n2"], ["n1", "n3"], "both");
      scene.get("n3", "k", { by: "c2" });
    },
  },
  {
    name: "a replica that was wiped and refilled creates new versions when it coordinates",
    play: (scene) => {
      for (const node of ["n1", "n2", "n3"]) scene.put(node, "k", { context: "last" });
      scene.replace("n2");
      scene.settle();
      scene.put("n2", "k", { by: "c2" });
      scene.put("n2", "k", { by: "c1", context: "last" });
      scene.get("n3", "k");
    },
  },
  {
    name: "the dot of a write that found no space is not used again",
    play: (scene) => {
      scene.put("n1", "k");
      scene.world.fillDisk("n1", true);
      scene.put("n1", "k", { by: "c2" });
      scene.world.fillDisk("n1", false);
      scene.put("n1", "k", { by: "c3" });
      scene.put("n1", "k", { by: "c2", context: "last" });
      scene.get("n2", "k");
    },
  },
];
