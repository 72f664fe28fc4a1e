/**
 * A member that errs or lies (I165), in some runs. While clients work, a share of its messages to other members is altered
 * (world/distortion.ts). Then its operator starts it again, and it sends the right ones.
 *
 * It may spoil the partitions that it owns. So the workload is divided: of the keys in these, the judge demands nothing but that they can be read and
 * replaced at the end. For all others every invariant holds, as if that member were merely slow.
 */
import type { Rng } from "@kvorum/core";
import type { FaultFamily } from "../faults/all.js";
import type { Operation } from "../history.js";
import { Client } from "../workload/client.js";
import { Clients } from "../workload/clients.js";
import type { WorkloadStep, Workload } from "../workload/workload.js";
import type { SimulatedWorld } from "../world/simulated-world.js";
import type { RunConfig } from "./config.js";

const SHARE_OF_RUNS = 0.08;
const NODES_MIN = 5;
/** A second member that loses or moves data would put more than one copy of the other partitions in doubt. */
const EXCLUDED: ReadonlySet<FaultFamily> = new Set(["loss", "copy", "ring", "addresses"]);
const KEYS_TRIED = 6;
/** A read may miss what only one owner holds. If the read after the write sees that, the next write has the context of this read. */
const ATTEMPTS = 3;
const CALM = { timeoutMs: 5_000, thinkMs: 0, filler: 0, attempts: 1, again: false } as const;

/** Draws whether a member errs, and then gives the run what that needs. */
export function withErringMember(rng: Rng, drawn: RunConfig): RunConfig {
  if (!(drawn.errs ?? rng.chance(SHARE_OF_RUNS))) return drawn;
  const families = drawn.families.filter((family) => !EXCLUDED.has(family));
  const nodes = Math.max(NODES_MIN, drawn.nodes);
  return { ...drawn, errs: true, nodes, families, replicas: 3, sloppyShare: 0, lateJoin: false };
}

export class ErringMember {
  readonly name: string;
  /** The clients that write the keys which it may spoil, also through it. */
  readonly clients: Clients;
  /** What the other clients do. */
  readonly judged: Workload;
  /** The share of its messages that is altered. */
  readonly #share: number;
  readonly #partitions = new Set<number>();
  #end: (() => void) | undefined;

  constructor(
    readonly world: SimulatedWorld,
    workload: Workload,
  ) {
    const rng = world.rng("erring");
    this.name = rng.pick(world.names);
    this.#share = rng.pick([0.02, 0.1, 0.4]);
    const table = world.node(this.name);
    for (let partition = 0; partition < world.shape.partitions; partition++)
      if (table?.placement(partition).all.includes(this.name) === true) this.#partitions.add(partition);
    this.judged = this.#part(workload, false);
    this.clients = new Clients(world, this.#part(workload, true));
  }

  /** Whether this member has a replica of the key. */
  readonly holds = (id: Uint8Array): boolean => this.#partitions.has(this.world.keyOfId(id).partition);

  start(): void {
    this.clients.start();
    const unlisten = this.world.on(({ kind }) => {
      if (kind !== "asked") return;
      unlisten();
      this.#end = this.world.err(this.name, this.#share, this.holds);
    });
  }

  /** Its operator ends the process. The run starts it again. */
  stop(): void {
    this.#end?.();
    this.world.crash(this.name, "kill");
  }

  /** Reads and replaces some of the keys that it may have spoiled. Returns those of which that is not possible. */
  unusable(): string[] {
    const client = new Client(this.clients, "mender");
    const keys = [...this.clients.record.keys.values()].flatMap(([first]) => (first === undefined ? [] : [first]));
    return keys.slice(0, KEYS_TRIED).flatMap(({ bucket, key }, at) => {
      let why = "";
      for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
        const step = { ...CALM, bucket, key, node: at };
        const tag = `mended-${at}.${attempt}`;
        const put = this.#act(client, { ...step, kind: "put", context: attempt === 1 ? "fresh" : "last", tag });
        const get = this.#act(client, { ...step, kind: "get", context: "blind", tag: "" });
        const shown = get?.returned.map((version) => version.tag).join(", ");
        if (shown === tag) return [];
        why = put?.failure ?? get?.failure ?? `it shows ${shown}`;
      }
      return [`${bucket}/${key} can't be replaced: ${why}`];
    });
  }

  #act(client: Client, step: WorkloadStep): Operation | undefined {
    let ended: Operation | undefined;
    client.act(step, (operation) => (ended = operation));
    this.world.until(() => ended !== undefined, 3 * CALM.timeoutMs);
    return ended;
  }

  /** The steps of a workload that concern the keys which this member has, or all others. */
  #part({ buckets, clients }: Workload, isHeld: boolean): Workload {
    const isMine = ({ bucket, key }: WorkloadStep): boolean => this.holds(this.world.keyOf(bucket, key).id) === isHeld;
    // Clients of both parts must not be taken for the same ones.
    const nameOf = (name: string): string => (isHeld ? `${name}-held` : name);
    const parts = clients.map((client) => ({
      ...client,
      name: nameOf(client.name),
      steps: client.steps.filter(isMine),
    }));
    return { buckets, clients: parts };
  }
}
