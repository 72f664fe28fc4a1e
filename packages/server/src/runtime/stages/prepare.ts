/**
 * The first stage of a node's start: it plans the memory, and loads the storage engine's code and the TLS certificates.
 * It neither opens the data directory nor listens on the network.
 */
import { randomInt } from "node:crypto";
import { createPrimitives, mergeText, schemaValidator, systemClock } from "@kvorum/client/internal";
import { Faults, planMemory, type Log, type MemoryPlan, type Node, type Primitives, type Starter } from "@kvorum/core";
import { availableMemory, checkMemory, defaultMemory } from "../../config/memory.js";
import { Certificates } from "../../network/tls/certificates.js";
import { SlowRequests } from "../../observability/traffic/slow-requests.js";
import { loadEngine, type OpenStorage } from "../../storage/open-storage.js";
import type { RunConfig } from "../running-node.js";
import type { Shutdown } from "./shutdown.js";

/** What `prepare`, the first stage of a node's start, creates for all later stages. */
export interface Startup {
  readonly config: RunConfig;
  readonly shutdown: Shutdown;
  readonly log: Log;
  /** The recent slow requests for `GET /v1/slow-requests`, collected from the lines that pass through `log`. */
  readonly slowRequests: SlowRequests;
  readonly faults: Faults;
  readonly memory: MemoryPlan;
  readonly openStorage: OpenStorage;
  /** The node's TLS certificates. Undefined if it runs without TLS. */
  readonly certificates: Certificates | undefined;
  /**
   * The hashes, text codecs and validators that the core gets from its host. These all run in this process. A later
   * stage (`Computing`) makes a version that passes large computations to worker processes.
   */
  readonly primitives: Primitives;
  /** Resolves with the first error after which the node cannot continue. */
  readonly fatal: PromiseWithResolvers<Error>;
  readonly late: Late;
}

/**
 * Holds the parts that depend on each other in a circle: the core's `Starter` needs the network, whose events go to the
 * starter. So an early stage reads these fields only in callbacks, and a later stage sets them.
 */
export class Late {
  /**
   * The core's `Starter`, which runs the startup sequence and receives the network's events. It is set before any port
   * is bound, so every callback of the network finds it.
   */
  starter!: Starter;
  /**
   * The running node. It is set once the starter has bootstrapped or joined a cluster, or has loaded its membership
   * from the disk.
   */
  node: Node | undefined;
  /**
   * The HTTP address that the node advertises. It is empty until the last stage of the start, and stays empty if the
   * node has none.
   */
  httpAddress = "";
}

export async function prepare(config: RunConfig, plainLog: Log, shutdown: Shutdown): Promise<Startup> {
  const slowRequests = new SlowRequests(systemClock);
  const log = slowRequests.watching(plainLog);
  const available = availableMemory();
  const memory = planMemory(config.memoryBytes ?? defaultMemory(available), { orderBytes: config.orderBytes });
  const shortage = checkMemory(memory.budgetBytes, available);
  if (shortage !== undefined) log("warn", shortage);
  const openStorage = await loadEngine(config.engine, memory.limits);
  const { name, tls, tlsOptional: isOptional } = config;
  const certificates =
    tls === undefined ? undefined : await Certificates.load({ folder: tls, name, isOptional, clock: systemClock, log });
  shutdown.resources.defer(() => certificates?.close());
  return {
    config,
    shutdown,
    log,
    slowRequests,
    faults: new Faults(log, systemClock, `${name}-${randomInt(2 ** 32).toString(36)}`),
    memory,
    openStorage,
    certificates,
    primitives: { ...(await createPrimitives()), mergeText, schemas: schemaValidator },
    fatal: Promise.withResolvers<Error>(),
    late: new Late(),
  };
}
