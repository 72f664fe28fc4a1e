/** Scenarios of registers: proposals that reach too few owners, votes that are not on disk, owners that change, and retries. */
import { COPYING, limits } from "@kvorum/core";
import { described } from "../check/consistent/calls.js";
import type { Hold } from "../world/hold.js";
import { REGISTERS } from "../world/world.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** They would bring an owner what the scenario keeps from it. */
export const unrepaired = { healers: { hints: false, readRepair: false, antiEntropy: false } };
/** For calls that cannot succeed. */
export const BRIEFLY = { timeoutMs: 100 };
export const PATIENTLY = { timeoutMs: 3_000 };
const TAKEOVER_MS = 2_000;

type Three = readonly [string, string, string];

/** The first is the proposer while it runs, and then the second. */
export function ownersOf(scene: Scene): Three {
  return scene.registers.owners("k") as Three;
}

export function stop(scene: Scene, name: string): void {
  const { world } = scene;
  world.crash(name, "kill");
  const isNoticed = (other: string): boolean => !world.isUp(other) || scene.seesDown(other, name);
  scene.until(`${name} seems down`, () => world.standing.every(isNoticed));
}

export function start(scene: Scene, name: string): void {
  const { world } = scene;
  world.start(name);
  const sees = (a: string, b: string): boolean => world.node(a)?.membership.seemsAlive(b) === true;
  const isMet = (other: string): boolean => !world.isUp(other) || (sees(other, name) && sees(name, other));
  scene.until(`${name} is back`, () => world.isUp(name) && world.standing.every(isMet));
  world.run(limits.redialMaxMs);
}

/** The member proposes to create the key, and dies before `missing` (default: any other owner) hears of it. */
function proposeInVain(scene: Scene, name: string, key = "k", missing?: string): void {
  const held = scene.hold({ kind: "accepts", from: name, ...(missing !== undefined && { to: missing }) });
  scene.registers.put(name, key, { ifAbsent: true, ...BRIEFLY });
  scene.until("the proposal is made", () => held.count > 0);
  stop(scene, name);
  held.drop();
}

interface Move {
  readonly key: string;
  readonly partition: number;
  /** The third of the old owners gives way to n4. */
  readonly old: Three;
}

/** Lets n4 join, until a key is in phase 1 of its move. */
function beginMove(scene: Scene): Move {
  const { world, registers } = scene;
  const moves = Array.from({ length: 64 }, (_, i): Move => {
    const key = `k${i}`;
    return { key, partition: world.keyOf(REGISTERS, key).partition, old: registers.owners(key) as Three };
  });
  world.start("n4");
  const hasBegun = ({ partition, old }: Move): boolean => {
    const placement = world.node("n4")?.placement(partition);
    return placement?.phase === COPYING && placement.writes[1]?.includes(old[2]) === false;
  };
  scene.until("a move begins", () => moves.some(hasBegun));
  return moves.find(hasBegun) as Move;
}

function isMoved({ world }: Scene, { partition }: Move, at: readonly string[]): boolean {
  return at.every((name) => world.node(name)?.placement(partition).reads.includes("n4") === true);
}

const voting: readonly Scenario[] = [
  {
    name: "a new proposer that missed a write finds it before it proposes",
    shape: unrepaired,
    play: (scene) => {
      const [a, b] = ownersOf(scene);
      stop(scene, b);
      scene.registers.put(a, "k", { ifAbsent: true });
      start(scene, b);
      stop(scene, a);
      scene.registers.put(b, "k", { ifAbsent: true, ...PATIENTLY });
    },
  },
  {
    name: "a read does not show a proposal that only one owner has",
    shape: unrepaired,
    play: (scene) => {
      const { registers } = scene;
      const [a, b] = ownersOf(scene);
      registers.put(a, "k");
      const held = scene.hold({ kind: "accepts" });
      registers.put(a, "k", BRIEFLY);
      registers.get(a, "k", BRIEFLY);
      stop(scene, a);
      held.drop();
      registers.get(b, "k", PATIENTLY);
    },
  },
  {
    name: "a proposal that repair has copied to a majority is not chosen, because a later one may have passed it over",
    play: (scene) => {
      const { world, registers } = scene;
      const [a, b, c] = ownersOf(scene);
      proposeInVain(scene, a);
      proposeInVain(scene, b);
      start(scene, a);
      scene.until("repair has copied the first proposal", () => world.stored(c, REGISTERS, "k") !== undefined);
      registers.get(c, "k", PATIENTLY);
      stop(scene, a);
      start(scene, b);
      registers.get(b, "k", PATIENTLY);
    },
  },
  {
    name: "a read does not count votes that a power cut can still take",
    shape: { flushMs: 120, ...unrepaired },
    play: (scene) => {
      const { world, registers } = scene;
      const [a, b, c] = ownersOf(scene);
      registers.put(a, "k", PATIENTLY);
      stop(scene, c);
      registers.put(a, "k", { timeoutMs: 20 });
      registers.get(a, "k", { timeoutMs: 20 });
      for (const name of [a, b]) world.crash(name, "power");
      for (const name of [b, c]) start(scene, name);
      registers.get(b, "k", PATIENTLY);
    },
  },
  {
    name: "a proposer whose disk was full does not build on its own record",
    shape: unrepaired,
    play: (scene) => {
      const [a] = ownersOf(scene);
      for (const isFull of [false, true, false]) {
        scene.world.fillDisk(a, isFull);
        scene.registers.increment(a, "k");
      }
    },
  },
  {
    name: `a key can be written within ${TAKEOVER_MS} ms after its proposer died, however it died`,
    shape: { nodes: 4, gossipIntervalMs: 1_000 },
    play: (scene) => {
      const { world, registers } = scene;
      const [a] = ownersOf(scene);
      for (const through of world.standing.filter((name) => name !== a)) {
        for (const how of ["kill", "power"] as const) {
          // By then the first owner has taken its partition back.
          world.run(6_000);
          registers.put(a, "k");
          world.crash(a, how);
          const call = registers.put(through, "k", { timeoutMs: TAKEOVER_MS });
          if (call.outcome !== "done") scene.report("a-takeover-is-quick", `after ${how}: ${described(call)}`);
          start(scene, a);
        }
      }
    },
  },
  {
    name: "a member that has just been paused itself replaces a silent proposer as quickly",
    shape: { gossipIntervalMs: 1_000 },
    play: (scene) => {
      const { world, registers } = scene;
      const [a, b] = ownersOf(scene);
      registers.put(a, "k");
      scene.at("flushing", b, () => world.pause(b, 4_000));
      registers.put(a, "k");
      world.run(7_000);
      registers.put(a, "k");
      world.pause(a, 10_000);
      const call = registers.put(b, "k", { timeoutMs: TAKEOVER_MS });
      if (call.outcome !== "done") scene.report("a-takeover-is-quick", described(call));
    },
  },
];

