/**
 * The startup stage that creates the pool of worker processes for large merges and patches. It also creates the
 * *gauge*, which measures the memory of the node and those processes against the limit of the container or machine.
 */
import { systemClock } from "@kvorum/client/internal";
import { KeptMerges, type Primitives } from "@kvorum/core";
import { availableMemory } from "../../config/memory.js";
import { Gauge } from "../memory/gauge.js";
import { KeyAdmission } from "../memory/key-admission.js";
import { ownMemory } from "../memory/resident.js";
import { collectGarbage, forceCollection } from "../tune-v8.js";
import { readComputations } from "../workers/computations.js";
import { workerProgram } from "../workers/program.js";
import { sharingMerges } from "../workers/shared-merges.js";
import { createWorkers, type Workers } from "../workers/worker.js";
import type { Data } from "./data.js";
import type { Startup } from "./prepare.js";

export interface Computing {
  readonly workers: Workers;
  readonly keptMerges: KeptMerges;
  readonly gauge: Gauge;
  /**
   * Makes the node refuse new keys while its memory is full. Tombstones and other records that deletes need are still
   * accepted, until almost no memory is left. Undefined with LMDB, which keeps no index of the keys in memory.
   */
  readonly keyRoom: KeyAdmission | undefined;
  /**
   * The functions that the core and the APIs get from their host, such as hashes and text codecs. Unlike
   * `Startup.primitives`, they include `offload`, which runs large merges and patches in the worker processes.
   */
  readonly primitives: Primitives;
}

export function startComputing(startup: Startup, { store }: Data): Computing {
  const { config, shutdown, log, faults, memory, primitives: plainPrimitives } = startup;
  const onMistake = (op: string, error: unknown): void =>
    void faults.report("request-failed", "request failed", { op, why: error instanceof Error ? error.stack : error });
  const admits = (bytes: number): boolean => gauge.admits(bytes);
  const workers = createWorkers({
    program: workerProgram,
    memory: memory.limits,
    primitives: { ...plainPrimitives, onMistake },
    clock: systemClock,
    log,
    gauge: { admits, hasRoomFor: (bytes) => gauge.hasRoomFor(bytes) },
  });
  shutdown.resources.defer(() => workers.close());
  const keptMerges = new KeptMerges(plainPrimitives, memory.limits.keptMergesBytesMax, readComputations);
  const keyRoom = config.engine === "log" ? new KeyAdmission(faults, log) : undefined;
  const gauge: Gauge = new Gauge({
    limitBytes: () => availableMemory().bytes,
    keys: keyRoom,
    clock: systemClock,
    log,
    workers,
    ownMemory,
    collectGarbage,
    forceCollection,
    emptyCaches: () => {
      store.releaseCache?.();
      keptMerges.clear();
    },
  });
  shutdown.background.defer(gauge.watch());
  const offload = sharingMerges(workers.offload, keptMerges);
  return {
    workers,
    keptMerges,
    gauge,
    keyRoom,
    primitives: { ...plainPrimitives, onMistake, keptMerges, offload, admits },
  };
}
