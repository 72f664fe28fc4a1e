/** What a simulated connection needs of the processes at its ends, and of the network between them. */
import type { MessageKind, Primitives, Writer } from "@kvorum/core";
import type { RunDigest } from "../digest.js";
import type { Closure, Path } from "./path.js";
import type { Timeline } from "./timeline.js";

export interface NetworkOptions {
  readonly primitives: Primitives;
  /** The delay in one direction without faults, in milliseconds. */
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  /** The most bytes in flight on one connection in one direction. */
  readonly queueBytesMax: number;
  readonly frameBytesMax: number;
  /** How long a connection attempt may take, and how long a connection may stand still before it is closed. */
  readonly dialTimeoutMs: number;
  readonly stallMs: number;
  /** Called when a frame is lost, duplicated, reordered or held back. */
  readonly onWeather: (kind: "loss" | "duplicate" | "reorder" | Closure, path: Path) => void;
  readonly onFull: (path: Path) => void;
  /** Called when received bytes are not a valid frame. That is always a bug, because the network damages none. */
  readonly onMalformed: (path: Path, reason: string) => void;
}

/** One end of a connection. */
export interface Sender {
  readonly open: boolean;
  readonly other: Sender | undefined;
}

/** Is told of each frame that sets out. It only looks, so a run is the same with and without it. */
export type Tap = (path: Path, frame: Uint8Array, arrivesAtMs: number, sender: Sender) => void;

export interface Wires {
  readonly timeline: Timeline;
  readonly digest: RunDigest;
  readonly options: NetworkOptions;
  readonly writer: Writer;
  readonly alter: ((path: Path, frame: Uint8Array) => Uint8Array | undefined) | undefined;
  readonly tap: Tap | undefined;
  /** Is told of each frame just before a process reads it. Like the tap, it only looks. */
  readonly onRead: ((frame: Uint8Array) => void) | undefined;
  /** Whether a scenario keeps this frame back. It calls `send` if it lets the frame go later. */
  keepsBack(path: Path, kind: MessageKind, send: () => void): boolean;
  isReached(address: string): boolean;
  path(from: string, to: string): Path;
  noteSizes(queueBytes: number, frameBytes: number): void;
}

export interface Host {
  readonly name: string;
  readonly network: Wires;
  readonly options: { readonly name: string; readonly address: string };
  readonly isSilent: boolean;
  run(task: () => void): void;
}
