/** Scenarios of late retries on registers, whose receipts have left the key's state (decision 81). */
import type { Call } from "../check/consistent/calls.js";
import { RECEIPTS_MAX } from "../world/settings.js";
import { repair } from "./lost-votes.js";
import { BRIEFLY, ownersOf, PATIENTLY, start, stop, unrepaired } from "./registers.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const INCREMENT = { key: "k", action: "increment" } as const;

/** So many calls at once that earlier receipts leave the state. */
function crowd({ registers }: Scene, begin: () => () => Call | undefined): void {
  for (const each of Array.from({ length: RECEIPTS_MAX + 1 }, begin)) registers.wait(each);
}

function incrementOften(scene: Scene, node: string): void {
  crowd(scene, () => scene.registers.begin(node, INCREMENT, PATIENTLY));
}

function demandDone(scene: Scene, { name, outcome, failure }: Call): void {
  if (outcome !== "done") scene.report("a-retry-is-the-same-write", `the retry of ${name} got ${failure}`);
}

/** Begins an increment. Its retries are lost until the result is called, and then one must succeed. */
function beginLongCall(scene: Scene, node: string, first: "arrives" | "is lost"): () => void {
  const holdAttempts = () => scene.hold({ kind: "put", from: "r2" });
  const early = first === "is lost" ? holdAttempts() : undefined;
  const call = scene.registers.begin(node, INCREMENT, { by: "r2", attempts: 50 });
  scene.world.run(100);
  const held = early ?? holdAttempts();
  return () => {
    held.drop();
    demandDone(scene, scene.registers.wait(call));
  };
}

/** Only the proposer votes for an increment, and dies. */
function incrementInVain(scene: Scene, proposer: string): () => void {
  const held = scene.hold({ kind: "accepts", from: proposer });
  const retry = beginLongCall(scene, proposer, "arrives");
  stop(scene, proposer);
  held.drop();
  return retry;
}

/** The returned call's receipt is in the first owner's journal and in the third one's state. The second has never seen it. */
function leaveInOldState(scene: Scene): Call {
  const { registers } = scene;
  const [a, b, c] = ownersOf(scene);
  const missed = scene.hold({ kind: "accepts", to: b });
  const first = registers.increment(a, "k");
  for (let count = 1; count < RECEIPTS_MAX; count++) registers.increment(a, "k");
  missed.drop();
  const dropping = scene.hold({ kind: "accepts", to: c });
  registers.increment(a, "k");
  dropping.drop();
  return first;
}

function damage(scene: Scene, name: string): void {
  scene.registers.damage(name, "k");
  repair(scene, name, "k");
}

function replaceDisk(scene: Scene, name: string): void {
  const { world } = scene;
  scene.replace(name);
  scene.until(`${name} is up`, () => world.isUp(name));
  scene.settle();
}

export const registerReceipts: readonly Scenario[] = [
  {
    name: "all owners of a busy register lose their power: one retry gets its first answer, and one that has not run does",
    play: (scene) => {
      const { world, registers } = scene;
      const first = registers.increment("n1", "k");
      const retry = beginLongCall(scene, "n1", "is lost");
      incrementOften(scene, "n1");
      for (const name of world.names) world.crash(name, "power");
      for (const name of world.names) world.start(name);
      scene.settle();
      retry();
      demandDone(scene, registers.again(first, "n2", PATIENTLY));
    },
  },
  {
    name: "a register's new proposer finds a receipt that only another owner's old state has",
    shape: unrepaired,
    play: (scene) => {
      const [a, b] = ownersOf(scene);
      const first = leaveInOldState(scene);
      stop(scene, a);
      demandDone(scene, scene.registers.again(first, b, PATIENTLY));
    },
  },
  {
    name: "a refill takes a register's receipts from a state that loses the merge",
    shape: unrepaired,
    play: (scene) => {
      const [a, b, c] = ownersOf(scene);
      const first = leaveInOldState(scene);
      replaceDisk(scene, a);
      stop(scene, c);
      demandDone(scene, scene.registers.again(first, b, PATIENTLY));
    },
  },
  {
    name: "a register's receipt is lost with a damaged record: its retry does not run again",
    shape: unrepaired,
    play: (scene) => {
      const [a, b, c] = ownersOf(scene);
      const first = leaveInOldState(scene);
      const retry = beginLongCall(scene, a, "is lost");
      damage(scene, c);
      // The two others are a majority that has lost nothing.
      retry();
      stop(scene, a);
      scene.registers.again(first, b, PATIENTLY);
    },
  },
  {
    name: "a register's receipt is lost with a damaged record and a disk: the refilled owner does not rule it out",
    shape: unrepaired,
    play: (scene) => {
      const [a, b, c] = ownersOf(scene);
      const first = leaveInOldState(scene);
      damage(scene, c);
      replaceDisk(scene, a);
      scene.registers.again(first, b, PATIENTLY);
    },
  },
  {
    name: "a register keeps a receipt that only one owner has seen until a majority has it",
    shape: unrepaired,
    play: (scene) => {
      const [a] = ownersOf(scene);
      const retry = incrementInVain(scene, a);
      start(scene, a);
      incrementOften(scene, a);
      stop(scene, a);
      retry();
    },
  },
  {
    name: "the receipt in a register's proposal that was passed over does not count",
    shape: unrepaired,
    play: (scene) => {
      const [a, b, c] = ownersOf(scene);
      scene.registers.increment(a, "k");
      incrementOften(scene, a);
      const retry = incrementInVain(scene, a);
      scene.registers.increment(b, "k", PATIENTLY);
      start(scene, a);
      stop(scene, c);
      retry();
    },
  },
  {
    name: "a register has refused many retries: their first attempts arrive late, and are refused too",
    play: (scene) => {
      const { registers } = scene;
      registers.put("n1", "k");
      const held = scene.hold({ kind: "put", to: "n1" });
      const create = () =>
        registers.begin("n1", { key: "k", action: "put", ifAbsent: true }, { attempts: 2, ...BRIEFLY });
      registers.wait(create());
      crowd(scene, create);
      registers.delete("n2", "k");
      held.release();
      scene.world.run(100);
    },
  },
];
