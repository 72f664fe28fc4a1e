/**
 * An acknowledged setting is in force (I230, I231): until a later change names the same setting, every member that
 * takes part in a change afterwards applies it, and in the end all members do.
 */
import type { BucketChange, BucketConfig } from "@kvorum/core";
import type { Report } from "../excuses.js";
import type { World, WorldEvent } from "../world/world.js";

const INVARIANT = "an-acknowledged-setting-is-in-force";
const DEFAULTS = { r: "quorum", w: "quorum", conflicts: "siblings", ttl: null } as const;
/** Faults that take a member's facts away. Then two majorities need not have a change in common. */
const LOSSES: readonly string[] = ["wipe", "old-copy", "damage-fact", "remove", "leave"];

/** A change that an administrator has asked for. Steps count the beginnings and ends of all changes. */
export interface Asked {
  readonly by: string;
  readonly values: BucketChange;
  readonly beganStep: number;
  /** Infinity unless it was acknowledged. */
  endedStep: number;
  isRefused: boolean;
}

export class SettingsChecker {
  readonly #changes: Asked[] = [{ by: "the start", values: DEFAULTS, beganStep: -1, endedStep: 0, isRefused: false }];
  readonly #members: number;
  #step = 0;
  #isCertain = true;

  constructor(
    readonly world: World,
    readonly bucket: string,
    readonly report: Report,
  ) {
    this.#members = world.names.length;
    world.on((event: WorldEvent) => {
      if (event.kind === "fatal" && event.cause !== "storage") this.#isCertain = false;
      if (event.kind === "fault" && LOSSES.includes(event.fault)) this.#isCertain = false;
    });
  }

  /** A deletion sets every setting to its default. */
  began(by: string, values: BucketChange | "delete"): Asked {
    const steps = { beganStep: ++this.#step, endedStep: Infinity };
    const asked = { by, values: values === "delete" ? DEFAULTS : values, ...steps, isRefused: false };
    this.#changes.push(asked);
    return asked;
  }

  /** `config`: the settings that the answer contains. */
  acknowledged(asked: Asked, config: BucketConfig): void {
    asked.endedStep = ++this.#step;
    // A member that has joined changes what a majority is.
    if (this.world.names.length !== this.#members) this.#isCertain = false;
    this.#check(`the answer of ${asked.by}`, config, (each) => each.endedStep < asked.beganStep || each === asked);
  }

  /** The change has certainly no effect. */
  refused(asked: Asked): void {
    asked.isRefused = true;
  }

  /** Call this when all faults have ended and the members have gossiped. */
  end(): void {
    const configs = this.world.standing.flatMap((name) => {
      const config = this.world.node(name)?.bucketConfig(this.bucket);
      return config === undefined ? [] : [{ name, config, text: JSON.stringify(config) }];
    });
    for (const { name, config } of configs) this.#check(name, config, ({ endedStep }) => endedStep < Infinity);
    if (configs.some(({ text }) => text !== configs[0]?.text))
      this.report("settings-converge", configs.map(({ name, text }) => `${name} has ${text}`).join(", "));
  }

  /** Each value must come from a change that none of the `binding` ones has followed. */
  #check(who: string, config: BucketConfig, isBinding: (asked: Asked) => boolean): void {
    for (const name of Object.keys(DEFAULTS) as (keyof typeof DEFAULTS)[]) {
      const naming = this.#changes.filter(({ values, isRefused }) => values[name] !== undefined && !isRefused);
      const value = config[name] ?? null;
      const setting = naming.filter(({ values }) => values[name] === value);
      const last = naming.findLast(isBinding);
      if (setting.some(({ endedStep }) => endedStep > (last?.beganStep ?? -1))) continue;
      const why =
        setting.length === 0
          ? "which no change has set"
          : `though ${last?.by} has acknowledged ${String(last?.values[name])} since`;
      const excuse = setting.length > 0 && !this.#isCertain && "majority-changed";
      this.report(INVARIANT, `${who} has ${name} = ${String(value)}, ${why}`, excuse);
    }
  }
}
