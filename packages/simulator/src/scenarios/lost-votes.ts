/** Scenarios in which an owner of a register has lost its vote: with its disk, in a damaged record, or to an old copy. */
import { REGISTERS } from "../world/world.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Repair would tell an owner what it has missed. */
const noRepair = { healers: { hints: false, readRepair: false, antiEntropy: false } };

/** Lets the member meet its damaged record, and waits until it has repaired it. */
export function repair(scene: Scene, name: string, key: string): void {
  const { world } = scene;
  world.node(name)?.explain(world.keyOf(REGISTERS, key).id, 1_000, () => {});
  for (const isDamaged of [true, false])
    scene.until(`${name} repairs ${key}`, () => (world.node(name)?.healing !== 0) === isDamaged);
}

export const lostVotes: readonly Scenario[] = [
  {
    name: "an empty instance and an owner that has missed a write are no majority",
    shape: noRepair,
    play: (scene) => {
      const { world, registers } = scene;
      world.crash("n3", "kill");
      registers.put("n1", "k", { ifAbsent: true, attempts: 3 });
      world.start("n3");
      scene.settle();
      world.partition(["n2"], ["n1", "n3"], "both");
      scene.replace("n1");
      scene.until("n1 is up", () => world.isUp("n1"));
      world.run(5_000);
      registers.put("n3", "k", { by: "r2", ifAbsent: true });
    },
  },
  {
    name: "a proposal is not chosen with a vote that a damaged record has lost",
    shape: noRepair,
    play: (scene) => {
      const { world, registers } = scene;
      const [proposer = "", late = "", other = ""] = registers.owners("k");
      registers.put(proposer, "k");
      world.run(1_000);
      const [delayed, lost] = [late, other].map((to) => scene.hold({ from: proposer, to, kind: "accepts" }));
      const write = registers.begin(proposer, { key: "k", action: "put" }, { timeoutMs: 5_000 });
      world.run(20);
      registers.damage(proposer, "k");
      repair(scene, proposer, "k");
      // Only now does the proposal get its second vote. The proposer has counted its own long ago.
      delayed?.release();
      world.run(20);
      world.partition([late], [proposer, other], "both");
      lost?.drop();
      registers.wait(write);
      scene.restart(proposer);
      registers.get(other, "k", { by: "r2", attempts: 3, timeoutMs: 5_000 });
    },
  },
  {
    name: "an old copy of a data folder does not vote while too few members can confirm its start",
    shape: { ...noRepair, nodes: 5 },
    play: (scene) => {
      const { world, registers } = scene;
      const [writer = "", copied = "", absent = ""] = registers.owners("k");
      registers.put(writer, "k");
      world.run(1_000);
      for (const name of [absent, copied]) world.crash(name, "power");
      world.takeCopy(copied);
      world.start(copied);
      world.run(5_000);
      registers.put(writer, "k", { attempts: 3 });
      world.crash(copied, "power");
      world.putBack(copied, { mayGoOn: true });
      // Only a member that has heard neither of the write nor of the later start can be reached.
      const cutOff = [copied, absent];
      const others = world.names.filter((name) => !cutOff.includes(name));
      world.partition(cutOff, others, "both");
      for (const name of cutOff) world.start(name);
      world.run(10_000);
      registers.get(absent, "k", { by: "r2" });
      const copy = world.node(copied);
      world.healAll();
      scene.until("the copy is refused and replaced", () => world.isUp(copied) && world.node(copied) !== copy);
    },
  },
];
