/**
 * The startup stages that open what the core needs, such as the store and the network, before the node listens on any
 * address.
 */
import type { LinkTransport } from "../../network/links/transport.js";
import { startComputing, type Computing } from "./computing.js";
import { openData, watchData, type Data, type DataWatch } from "./data.js";
import { createMeters, type Meters } from "./metrics.js";
import { createHttp, createLinkTransport, createPeers, type Http, type Peers } from "./network.js";
import type { Startup } from "./prepare.js";

export interface Adapters extends Data, DataWatch, Meters, Peers, Computing, Http {
  readonly linkTransport: LinkTransport;
}

/**
 * Opens what the core needs, such as the store and the network, without binding a port. They are closed in the reverse
 * order: the HTTP server first, and the store and its data directory last.
 */
export async function openAdapters(startup: Startup): Promise<Adapters> {
  const data = await openData(startup);
  const meters = createMeters(startup, data);
  const peers = createPeers(startup, meters);
  const computing = startComputing(startup, data);
  const watch = await watchData(startup, data);
  const linkTransport = createLinkTransport(startup);
  const http = createHttp(startup, meters, peers, computing.gauge);
  return { ...data, ...meters, ...peers, ...computing, ...watch, linkTransport, ...http };
}
