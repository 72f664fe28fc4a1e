/**
 * The startup stages that create the node's network: TCP for members and clients, the connections to other clusters
 * (links), and the HTTP server.
 */
import { systemClock } from "@kvorum/client/internal";
import { limits } from "@kvorum/core";
import { WebClients } from "../../api/websocket/web-clients.js";
import { hasPacedWork } from "../../base/pacing.js";
import { httpLimits } from "../../network/http/limits.js";
import { HttpServer } from "../../network/http/server.js";
import { LinkTransport } from "../../network/links/transport.js";
import { Obstacles } from "../../network/tcp/obstacles.js";
import { TcpNetwork } from "../../network/tcp/tcp-network.js";
import { transportMemory, type TcpNetworkOptions } from "../../network/tcp/tcp-options.js";
import { secureServer } from "../../network/tls/secure-server.js";
import { addCertificateMetrics } from "../../observability/metrics/certificate-metrics.js";
import { addPeerMetrics, addWebSocketMetrics } from "../../observability/metrics/peer-metrics.js";
import { hostsOf } from "../addresses.js";
import type { Gauge } from "../memory/gauge.js";
import { called } from "../promises.js";
import type { Meters } from "./metrics.js";
import type { Startup } from "./prepare.js";

export interface Peers {
  readonly tcp: TcpNetwork;
  /** The options of `tcp`. They are also used for clients that connect by WebSocket, which send the same frames. */
  readonly tcpOptions: TcpNetworkOptions;
}

/** Creates the TCP network, without binding its port yet. */
export function createPeers(startup: Startup, { metrics, meter }: Meters): Peers {
  const { config, shutdown, log, faults, memory, certificates, primitives, late } = startup;
  const { scratch } = config;
  const tcpOptions: TcpNetworkOptions = {
    tls: certificates,
    text: primitives.text,
    hello: (to) => late.starter.hello(to),
    clusterId: () => late.starter.clusterId(),
    httpAddress: () => late.httpAddress,
    log,
    faults,
    mayDial: scratch && ((address) => scratch.peers.has(address)),
    limits: {
      ...transportMemory(memory.limits),
      // A frame must hold the largest value and its change record, which may exceed the value's size by
      // `changesBytesBeyondValue`. The second `changesBytesBeyondValue` leaves room for the key and the causal context.
      clientFrameBytesMax: Math.max(
        limits.clientFrameBytesMax,
        2 * (config.valueBytesMax + limits.changesBytesBeyondValue),
      ),
    },
    handler: {
      admit: (...greeting) => late.starter.admit(...greeting),
      doubt: (...answer) => late.starter.doubt(...answer),
      challenge: (hello) => late.starter.challenge(hello),
      prove: (own, answer) => late.starter.prove(own, answer),
      sought: (hello) => late.starter.sought(hello),
      markers: () => late.starter.markers(),
      receive: (envelope, link) => late.starter.receive(envelope, meter.link(envelope, link)),
      refused: (address, reason, kind) => late.starter.refused(address, reason, kind),
      lost: (address, sent, lastRead) => late.starter.lost(address, sent, lastRead),
    },
  };
  const tcp = new TcpNetwork(tcpOptions);
  shutdown.resources.defer(() => called((done) => tcp.close(done)));
  if (config.listen !== undefined) addPeerMetrics(metrics.registry, () => tcp.stats, memory.limits.peerBytesMax);
  if (certificates !== undefined) addCertificateMetrics(metrics.registry, () => certificates.report.endsAt);
  return { tcp, tcpOptions };
}

/** Creates the transport over which this node connects to linked sites. */
export function createLinkTransport({ config, shutdown, faults }: Startup): LinkTransport {
  const linkTransport = new LinkTransport({ clock: systemClock, faults, insecure: config.insecure });
  shutdown.resources.defer(() => linkTransport.close());
  return linkTransport;
}

export interface Http {
  readonly server: HttpServer;
  readonly webClients: WebClients;
}

/** Creates the HTTP server that the REST API and the DynamoDB API share, without binding a port yet. */
export function createHttp(startup: Startup, { metrics }: Meters, { tcpOptions }: Peers, gauge: Gauge): Http {
  const { config, shutdown, log, faults, memory, certificates, late } = startup;
  const server = new HttpServer({
    clock: systemClock,
    metrics,
    log,
    faults,
    logsRequests: config.logLevel === "debug",
    isWorking: hasPacedWork,
    memoryGauge: gauge,
    secure: certificates && ((listener) => secureServer(listener, certificates, new Obstacles(log, systemClock))),
    origins: {
      hosts: hostsOf(config),
      corsOrigins: config.corsOrigins,
      allowsProxies: () => config.insecure || late.starter.access?.isRequired === true,
      isCertified: (host) => certificates?.isFor(host) === true,
    },
    limits: {
      ...httpLimits(memory.limits),
      valueBytesMax: config.valueBytesMax,
      requestTimeoutMs: config.requestTimeoutMs,
    },
  });
  const webClients = new WebClients(tcpOptions, server.context);
  if (config.http !== undefined) addWebSocketMetrics(metrics.registry, () => webClients.stats);
  // The order of the shutdown (I1043): the HTTP server first lets its running requests finish, which need the node.
  // Then the node stops. The clients' WebSockets close only after that, like the peer port, so that the node's last
  // responses can still be sent.
  shutdown.resources.defer(() =>
    server.close(async () => {
      await called((done) => (late.node === undefined ? done() : late.node.stop(done)));
      await called((done) => webClients.close(done));
    }),
  );
  return { server, webClients };
}
