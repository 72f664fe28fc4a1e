/** The faults of a run. Each one ends by itself. */
import type { Rng } from "@kvorum/core";
import type { TestCluster } from "../../../../core/test/node/cluster.js";
import type { Doors } from "./doors.js";

/** `lasts` resolves when the fault is to end. */
type Fault = (doors: Doors, member: string, lasts: () => Promise<void>, rng: Rng) => Promise<void>;

interface Kind {
  readonly name: string;
  readonly fault: Fault;
  readonly fits?: (cluster: TestCluster, member: string) => boolean;
  /** A run has at most one fault of each such sort. Above all, a write survives the loss of one disk, and not of two. */
  readonly once?: "join" | "leave" | "loss";
}

/** The others join through it. It has no seeds, so with an empty disk it would found another cluster. */
const FOUNDER = "n1";

const down =
  (how: "kill" | "cutPower", disk: "same" | "empty" = "same"): Fault =>
  async (doors, member, lasts) => {
    doors.end(member, how);
    await lasts();
    doors.start(member, disk);
  };

const cutOff: Fault = async ({ cluster }, member, lasts, rng) => {
  const share = rng.pick([1, 1, 0.5]);
  const others = [...cluster.members.keys()].filter((other) => other !== member && rng.chance(share));
  const addresses = others.map((other) => [cluster.member(member).address, cluster.member(other).address] as const);
  for (const pair of addresses) cluster.network.cut(...pair);
  await lasts();
  for (const pair of addresses) cluster.network.heal(...pair);
};

const disk =
  (settings: { full: true } | { flushMs: number }): Fault =>
  async ({ cluster }, member, lasts) => {
    const { storage } = cluster.member(member);
    const { full, flushMs } = storage;
    Object.assign(storage, settings);
    await lasts();
    Object.assign(storage, { full, flushMs });
  };

const clockAhead: Fault = async ({ cluster }, member, lasts) => {
  cluster.member(member).skewMs = 20_000;
  await lasts();
  cluster.member(member).skewMs = 0;
};

const leave: Fault = async (doors, member) => {
  const { cluster } = doors;
  const { node } = cluster.member(member);
  if (node === undefined || !(await new Promise<{ ok: boolean }>((done) => node.leave(member, done))).ok) return;
  while (cluster.member(member).departed !== true) await doors.sleep(50);
  doors.end(member, "kill");
  cluster.members.delete(member);
};

const removal: Fault = async (doors, member, lasts) => {
  const { cluster } = doors;
  const isMember = (): boolean =>
    cluster
      .node(FOUNDER)
      .membership.memberTable.members()
      .some(({ name }) => name === member);
  doors.end(member, "cutPower");
  do {
    await lasts();
    if (!cluster.member(FOUNDER).alive) continue;
    const answered = new Promise((done) => cluster.member(FOUNDER).node?.remove(member, { force: false }, done));
    // The founder may die before it answers.
    await Promise.race([answered, doors.sleep(10_000)]);
  } while (!doors.open.includes(FOUNDER) || isMember());
  cluster.members.delete(member);
};

const isSpare = ({ members }: TestCluster, member: string): boolean => member !== FOUNDER && members.size > 3;

const KINDS: readonly Kind[] = [
  { name: "kill", fault: down("kill") },
  { name: "power cut", fault: down("cutPower") },
  { name: "cut off", fault: cutOff },
  { name: "clock ahead", fault: clockAhead },
  { name: "slow disk", fault: disk({ flushMs: 200 }) },
  // A first start on a full disk ends the process.
  {
    name: "full disk",
    fault: disk({ full: true }),
    fits: (cluster, member) => cluster.member(member).node !== undefined,
  },
  { name: "join beside", fault: async (doors) => doors.start("new"), once: "join" },
  { name: "leave", fault: leave, fits: isSpare, once: "leave" },
  { name: "lost disk", fault: down("kill", "empty"), fits: (_, member) => member !== FOUNDER, once: "loss" },
  { name: "removal", fault: removal, fits: isSpare, once: "loss" },
];

/** Strikes until `endMs`, and resolves with what it did when all of that has ended. A member has one fault at a time. */
export async function strike(doors: Doors, rng: Rng, endMs: number, mayLoseDisk: boolean): Promise<string[]> {
  const { cluster } = doors;
  let kinds = KINDS.filter(({ once }) => (mayLoseDisk || once !== "loss") && rng.chance(0.6));
  const [gapMs, lastsMs] = [rng.pick([700, 2_000, 4_000]), rng.pick([500, 3_000, 12_000])];
  const struck = new Map<string, Promise<unknown>>();
  const story: string[] = [];
  while (doors.nowMs < endMs && kinds.length > 0) {
    await doors.sleep(rng.below(gapMs));
    const [{ name, fault, fits, once }, member] = [rng.pick(kinds), rng.pick([...cluster.members.keys()])];
    if (struck.has(member) || fits?.(cluster, member) === false) continue;
    if (once !== undefined) kinds = kinds.filter((other) => other.once !== once);
    const forMs = 50 + rng.below(lastsMs);
    story.push(`${doors.nowMs} ms: ${name} ${member}, ${forMs} ms`);
    const striking = fault(doors, member, () => doors.sleep(forMs), rng).then(() => struck.delete(member));
    struck.set(member, striking);
  }
  await Promise.all(struck.values());
  return story;
}
