/** Transactions that collide, and messages of one that arrive after its end. */
import type { Access } from "../check/consistent/calls.js";
import { ACCOUNTS } from "../workload/consistent/programs.js";
import type { Scenario } from "./scenario.js";

const NODES = ["n1", "n2", "n3"];

export const transactions: readonly Scenario[] = [
  {
    name: "a transaction that an older one aborts at the moment of its commit takes effect wholly or not at all",
    finds: ["abort-without-compare-and-set"],
    play: ({ registers }) => {
      registers.openBank("n1");
      const even = ACCOUNTS.map((key): Access => ({ key, action: "put", amount: 100 }));
      for (let round = 0; round < 6; round++) {
        const calls = [...NODES, ...NODES].map((node, at) =>
          registers.begin(node, at % 2 === 0 ? even : even.toReversed(), { by: `r${at}`, timeoutMs: 5_000 }),
        );
        for (const call of calls) registers.wait(call);
        registers.audit("n2");
      }
    },
  },
  {
    name: "of two transactions that each change the key which the other checks, one is refused",
    finds: ["checked-key-without-intent"],
    play: ({ registers }) => {
      for (const round of [1, 2, 3]) {
        const [x, y] = [`x${round}`, `y${round}`];
        const create = (key: string, other: string): Access[] => [
          { key, action: "put", ifAbsent: true },
          { key: other, action: "check", ifAbsent: true },
        ];
        const calls = [registers.begin("n1", create(x, y)), registers.begin("n2", create(y, x), { by: "r2" })];
        for (const call of calls) registers.wait(call);
      }
    },
  },
  {
    name: "an intent that arrives after a retry has committed its transaction replaces no later write",
    finds: ["unlisted-intent-applied"],
    play: (scene) => {
      const { registers, world } = scene;
      const keys = ["a", "b", "c", "d"];
      for (const key of keys) registers.put("n2", key);
      const stored = (): number => world.registers("n1").length;
      scene.settle();
      const before = stored();
      const call = registers.begin("n1", keys.map((key): Access => ({ key, action: "put" })), { attempts: 3 });
      world.until(() => stored() > before, 1_000, 0.05);
      const late = scene.hold({ from: "n1", kind: "propose" });
      world.until(() => late.count > 0, 1_000, 0.05);
      world.crash("n1", "kill");
      registers.wait(call);
      for (const key of keys) registers.put("n2", key);
      late.release();
      world.run(200);
      for (const key of keys) registers.get("n3", key);
    },
  },
];
