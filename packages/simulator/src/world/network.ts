/** The simulated network: addresses, the paths between hosts, and how connections are opened. */
import { Writer, type MessageKind, type Rng } from "@kvorum/core";
import type { RunDigest } from "../digest.js";
import { Hold, type Frames } from "./hold.js";
import type { Host, NetworkOptions, Tap, Wires } from "./hosts.js";
import { FAIR, Path, type Weather } from "./path.js";
import type { SimPipe } from "./pipe.js";
import type { Timeline } from "./timeline.js";

/** A host that connections can be opened to. */
interface Listener extends Host {
  readonly isClosed: boolean;
  accept(from: Host, opener: SimPipe): SimPipe;
}

/** How much later frames reach a host, and leave it. */
export interface Lag {
  readonly inMs: number;
  readonly outMs: number;
}

export class SimNetwork implements Wires {
  /** By address: the name of its host, which never changes, and the endpoint of its current process. */
  readonly #hosts = new Map<string, string>();
  readonly #endpoints = new Map<string, Listener>();
  readonly #paths = new Map<string, Path>();
  readonly #lags = new Map<string, Lag>();
  readonly #holds: Hold[] = [];
  /** All frames are encoded here, one at a time, and then copied. */
  readonly writer: Writer;
  readonly peaks = { queueBytes: 0, frameBytes: 0 };
  /** Returns what a member that errs sends on this path in place of a frame; undefined if it sends the right one. */
  alter: ((path: Path, frame: Uint8Array) => Uint8Array | undefined) | undefined;
  tap: Tap | undefined;
  onRead: Wires["onRead"];

  constructor(
    readonly timeline: Timeline,
    readonly rng: Rng,
    readonly digest: RunDigest,
    readonly options: NetworkOptions,
  ) {
    this.writer = new Writer(options.primitives.text);
  }

  /** A process starts listening. The address belongs to its host from now on. */
  open(endpoint: Listener): void {
    const { address, name } = endpoint.options;
    this.#hosts.set(address, name);
    this.#endpoints.set(address, endpoint);
  }

  /** The host's name; undefined if no host has ever used this address. */
  hostAt(address: string): string | undefined {
    return this.#hosts.get(address);
  }

  /** Whether a running process listens at this address. */
  isReached(address: string): boolean {
    return this.#endpoints.get(address)?.isClosed === false;
  }

  path(from: string, to: string): Path {
    const name = `${from}>${to}`;
    const known = this.#paths.get(name);
    if (known !== undefined) return known;
    const { delayMinMs, delayMaxMs } = this.options;
    const path = new Path(name, this.#paths.size, this.rng.fork(name), delayMinMs, delayMaxMs);
    this.#paths.set(name, path);
    this.#setLag(path);
    return path;
  }

  /** Closes the paths between two sides. The returned function opens them again, unless another closure remains. */
  close(from: readonly string[], to: readonly string[], direction: "one-way" | "both"): () => void {
    const there = this.#between(from, to);
    const paths = direction === "both" ? [...there, ...this.#between(to, from)] : there;
    const openers = paths.map((path) => path.close());
    return () => {
      for (const open of openers) open();
    };
  }

  /** Holds back everything on the paths from one side to the other. The returned function releases it. */
  clog(from: readonly string[], to: readonly string[]): () => void {
    const openers = this.#between(from, to).map((path) => path.close("clogged"));
    return () => {
      for (const open of openers) open();
    };
  }

  /** Changes loss, order and delay from one side to the other, but not back. The returned function ends the storm on these paths. */
  storm(from: readonly string[], to: readonly string[], weather: Partial<Weather>): () => void {
    const paths = this.#between(from, to);
    for (const path of paths) path.weather = { ...FAIR, ...weather };
    return () => {
      for (const path of paths) path.weather = FAIR;
    };
  }

  /** Delays all lines of a host, also those to hosts that it has not met yet. The returned function ends that. */
  lag(host: string, lag: Lag): () => void {
    const apply = (): void => this.#paths.forEach((path) => this.#setLag(path));
    this.#lags.set(host, lag);
    apply();
    return () => {
      this.#lags.delete(host);
      apply();
    };
  }

  #setLag(path: Path): void {
    const [from = "", to = ""] = path.name.split(">");
    path.lagMs = (this.#lags.get(from)?.outMs ?? 0) + (this.#lags.get(to)?.inMs ?? 0);
  }

  /** Keeps certain frames back from now on, while all others pass. */
  hold(frames: Frames): Hold {
    const hold = new Hold(frames);
    this.#holds.push(hold);
    return hold;
  }

  keepsBack(path: Path, kind: MessageKind, send: () => void): boolean {
    return this.#holds.length > 0 && this.#holds.some((hold) => hold.takes(path, kind, send));
  }

  /** Opens every path and removes all disturbances. */
  heal(): void {
    for (const hold of this.#holds.splice(0)) hold.release();
    this.#lags.clear();
    for (const path of this.#paths.values()) path.heal();
  }

  /** Opens a connection. As with TCP, nothing is sent before the other side has answered. */
  connect(pipe: SimPipe, to: string): void {
    const { timeline, options } = this;
    const { from, path } = pipe;
    const cancelTimeout = timeline.after(options.dialTimeoutMs, () => {
      from.run(() => pipe.destroy("the other side could not be reached in time"));
    });
    if (!path.isOpen) return options.onWeather(path.closedBy, path);
    timeline.after(path.travelMs(), () => {
      const endpoint = this.#endpoints.get(to);
      if (endpoint === undefined || !pipe.open) return;
      const back = this.path(endpoint.name, from.name);
      if (!back.isOpen || endpoint.isSilent) return;
      if (endpoint.isClosed) {
        cancelTimeout();
        timeline.after(back.travelMs(), () => from.run(() => pipe.destroy("no node is at this address")));
        return;
      }
      endpoint.run(() => {
        const accepted = endpoint.accept(from, pipe);
        // The kernel answers, also while the process is paused.
        timeline.after(back.travelMs(), () => {
          cancelTimeout();
          pipe.connected(accepted);
        });
      });
    });
  }

  #between(from: readonly string[], to: readonly string[]): Path[] {
    return from.flatMap((a) => to.filter((b) => b !== a).map((b) => this.path(a, b)));
  }

  noteSizes(queueBytes: number, frameBytes: number): void {
    const { peaks } = this;
    if (queueBytes > peaks.queueBytes) peaks.queueBytes = queueBytes;
    if (frameBytes > peaks.frameBytes) peaks.frameBytes = frameBytes;
  }
}
