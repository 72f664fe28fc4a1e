/** Transactions whose steps meet in an unlucky order. Some play several rounds, because a record's proposer follows from a hash. */
import { described, type Access } from "../check/consistent/calls.js";
import { intentsOf } from "../check/consistent/judge.js";
import { versionOf } from "../workload/consistent/programs.js";
import { REGISTERS } from "../world/world.js";
import { leapAhead } from "./clocks.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const ROUNDS = [1, 2, 3, 4, 5, 6];
/** Long enough for a few rounds of consensus, and too short for a proposer to be replaced. */
const WHILE_MS = 80;

/** A new key whose proposer is this member. */
function keyAt({ registers }: Scene, member: string, prefix: string): string {
  for (let at = 0; ; at++) if (registers.owners(`${prefix}-${at}`)[0] === member) return `${prefix}-${at}`;
}

export const transactions: readonly Scenario[] = [
  {
    name: "a writer whose clock jumps ahead takes a transaction for abandoned, and its abort arrives after the commit",
    play: (scene) => {
      const { registers, world } = scene;
      for (const round of ROUNDS) {
        const key = keyAt(scene, "n2", `seat-${round}`);
        const transaction = registers.begin("n1", [{ key, action: "put", ifAbsent: true }]);
        world.until(() => world.stored("n2", REGISTERS, key) !== undefined, 1_000, 0.1);
        world.skew("n2", 1_500);
        const commit = scene.hold({ from: "n1", to: "n3", kind: "propose" });
        const abort = scene.hold({ from: "n2", to: "n3", kind: "propose" });
        const resolve = scene.hold({ from: "n1", to: "n2", kind: "propose" });
        const writer = registers.begin("n2", { key, action: "put", ifAbsent: true }, { by: "r2" });
        for (const held of [commit, abort, resolve]) {
          world.run(WHILE_MS);
          held.release();
        }
        for (const call of [transaction, writer]) registers.wait(call);
      }
    },
  },
  {
    name: "of two transactions that each change the key which the other checks, one is refused",
    play: (scene) => {
      const { registers, world } = scene;
      for (const round of ROUNDS) {
        const x = keyAt(scene, "n1", `x-${round}`);
        const y = keyAt(scene, "n2", `y-${round}`);
        const versions = new Map([x, y].map((key) => [key, versionOf(registers.put("n3", key))]));
        const change = (key: string, other: string): Access[] => [
          { key, action: "put" },
          { key: other, action: "check", ifVersion: versions.get(other) ?? "" },
        ];
        // Both check at their own member, before the other's put arrives there.
        const puts = [
          scene.hold({ from: "n1", to: "n2", kind: "propose" }),
          scene.hold({ from: "n2", to: "n1", kind: "propose" }),
        ];
        const calls = [registers.begin("n1", change(y, x)), registers.begin("n2", change(x, y), { by: "r2" })];
        world.run(WHILE_MS);
        for (const held of puts) held.release();
        for (const call of calls) registers.wait(call);
      }
    },
  },
  {
    name: "an intent that arrives after a retry has committed its transaction replaces no later write",
    play: (scene) => {
      const { registers, world } = scene;
      for (const round of ROUNDS) {
        const key = keyAt(scene, "n2", `late-${round}`);
        const claim = scene.hold({ from: "n1", to: "n2", kind: "propose" });
        const transaction = registers.begin("n1", [{ key, action: "put" }], { attempts: 2 });
        world.run(WHILE_MS);
        world.pause("n1", 2_000);
        registers.wait(transaction);
        registers.put("n2", key);
        world.run(WHILE_MS);
        claim.release();
        world.run(WHILE_MS);
        registers.get("n3", key);
        world.run(2_000);
      }
    },
  },
  {
    name: "while the expiry of a transaction's record is in doubt, its intent is resolved and its retry is answered",
    play: (scene) => {
      const { registers, world } = scene;
      const key = keyAt(scene, "n2", "free");
      const taken = keyAt(scene, "n1", "taken");
      const committed = registers.transact("n1", [{ key: taken, action: "put" }]);
      // A refusal finishes the record, which then has an expiry, before the intents are resolved.
      const steps = { from: "n1", to: "n2", kind: "propose" } as const;
      let held = scene.hold(steps);
      const refused = registers.begin(
        "n1",
        [key, taken].map((each) => ({ key: each, action: "put", ifAbsent: true })),
      );
      // Each step reaches n2 late. The last one, which resolves the intent, leaves with the answer and is lost.
      while (!world.until(() => refused() !== undefined, WHILE_MS)) {
        held.release();
        held = scene.hold(steps);
      }
      world.crash("n1", "kill");
      held.drop();
      leapAhead(scene);
      scene.until("the intent is left behind", () => intentsOf(world, false).includes(`${REGISTERS}/${key}`));
      const patient = { attempts: 3, timeoutMs: 3_000 };
      const calls = [registers.get("n2", key, patient), registers.put("n2", key, patient)];
      for (const call of [...calls, registers.again(committed, "n2", patient)])
        if (call.outcome !== "done") scene.report("registers-recover", described(call));
    },
  },
];
