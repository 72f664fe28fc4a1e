/** Metrics of the peer protocol: its connections with members and clients, and what is sent over them. */
import type { Registry } from "prom-client";
import { addApiMetrics } from "./api-metrics.js";
import { addCounters, addGauges } from "./readings.js";

export interface PeerTraffic {
  readonly inbound: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly framesSent: number;
  readonly framesReceived: number;
  readonly framesRefused: number;
  readonly malformed: number;
  readonly refused: number;
  readonly heldBytes: number;
  readonly cut: number;
}

export function addPeerMetrics(registry: Registry, stats: () => PeerTraffic, bytesMax: number): void {
  addApiMetrics(
    registry,
    "peer",
    {
      get count() {
        return stats().inbound;
      },
      get bytes() {
        return stats().heldBytes;
      },
      get cut() {
        return stats().cut;
      },
    },
    bytesMax,
  );
  addCounters(registry, stats, [
    ["kvorum_peer_sent_bytes_total", "Bytes sent to other nodes and clients", (now) => now.bytesSent],
    ["kvorum_peer_received_bytes_total", "Bytes received from other nodes and clients", (now) => now.bytesReceived],
    ["kvorum_peer_frames_sent_total", "Messages sent", (now) => now.framesSent],
    ["kvorum_peer_frames_received_total", "Messages received", (now) => now.framesReceived],
    [
      "kvorum_peer_frames_refused_total",
      "Messages dropped because there was no connection or its queue was full",
      (now) => now.framesRefused,
    ],
    ["kvorum_peer_malformed_total", "Connections closed because of invalid data", (now) => now.malformed],
    ["kvorum_peer_refused_total", "Connections that either side rejected", (now) => now.refused],
  ]);
}

/**
 * Adds the metrics of clients that connect over WebSockets. `stats` returns undefined until the first has connected.
 * Their memory is reported in the HTTP server's metrics.
 */
export function addWebSocketMetrics(registry: Registry, stats: () => PeerTraffic | undefined): void {
  addGauges(registry, stats, [
    [
      "kvorum_websocket_connections",
      "Open client WebSockets; these also count as HTTP connections",
      (now) => now?.inbound ?? 0,
    ],
  ]);
  addCounters(registry, stats, [
    ["kvorum_websocket_sent_bytes_total", "Bytes sent to clients over WebSockets", (now) => now?.bytesSent ?? 0],
    [
      "kvorum_websocket_received_bytes_total",
      "Bytes received from clients over WebSockets",
      (now) => now?.bytesReceived ?? 0,
    ],
    ["kvorum_websocket_malformed_total", "WebSockets closed because of invalid data", (now) => now?.malformed ?? 0],
    [
      "kvorum_websocket_refused_total",
      "WebSocket handshakes rejected because of their token or for lack of capacity",
      (now) => now?.refused ?? 0,
    ],
  ]);
}
