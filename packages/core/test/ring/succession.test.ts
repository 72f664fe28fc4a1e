/**
 * A model of one step of a partition whose authors are removed or replaced. Members learn the membership log at different
 * times, so each may take itself for the author, and a removed one goes on as if nothing had happened. Whatever any of
 * them puts in force may reach an outsider and return. So all of it must be one assignment (I310).
 */
import { describe, expect, it } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { stepAfter } from "../../src/ring/assignment-step.js";
import { authorOf, type Assignment } from "../../src/ring/assignment.js";
import { count } from "../counts.js";

/** A rule that is broken on purpose, to show that the model detects it. */
type Mistake = "none" | "no-proposal" | "reports-ignored" | "any-log";

/** An instance is a letter; the capital one replaces the small one. */
interface Log {
  readonly instances: string;
  readonly target: string;
}

interface Instance {
  /** The index of the log that it has. */
  log: number;
  proposal: Assignment | undefined;
  /** What it has heard as an author. */
  reported: Assignment | undefined;
  seen: Set<string>;
  accepted: Set<string>;
}

const current: Assignment = { epoch: 7, from: [], to: ["a", "b", "c"], phase: 3 };
const histories: readonly (readonly Log[])[] = [
  [
    { instances: "abcde", target: "abd" },
    { instances: "bcde", target: "bce" },
    { instances: "cde", target: "cde" },
  ],
  [
    { instances: "abcde", target: "abd" },
    { instances: "Abcde", target: "abe" },
    { instances: "bcde", target: "bcd" },
  ],
];

/** Follows one random history, and returns the assignments that were put in force. */
function inForceAfter(logs: readonly Log[], mistake: Mistake, rng: Rng): Set<string> {
  const instances = new Map<string, Instance>();
  logs.forEach(({ instances: ids }, log) => {
    for (const id of ids)
      if (!instances.has(id)) instances.set(id, { ...nothingHeard(), log, proposal: undefined, reported: undefined });
  });
  const inForce = new Set<string>();
  const inFlight: (() => void)[] = [];

  const ask = (author: Instance, id: string, proposed: Assignment | undefined): void => {
    const { log } = author;
    const member = instances.get(id) as Instance;
    inFlight.push(() => {
      if (proposed !== undefined && (member.log === log || mistake === "any-log")) member.proposal = proposed;
      const { proposal } = member;
      if (member.log !== log && mistake !== "any-log") return;
      inFlight.push(() => {
        if (author.log !== log) return;
        author.seen.add(id.toLowerCase());
        if (mistake !== "reports-ignored") author.reported = proposal ?? author.reported;
        if (proposed !== undefined && proposal === proposed) author.accepted.add(id.toLowerCase());
      });
    });
  };

  const act = (id: string, author: Instance): void => {
    const log = logs[author.log] as Log;
    const members = log.instances.toLowerCase().split("");
    const target = log.target.split("");
    const isMember = (name: string): boolean => members.includes(name);
    const self = id.toLowerCase();
    if (!log.instances.includes(id) || authorOf(current, target, isMember) !== self) return;
    const step = stepAfter(current, {
      members,
      isMember,
      target,
      needsAll: false,
      hasConfirmed: () => true,
      proposal: author.proposal ?? author.reported,
      hasSeen: (name) => name === self || author.seen.has(name),
      hasAccepted: (name) => author.accepted.has(name),
    });
    if (step.kind === "none") return;
    const next = "next" in step ? step.next : undefined;
    if (step.kind === "go" || (next !== undefined && mistake === "no-proposal")) {
      inForce.add(next?.to.join("") ?? "");
    } else if (step.by.includes(self)) {
      author.proposal = next;
      author.accepted.add(self);
    } else {
      ask(author, log.instances[members.indexOf(rng.pick(step.by))] as string, next);
    }
  };

  const all = [...instances];
  for (let event = 0; event < 400; event++) {
    const [id, instance] = rng.pick(all);
    const chance = rng.float();
    if (chance < 0.05 && instance.log < logs.length - 1) Object.assign(instance, nothingHeard()).log++;
    else if (chance < 0.6) act(id, instance);
    else inFlight.splice(Math.floor(rng.float() * inFlight.length), 1)[0]?.();
  }
  return inForce;
}

function nothingHeard(): Pick<Instance, "seen" | "accepted"> {
  return { seen: new Set(), accepted: new Set() };
}

function outcomes(mistake: Mistake, runs: number): Set<string>[] {
  const rng = new Rng(3);
  return Array.from({ length: runs }, () => inForceAfter(rng.pick(histories), mistake, rng));
}

describe("a partition whose authors are removed or replaced", () => {
  it("has one assignment for each epoch, whichever author has proposed it", () => {
    const all = outcomes("none", count(1_000, 200_000));
    expect(all.filter(({ size }) => size > 1)).toEqual([]);
    expect(new Set(all.flatMap((each) => [...each]))).toEqual(new Set(["abd", "abe", "bcd", "bce", "cde"]));
  });

  it.each<Mistake>(["no-proposal", "reports-ignored", "any-log"])("has two when a rule is broken: %s", (mistake) => {
    expect(outcomes(mistake, 500).some(({ size }) => size > 1)).toBe(true);
  });
});
