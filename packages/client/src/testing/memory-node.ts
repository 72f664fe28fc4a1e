/**
 * A complete node in memory: the real core with a store that keeps nothing on disk and a network without other members.
 */
import {
  defaultSettings,
  MemoryStorage,
  noNetwork,
  Rng,
  Starter,
  type Access,
  type Clock,
  type Node,
  type StartOptions,
} from "@kvorum/core";
import { nextTurn } from "#platform";
import type { Dialer } from "../connection/dialer.js";
import { nodeTransport, type NodeChannelOptions } from "../connection/node-channel.js";
import type { Transport } from "../port/transport.js";
import { mergeText } from "../values/merging/text.js";
import { createPrimitives } from "../base/primitives.js";
import { systemClock } from "../base/system-clock.js";
import { isTimeFaked } from "../base/waits/time.js";
import { accessOptions, addSigner, dialerOf } from "./memory-grants.js";
import { schemaValidator } from "../values/json-schema/validator.js";

const PARTITIONS = 64;

/**
 * Calls `run` asynchronously, as soon as possible. Under fake timers it uses a microtask, because test frameworks run
 * only microtasks between two fake timers. A call to the node then completes before the fake time moves on.
 */
function soon(run: () => void): void {
  if (isTimeFaked()) void Promise.resolve().then(run);
  else nextTurn(run);
}

const clockForTests: Clock = {
  ...systemClock,
  mayLeap: true,
  after(delayMs, run) {
    if (delayMs > 0) return systemClock.after(delayMs, run);
    let isCancelled = false;
    soon(() => isCancelled || run());
    return () => void (isCancelled = true);
  },
};

/**
 * Starts a node in memory, for tests, and resolves with a transport to it once it is ready. Closing the transport stops
 * the node.
 */
export async function startMemoryNode(clock = clockForTests): Promise<Transport> {
  return nodeTransport(await memoryNode(clock));
}

/**
 * The in-memory node behind a `FakeKvorum`, the client for tests. `transport` calls the node directly, with all
 * permissions. Clients with a grant connect through `dialer`, so that the node checks their requests. `grantKey` signs
 * their grants.
 */
export interface FakeParts {
  readonly transport: Transport;
  readonly dialer: Dialer;
  readonly grantKey: string;
}

export async function startFakeNode(): Promise<FakeParts> {
  const memory = await memoryNode(clockForTests, accessOptions);
  const { starter, primitives } = memory;
  return {
    transport: nodeTransport(memory),
    dialer: dialerOf(starter, primitives),
    grantKey: await addSigner(starter.access as Access, primitives),
  };
}

/** Starts a node in memory, and returns it without a client. The tests of the server's APIs use this too. */
export async function memoryNode(
  clock = clockForTests,
  access?: StartOptions["access"],
): Promise<NodeChannelOptions & { readonly starter: Starter; readonly node: Node }> {
  const primitives = { ...(await createPrimitives()), mergeText, schemas: schemaValidator };
  const storage = new MemoryStorage(soon);
  const [node, starter] = await new Promise<[Node, Starter]>((resolve, reject) => {
    const starting: Starter = new Starter({
      primitives,
      clock,
      storage,
      network: noNetwork,
      name: "memory",
      settings: defaultSettings,
      partitions: PARTITIONS,
      replicas: undefined,
      ...(access && { access }),
      rng: new Rng(Math.floor(Math.random() * 2 ** 32)),
      entropy: (count) => crypto.getRandomValues(new Uint8Array(count)),
      log: () => {},
      onNode: (started, begin) => {
        begin({ address: "", http: "" });
        resolve([started, starting]);
      },
      onFatal: (_, reason) => reject(new Error(reason)),
    });
    starting.start();
  });
  const close = (): Promise<void> => new Promise((resolve) => node.stop(() => storage.close(resolve)));
  return { node, starter, receive: starter.receive.bind(starter), cluster: node.cluster().cluster, primitives, close };
}
