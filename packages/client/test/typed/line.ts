/** For the tests of editors: a connection that fails when it is told to, and a clock that jumps. */
import { vi } from "vitest";
import { KvorumError, type KvorumErrorCode } from "../../src/base/errors.js";
import type { PutOptions } from "../../src/port/request-options.js";
import { TransportAround } from "../../src/port/around.js";
import type { Transport } from "../../src/port/transport.js";
import { ClientState } from "../../src/port/client-state.js";

/** One page's way to the node. */
export class Line extends TransportAround {
  /** All requests fail with this code. */
  down: KvorumErrorCode | undefined;
  /** The next write is stored, but the line goes down like this before its response. */
  downAfterWrite: KvorumErrorCode | undefined;
  /** The same for a write that is lost on its way. */
  downInWrite: KvorumErrorCode | undefined;
  /** Runs before each write is passed on. */
  beforeWrite: (() => Promise<unknown>) | undefined;
  hasFunction = true;
  grantUser: string | undefined;
  deletes = 0;
  readonly requests: string[] = [];
  readonly writes: PutOptions[] = [];
  readonly #end = new AbortController();

  readonly #state = new ClientState();

  override get state(): ClientState {
    return this.#state;
  }

  override get closed(): AbortSignal {
    return this.#end.signal;
  }
  override get hasTokenFunction(): boolean {
    return this.hasFunction;
  }
  override get user(): string | undefined {
    return this.grantUser;
  }
  override async close(): Promise<void> {
    this.#end.abort();
  }
  override get: Transport["get"] = (...request) => this.#pass("get", () => this.inner.get(...request));
  override watch: Transport["watch"] = (...request) => this.#pass("watch", () => this.inner.watch(...request));
  override delete: Transport["delete"] = (...request) =>
    this.#pass("delete", () => this.inner.delete(...request)).finally(() => this.deletes++);
  override range: Transport["range"] = (...request) => this.#pass("range", () => this.inner.range(...request));
  override put: Transport["put"] = async (...request) => {
    this.#check();
    this.writes.push(request[3]);
    await this.beforeWrite?.();
    if (this.downInWrite !== undefined) {
      this.down = this.downInWrite;
      this.downInWrite = undefined;
      throw new KvorumError("unreachable", "the request is lost", { effect: "unknown" });
    }
    const done = await this.inner.put(...request);
    if (this.downAfterWrite === undefined) return done;
    this.down = this.downAfterWrite;
    this.downAfterWrite = undefined;
    throw new KvorumError("unreachable", "the response is lost", { effect: "unknown" });
  };

  async #pass<T>(request: string, send: () => Promise<T>): Promise<T> {
    this.requests.push(request);
    this.#check();
    return send().finally(() => this.#check());
  }
  #check(): void {
    if (this.down !== undefined) throw new KvorumError(this.down, "the line is down");
  }
}

/** Only the date advances, as while a laptop sleeps. */
export function sleepFor(minutes: number): void {
  const { now } = Date;
  vi.spyOn(Date, "now").mockImplementation(() => now() + minutes * 60_000);
}
