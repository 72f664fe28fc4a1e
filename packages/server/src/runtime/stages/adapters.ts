/** The first half of a start: opens everything that the core needs, before any port is bound. */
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
 * Opens what the core needs, such as the store and the network, without binding a port. The order of these stages is
 * the reverse of the order of shutdown: the HTTP server closes first, and the store last.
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
