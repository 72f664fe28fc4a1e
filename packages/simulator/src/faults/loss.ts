/** Flushed data is lost: a whole disk, or records in which a bit flips. The atlas allows a loss only if no acknowledged write can be lost with it. */
import type { KeyId, RecordKey } from "@kvorum/core";
import {
  MOMENTS,
  POWER_CUT_MOMENTS,
  targetOf,
  upTarget,
  type Family,
  type Stage,
  type Subject,
  type Target,
} from "./family.js";

export type LossFault =
  /** A part of a disk goes bad: this percentage of its records is damaged. */
  | { readonly kind: "rot"; readonly target: Target; readonly percent: number }
  /** The same for the records of its journal. */
  | { readonly kind: "rot-journal"; readonly target: Target; readonly percent: number }
  /** A bit flips in a fact that the node stores about itself. The node notices it at its next start, so its power is cut too. */
  | { readonly kind: "damage-fact"; readonly target: Target; readonly pick: number; readonly downMs: number }
  /** A bit flips in one record: that of the moment's key, or one chosen by `pick` (0 to 1). */
  | { readonly kind: "damage"; readonly target: Target; readonly pick: number }
  /** The power fails and the disk is lost. The member returns with an empty one. */
  | { readonly kind: "wipe"; readonly target: Target; readonly downMs: number };

export const loss: Family<LossFault> = {
  bites: ["wipe", "damage", "damage-fact", "rot"],
  moments: ({ kind }) => (kind === "wipe" ? POWER_CUT_MOMENTS : MOMENTS),
  draw: ({ rng, target, name, downMs }) => {
    switch (rng.pick(["wipe", "wipe", "wipe", "damage", "damage", "rot", "rot", "damage-fact"])) {
      case "wipe":
        return { kind: "wipe", target, downMs };
      case "damage":
        return { kind: "damage", target: rng.chance(0.7) ? "subject" : name(), pick: rng.float() };
      case "rot":
        return { kind: "rot", target, percent: rng.pick([5, 30, 100]) };
      default:
        return { kind: "damage-fact", target, pick: rng.float(), downMs };
    }
  },
  strike: (fault, stage, subject) => {
    switch (fault.kind) {
      case "wipe":
        return wipe(fault, stage, subject);
      case "damage":
        return damage(fault, stage, subject);
      case "rot":
        return rot(fault, stage, subject);
      case "rot-journal":
        return rotJournal(fault, stage, subject);
      case "damage-fact":
        return damageFact(fault, stage, subject);
    }
  },
};

function wipe(fault: LossFault & { readonly kind: "wipe" }, stage: Stage, subject: Subject): boolean {
  const { world, atlas } = stage;
  const name = upTarget(fault, stage, subject);
  if (name === undefined || !atlas.mayWipe(name)) return false;
  world.crash(name, "power");
  world.wipe(name);
  atlas.wiped(name);
  stage.later(fault.downMs, () => world.start(name));
  return true;
}

/** Counts as the loss of the whole disk, because a node whose identity is damaged refuses its folder. */
function damageFact(fault: LossFault & { readonly kind: "damage-fact" }, stage: Stage, subject: Subject): boolean {
  const { world, atlas } = stage;
  const name = upTarget(fault, stage, subject);
  if (name === undefined || !atlas.mayWipe(name)) return false;
  world.crash(name, "power");
  stage.later(fault.downMs, () => world.start(name));
  if (!world.damageFact(name, fault.pick)) return false;
  atlas.wiped(name);
  return true;
}

function rot(fault: LossFault & { readonly kind: "rot" }, stage: Stage, subject: Subject): boolean {
  const name = targetOf(fault, stage, subject);
  if (name === undefined) return false;
  const { world } = stage;
  const rng = world.rng(`rot/${name}/${world.nowMs}`);
  const records = recordsOf(stage, name, "keys").filter(() => rng.chance(fault.percent / 100));
  const damaged = records.filter((record) => damageKey(stage, name, world.keyOfId(record.key)));
  if (damaged.length > 0) world.chronicle.bit("rot");
  return damaged.length > 0;
}

function rotJournal(fault: LossFault & { readonly kind: "rot-journal" }, stage: Stage, subject: Subject): boolean {
  const { world, atlas } = stage;
  const name = targetOf(fault, stage, subject);
  if (name === undefined || !atlas.mayWipe(name)) return false;
  const rng = world.rng(`rot-journal/${name}`);
  const damaged = recordsOf(stage, name, "journal").filter(
    (record) => rng.chance(fault.percent / 100) && world.member(name).damage(record),
  );
  if (damaged.length === 0) return false;
  for (const { partition, hash, key } of damaged) atlas.damaged(name, { partition, hash, id: key });
  world.chronicle.fault("damage", name, "its journal");
  world.chronicle.bit("rot-journal");
  return true;
}

function recordsOf({ world }: Stage, name: string, part: "keys" | "journal"): RecordKey[] {
  const journal = world.shape.partitions + 1;
  return [...world.member(name).disk.proven.records()].filter(
    ({ partition }) => (partition === journal) === (part === "journal"),
  );
}

function damage(fault: LossFault & { readonly kind: "damage" }, stage: Stage, subject: Subject): boolean {
  const { world } = stage;
  const name = targetOf(fault, stage, subject);
  if (name === undefined) return false;
  const id = name === subject.node ? subject.id : undefined;
  const key = id === undefined ? anyKey(stage, name, fault.pick) : world.keyOfId(id);
  return key !== undefined && damageKey(stage, name, key);
}

function damageKey({ world, atlas }: Stage, name: string, key: KeyId): boolean {
  if (!atlas.mayDamage(name, key) || !world.damageRecord(name, key)) return false;
  atlas.damaged(name, key);
  return true;
}

function anyKey(stage: Stage, name: string, pick: number): KeyId | undefined {
  const records = recordsOf(stage, name, "keys");
  const record = records[Math.floor(pick * records.length)];
  return record && stage.world.keyOfId(record.key);
}
