/** A worker thread: receives seeds one by one, runs each and sends back its result. */
import { on } from "node:events";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { createPrimitives } from "@kvorum/client/internal";
import { drawScript, run, type RunConfig } from "@kvorum/simulator";
import type { Arguments } from "./arguments.js";
import { ownWorlds, type OwnWorld } from "./own-worlds.js";

export interface WorkerSetup {
  /** The part of the configuration that is fixed on the command line instead of drawn. */
  readonly given: Partial<RunConfig>;
  readonly world: OwnWorld | undefined;
  readonly slow?: Arguments["slow"] | undefined;
}

const { given, world, slow } = workerData as WorkerSetup;
const options = { primitives: await createPrimitives(), ...slow };
for await (const [seed] of on(parentPort as MessagePort, "message") as AsyncIterable<[number]>) {
  try {
    const running = world === undefined ? run(drawScript(seed, given), options) : ownWorlds[world].run(seed, options);
    parentPort?.postMessage(await running);
  } catch (error) {
    // An exception of the simulator itself is not a finding. Name the seed, so that it can be debugged.
    throw new Error(`seed ${seed} broke the simulation`, { cause: error });
  }
}
