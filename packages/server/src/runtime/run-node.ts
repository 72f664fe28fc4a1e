/**
 * Starts a real node from its configuration. The stages that this file calls give the ports of the core their
 * implementations: TCP, files, clock and random numbers. Each stage registers its own cleanup with `Shutdown`.
 */
import type { Log } from "@kvorum/core";
import { formatAddress } from "../config/address.js";
import { addressText } from "./addresses.js";
import type { NodeInProcess, RunConfig } from "./running-node.js";
import { openAdapters, type Adapters } from "./stages/adapters.js";
import { serveApis } from "./stages/apis.js";
import { beginServing } from "./stages/begin.js";
import { startCore, type Core } from "./stages/core.js";
import { prepare, type Startup } from "./stages/prepare.js";
import { Shutdown } from "./stages/shutdown.js";
import { setUpTokens } from "./stages/tokens.js";

/**
 * Starts a node. Rejects with a `ConfigError`, a `DataFolderError` or a `StorageError` for problems that an operator
 * can solve. A start that fails closes everything that it had opened.
 */
export async function runNode(config: RunConfig, log: Log = () => {}): Promise<NodeInProcess> {
  const shutdown = new Shutdown();
  try {
    const startup = await prepare(config, log, shutdown);
    const adapters = await openAdapters(startup);
    const core = await startCore(startup, adapters);
    await setUpTokens(startup, adapters, core);
    const apis = await serveApis(startup, adapters, core);
    const { built } = await beginServing(startup, adapters, core, apis);
    const { node } = core;
    return {
      httpAddress: addressText(apis.http),
      peerAddress: addressText(core.peer),
      receive: (envelope, link) => adapters.tcpOptions.handler.receive(envelope, link),
      cluster: () => node.cluster(),
      access: core.access,
      primitives: adapters.primitives,
      links: node.links,
      linkAdmin: node.linkAdmin,
      dynamodbAddress: apis.dynamodb && formatAddress(apis.dynamodb),
      memoryBytes: startup.memory.budgetBytes,
      isSecure: startup.certificates !== undefined,
      built,
      stop: () => stop(startup, adapters, core),
      failed: startup.fatal.promise,
      departed: core.departed,
    };
  } catch (error) {
    await shutdown.run();
    throw error;
  }
}

async function stop({ config, log, shutdown }: Startup, { server }: Adapters, core: Core): Promise<void> {
  // A node that has left its cluster has already sent its clients to other nodes.
  if (config.drainMs > 0 && !core.hasDeparted()) {
    log("info", "stopping as soon as clients have gone to other nodes", {});
    await server.leave(config.drainMs);
  }
  log("info", "stopping");
  await shutdown.run();
  log("info", "stopped");
}
