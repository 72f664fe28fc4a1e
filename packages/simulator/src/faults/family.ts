/**
 * The interface of a family of faults: it draws faults from the seed as plain data, applies them, and names the effects that reports must show. Each
 * file of this folder holds one; all.ts lists them.
 */
import type { Rng } from "@kvorum/core";
import type { Atlas } from "../run/atlas.js";
import type { SimulatedWorld } from "../world/simulated-world.js";

/** Moments at which a fault can strike: the n-th event of a kind after the clients have begun, at one member or at any. */
export const momentKinds = ["asked", "acknowledged", "flushing", "flushed", "merging", "up", "ring"] as const;
export type MomentKind = (typeof momentKinds)[number];

/** A member's name, or `subject`: the member at which the event happened that triggers the fault. */
export type Target = string;

/** What a family may know about the run. */
export interface FaultShape {
  readonly nodes: number;
  readonly clients: number;
  readonly activeMs: number;
  readonly skewMsMax?: number;
}

/** Values that are drawn for every fault before its family draws its own. */
export interface Draw {
  readonly rng: Rng;
  readonly target: Target;
  /** Draws one of the founding members. */
  readonly name: () => string;
  readonly downMs: number;
  readonly forMs: number;
}

/** Where a fault strikes. */
export interface Subject {
  readonly node: string;
  /** The key of the event, if it has one. */
  readonly id: Uint8Array | undefined;
}

/** What a fault may use. */
export interface Stage {
  readonly world: SimulatedWorld;
  readonly atlas: Atlas;
  /** Runs something later, such as the end of the fault, unless everything was healed before. */
  readonly later: (delayMs: number, run: () => void) => void;
}

export interface Family<Fault extends { readonly kind: string }> {
  /** The names under which this family's effects are counted (`world.chronicle.bit`). In many runs, each must occur. */
  readonly bites: readonly string[];
  /** Moments worth aiming at. Default: {@link MOMENTS}. */
  readonly moments?: (fault: Fault) => readonly MomentKind[];
  readonly draw: (draw: Draw, shape: FaultShape) => Fault;
  /** Returns false if there was nothing to hurt, or if the atlas does not allow the fault now. */
  readonly strike: (fault: Fault, stage: Stage, subject: Subject) => boolean;
}

export const MOMENTS: readonly MomentKind[] = [
  ...(["acknowledged", "acknowledged", "flushing", "flushed", "merging", "asked"] as const),
];
/** A power cut is only interesting while something is not flushed. */
export const POWER_CUT_MOMENTS: readonly MomentKind[] = [
  ...(["acknowledged", "acknowledged", "flushing", "flushing", "merging"] as const),
];

/** The member that a fault is aimed at, or undefined if it does not exist. */
export function targetOf(
  { target }: { readonly target: Target },
  { world }: Stage,
  subject: Subject,
): string | undefined {
  const name = target === "subject" ? subject.node : target;
  return world.names.includes(name) ? name : undefined;
}

/** The same, but only if the member's node is up. */
export function upTarget(fault: { readonly target: Target }, stage: Stage, subject: Subject): string | undefined {
  const name = targetOf(fault, stage, subject);
  return name !== undefined && stage.world.isUp(name) ? name : undefined;
}