const moving: readonly Scenario[] = [
  {
    name: "while a register moves, a write needs a majority of the new owners too",
    shape: unrepaired,
    play: (scene) => {
      const move = beginMove(scene);
      const { key, old } = move;
      const [a, b, c] = old;
      const held = [b, "n4"].map((to): Hold => scene.hold({ kind: "accepts", to }));
      // Else the former owner would bring them its state, before it deletes its copy.
      held.push(scene.hold({ kind: "verify" }));
      while (!isMoved(scene, move, [b, "n4"])) scene.registers.increment(a, key, BRIEFLY);
      for (const name of [a, c]) stop(scene, name);
      for (const each of held) each.drop();
      scene.registers.get(b, key, PATIENTLY);
    },
  },
  {
    name: "votes from before a move do not count as a majority of the new owners",
    shape: unrepaired,
    play: (scene) => {
      const { world, registers } = scene;
      const move = beginMove(scene);
      const { key, partition, old } = move;
      const [a, b, c] = old;
      // The move stays in phase 1 as long as one of its owners is down.
      scene.until("n4 has merged", () => world.node("n4")?.isSyncing(partition) === false);
      stop(scene, b);
      proposeInVain(scene, a, key, c);
      start(scene, b);
      proposeInVain(scene, b, key);
      for (const name of [a, b]) start(scene, name);
      scene.settle();
      stop(scene, b);
      registers.get(a, key, PATIENTLY);
      stop(scene, a);
      start(scene, b);
      registers.get(b, key, PATIENTLY);
    },
  },
  {
    name: "after two of five owners were removed, two of the others are no majority until they have merged",
    shape: { nodes: 5, replicas: 5, ...unrepaired },
    play: (scene) => {
      const { world, registers } = scene;
      for (const name of ["n1", "n2"]) stop(scene, name);
      registers.put("n3", "k", PATIENTLY);
      for (const name of ["n1", "n2"]) start(scene, name);
      for (const name of ["n4", "n5"]) stop(scene, name);
      const held = scene.hold({ kind: "owner-said", from: "n3" });
      const pulled = scene.hold({ kind: "indexed", from: "n3" });
      for (const name of ["n4", "n5"]) world.remove(name, "n1");
      const knows = (name: string): boolean => world.node(name)?.membership.memberTable.members().length === 3;
      scene.until("both are removed", () => ["n1", "n2"].every(knows));
      registers.get("n1", "k");
      for (const each of [held, pulled]) each.release();
    },
  },
];

const ending: readonly Scenario[] = [
  {
    name: "the versions of a key grow although it was reaped between them",
    shape: { gossipIntervalMs: 1_000, ...unrepaired },
    play: (scene) => {
      const { world, registers } = scene;
      const owners = ownersOf(scene);
      registers.put(owners[0], "k");
      registers.delete(owners[0], "k");
      world.run(limits.receiptLifeMs);
      scene.until("k is reaped", () => owners.every((name) => world.stored(name, REGISTERS, "k") === undefined));
    },
  },
  {
    name: "a value that has expired by one member's clock is gone for all",
    play: (scene) => {
      const { world, registers } = scene;
      const [a, b, c] = ownersOf(scene);
      registers.put(a, "k", { ttlSeconds: 1 });
      // Too little for members to notice.
      world.skew(c, 300);
      for (let reads = 0; reads < 12; reads++) {
        world.run(100);
        for (const name of [c, b]) registers.get(name, "k");
      }
    },
  },
];

const retrying: readonly Scenario[] = [
  {
    name: "a first attempt that arrives after its retry was refused is refused too",
    play: (scene) => {
      const { registers } = scene;
      registers.put("n1", "k");
      const held = scene.hold({ kind: "put", to: "n1" });
      registers.put("n1", "k", { ifAbsent: true, attempts: 2, ...BRIEFLY });
      registers.delete("n2", "k");
      held.release();
      scene.world.run(100);
    },
  },
];

export const registers: readonly Scenario[] = [...voting, ...moving, ...ending, ...retrying];
