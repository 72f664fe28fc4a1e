/** A system under load: a cluster on this machine, and how to access it. */
import { loadRecords } from "../../../packages/server/dist/cli/bench/load-records.js";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import { ValueSource } from "../../../packages/server/dist/cli/bench/workloads.js";
import type { OwnSystem } from "../arguments.js";
import type { Child } from "../child.js";
import { IN_FLIGHT, timed } from "../measure.js";
import type { RowName } from "../rows.js";

export type SystemName = OwnSystem | "redis" | "nats" | "etcd" | "mongodb" | "postgres";

export interface System {
  readonly name: SystemName;
  /** What the system is, and what an acknowledged write means there; printed below the table. */
  readonly about: string;
  /** The processes, and the end of what they wrote to stderr, to explain a failed run. */
  readonly servers: { readonly pids: readonly number[]; readonly lastWords: string };
  /** Called before each round: writes the keys that the row needs. Undefined if the system does not run this row. */
  prepare(row: RowName): Promise<Target | undefined>;
}

/** The options that all systems of a run share. */
export interface SystemOptions {
  readonly valueBytes: number;
  readonly records: number;
  readonly members: number;
}

export function serversOf(children: readonly Child[]): System["servers"] {
  return {
    pids: children.map(({ pid }) => pid),
    get lastWords() {
      return children.map(({ lastWords }) => lastWords).join("");
    },
  };
}

/** Returns a function that gives `target`, and writes all records through it on its first call. */
export function filledOnce(
  name: string,
  target: Target,
  { records, valueBytes }: SystemOptions,
): () => Promise<Target> {
  let filled: Promise<Target> | undefined;
  const fill = async (): Promise<Target> => {
    const [seconds] = await timed(() => loadRecords(target, records, new ValueSource(valueBytes, 0), IN_FLIGHT));
    console.error(`${name}: ${records} records written in ${seconds.toFixed(1)} s`);
    return target;
  };
  return () => (filled ??= fill());
}
