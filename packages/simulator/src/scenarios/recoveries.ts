/** Scenarios in which all disks are put back from snapshots of slightly different moments (I1531 to I1534). */
import type { Call } from "../check/consistent/calls.js";
import type { Operation } from "../history.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Writes a new key, one that the snapshots may have, and a register. Gives the two writes that the scenarios look at. */
function write(scene: Scene, node: string, key: string): { readonly added: Operation; readonly booked: Call } {
  const added = scene.put(node, key, { attempts: 3 });
  scene.put(node, "shared", { attempts: 3 });
  return { added, booked: scene.registers.put(node, "seat", { attempts: 3 }) };
}

/** Takes the snapshots of each moment's members, with writes and `between` before the next moment, and puts them all back. */
function putAllBack(scene: Scene, moments: readonly (readonly string[])[], between: (next: number) => void): void {
  const { world, registers } = scene;
  registers.put("n1", "other");
  for (const [at, names] of moments.entries()) {
    if (at > 0) {
      between(at);
      scene.put("n1", "shared", { quorum: "all" });
    }
    world.run(500);
    for (const name of names) world.takeCopy(name);
  }
  for (const name of world.names) world.crash(name, "power");
  // The rounds of terms go by the clock's seconds, and a real recovery takes many of them.
  world.run(5_000);
  for (const name of world.names) world.member(name).recover();
}

/** The judge excuses writes whose disks were wiped. Here a wipe would be the fault of the advice. */
function demandKept(scene: Scene, writes: readonly Operation[]): void {
  for (const { key, tag } of writes.filter(({ outcome }) => outcome === "done")) {
    const read = scene.get("n1", key, { by: "c2", quorum: "all", attempts: 5 });
    if (!scene.shown(read).includes(tag)) scene.report("no-acknowledged-write-lost", `${key} lacks ${tag}`);
  }
}

function start(scene: Scene, name: string): void {
  scene.world.start(name);
  scene.world.run(4_000);
}

interface Recovery {
  readonly name: string;
  readonly nodes?: number;
  /** Gives the members whose folders the operator reinstates beforehand. */
  readonly declared: (names: readonly string[]) => readonly string[];
  /** Whether a member restarts between the snapshots. */
  readonly restarts?: boolean;
}

/** The seed chooses the ages of the snapshots and the order of the starts. */
function inAnyOrder({ name, nodes = 3, declared, restarts = false }: Recovery): Scenario {
  return {
    name: `all disks are put back and start in any order, ${name}: no later write is lost`,
    shape: { nodes },
    play: (scene) => {
      const { world } = scene;
      const rng = world.rng("recovery");
      const shuffled = (): string[] =>
        world.names
          .map((each) => ({ each, place: rng.float() }))
          .sort((a, b) => a.place - b.place)
          .map(({ each }) => each);
      const moments = shuffled().map((each) => [each]);
      putAllBack(scene, moments, () => {
        if (restarts) scene.restart(rng.pick(world.names), "kill");
        scene.settle();
      });
      for (const each of declared(shuffled())) world.member(each).reinstate();
      const writes = shuffled().map((each) => {
        start(scene, each);
        return write(scene, each, `after-${each}`).added;
      });
      scene.settle();
      demandKept(scene, writes);
    },
  };
}

/** The youngest snapshot alone has votes for the seat, and starts after the others have taken writes. */
function youngestLast(name: string, declared: readonly string[]): Scenario {
  return {
    name: `the youngest snapshot starts last, ${name}: it ends no member, and its votes outrank no later write`,
    play: (scene) => {
      const { world, registers } = scene;
      // Without `reinstate`, n2 would refuse an older n1 at once.
      const moments = declared.length > 0 ? [["n1"], ["n2"], ["n3"]] : [["n1", "n2"], ["n3"]];
      putAllBack(scene, moments, (next) => {
        if (next === moments.length - 1) for (let i = 0; i < 3; i++) registers.put("n1", "seat");
      });
      world.on((event) => event.kind === "fatal" && scene.report("no-lost-identity", `${event.node}: ${event.reason}`));
      for (const each of declared) world.member(each).reinstate();
      world.start("n1");
      start(scene, "n2");
      const { added, booked } = write(scene, "n1", "after");
      if (added.outcome !== "done" || booked.outcome !== "done")
        scene.report("comes-to-rest", "a majority takes no writes");
      start(scene, "n3");
      scene.settle();
      registers.get("n3", "seat", { attempts: 3 });
    },
  };
}

export const recoveries: readonly Scenario[] = [
  inAnyOrder({ name: "all reinstated", declared: (names) => names }),
  inAnyOrder({ name: "all reinstated, after restarts", declared: (names) => names, restarts: true }),
  inAnyOrder({ name: "all but one of five reinstated", declared: (names) => names.slice(1), nodes: 5 }),
  inAnyOrder({ name: "none reinstated", declared: () => [] }),
  inAnyOrder({ name: "none reinstated, after restarts", declared: () => [], restarts: true }),
  youngestLast("all reinstated", ["n1", "n2", "n3"]),
  youngestLast("not reinstated like the others", ["n1", "n2"]),
  youngestLast("none reinstated", []),
  {
    name: "snapshots that have taken writes and then meet one that knows of later starts keep those writes",
    play: (scene) => {
      putAllBack(scene, [["n1", "n2"], ["n3"]], () => {
        for (const name of ["n1", "n2", "n1", "n2"]) {
          scene.restart(name, "kill");
          scene.settle();
        }
      });
      scene.world.start("n1");
      start(scene, "n2");
      const { added } = write(scene, "n1", "after");
      start(scene, "n3");
      scene.settle();
      demandKept(scene, [added]);
    },
  },
  {
    name: "a snapshot that alone is reinstated does not vote with an owner that has missed a write",
    shape: { healers: { hints: false, readRepair: false, antiEntropy: false } },
    play: (scene) => {
      const { world, registers } = scene;
      registers.put("n1", "other");
      world.run(500);
      world.takeCopy("n3");
      world.crash("n2", "kill");
      registers.put("n1", "seat", { ifAbsent: true, attempts: 3 });
      for (const name of ["n1", "n3"]) world.crash(name, "kill");
      world.member("n3").recover();
      world.member("n3").reinstate();
      world.start("n2");
      start(scene, "n3");
      registers.put("n2", "seat", { ifAbsent: true, attempts: 3, by: "r2" });
    },
  },
];
