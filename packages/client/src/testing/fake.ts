/**
 * A Kvorum in memory for the tests of programs: the real client and one real node without a disk. Tests can create
 * conflicts and errors.
 */
import type { Bucket } from "../handles/bucket.js";
import { msOf } from "../base/durations.js";
import type { Resolved, Siblings } from "../calls/found.js";
import { refuseUnknown, taken } from "../options/known-options.js";
import { checkOptions } from "../options/option-check.js";
import type { ClientDefaults } from "../options/buckets.js";
import { ClientSession } from "../connection/client-session.js";
import { RawClient } from "../connection/raw-client.js";
import { Documents } from "../handles/documents.js";
import { ClosedError } from "../base/errors.js";
import type { Key } from "../base/key.js";
import { clientOptionsOf, keepOnDevice, Kvorum, stackOver, type ConnectOptions } from "../handles/kvorum.js";
import type { AnyResolver } from "../values/resolvers/resolver.js";
import type { Transport } from "../port/transport.js";
import { onAbort } from "../base/waits/aborts.js";
import { keptAlive } from "../base/waits/keep-alive.js";
import { isTimeFaked } from "../base/waits/time.js";
import { UnconnectedTransport } from "../transports/unconnected.js";
import { FaultyTransport, type Fault } from "./faults.js";
import type { FakeParts } from "./memory-node.js";

/**
 * The pause in milliseconds between the writes of `injectConflict`, so that each sibling gets a later timestamp. It is
 * 2, because a timer may fire up to a millisecond early.
 */
const SIBLING_GAP_MS = 2;

/** An in-memory Kvorum for tests, from `openFake`. Pass it to your program instead of the result of `connect`. */
export class FakeKvorum<Resolving extends boolean = false> extends Kvorum<Resolving> {
  readonly #faults: FaultyTransport;
  readonly #parts: FakeParts;
  /**
   * The secret with which a test signs grants for this fake: pass it to `signGrant`. It is the same for all fakes. Its
   * grants can allow reading, listing and writing in any bucket.
   */
  readonly grantKey: string;

  /** @internal */
  constructor(transport: Transport, defaults: ClientDefaults, parts: FakeParts) {
    const faults = new FaultyTransport(transport);
    super(stackOver(faults, msOf(defaults.timeout)), defaults);
    this.#faults = faults;
    this.#parts = parts;
    this.grantKey = parts.grantKey;
  }

  /**
   * Returns another client of this fake, which may do only what its grant allows. `token` is a grant that was signed with
   * {@link grantKey}, or a function that gives one. The client has its own injected failures, and closes with the fake.
   *
   * @example
   * ```ts
   * const ada = await fake.connect({ token: await signGrant(fake.grantKey, { user: "ada", ttl: "15m", allow }) });
   * ```
   * @throws KvorumError `unauthorized` without a valid grant
   */
  connect(options: ConnectOptions & { readonly resolve: AnyResolver }): Promise<FakeKvorum<true>>;
  connect(options: ConnectOptions): Promise<FakeKvorum>;
  async connect(options: ConnectOptions = {}): Promise<FakeKvorum<boolean>> {
    checkOptions(taken("connect", options));
    const { transport, dialer } = this.#parts;
    const asked = clientOptionsOf(options);
    if (transport.closed.aborted) throw new ClosedError();
    const session = new ClientSession(transport.primitives, dialer, asked);
    onAbort(
      session.end,
      onAbort(transport.closed, () => void session.close()),
    );
    if (options.offline === undefined)
      return new FakeKvorum(await keptAlive(RawClient.over(session, asked)), options, this.#parts);
    // Like the real `connect`, this does not wait for a grant, so that a test can start a page offline.
    const raw = new RawClient(session);
    await keepOnDevice(raw, options);
    return new FakeKvorum(new UnconnectedTransport(raw), options, this.#parts);
  }

  /**
   * Writes `values` as siblings of a key, as if clients had written them concurrently. With the option `ancestor`, that
   * value first replaces the key's current versions, and each of `values` is written as a change of it. Each value gets
   * a later timestamp than the one before, unless the test uses fake timers.
   */
  async injectConflict<T, Found extends Resolved<T> | Siblings<T>>(
    target: Bucket<T, Found> | Documents<T>,
    key: Key,
    values: readonly T[],
    options?: { readonly ancestor?: T },
  ): Promise<void> {
    refuseUnknown("injectConflict()", options ?? {}, ["ancestor"]);
    const bucket = target instanceof Documents ? target.bucket : target;
    const ancestor = options?.ancestor;
    const read = async (): Promise<string | null> => (await bucket.getSiblings(key))?.context ?? null;
    if (ancestor !== undefined) await bucket.put(key, ancestor, { context: await read() });
    const context = ancestor === undefined || values.length === 0 ? null : await read();
    for (const [at, value] of values.entries()) {
      // Pause, so that the timestamps differ. Siblings from the same millisecond are ordered by their dots, so the
      // speed of the machine would otherwise decide which is the newest.
      if (at > 0 && !isTimeFaked()) await new Promise((resolve) => setTimeout(resolve, SIBLING_GAP_MS));
      await bucket.put(key, value, { context });
    }
  }

  /**
   * Makes the next request that matches `fault` fail, or as many as its field `times` says. The client retries as
   * usual, so the program may not notice a single failure.
   */
  injectFailure(fault: Fault): void {
    this.#faults.inject(fault);
  }

  /** Removes all injected failures that have not happened yet. */
  clearFailures(): void {
    this.#faults.clear();
  }
}

/** Starts a single Kvorum node in memory, and returns a client of it. Close the client, or use `await using`. */
export function openFake(defaults: ClientDefaults & { readonly resolve: AnyResolver }): Promise<FakeKvorum<true>>;
export function openFake(defaults?: ClientDefaults): Promise<FakeKvorum>;
export async function openFake(defaults: ClientDefaults = {}): Promise<FakeKvorum<boolean>> {
  checkOptions(taken("openFake", defaults));
  // Import the node lazily. It is hundreds of modules, which tests that open no fake need not load.
  const { startFakeNode } = await import("./memory-node.js");
  const parts = await keptAlive(startFakeNode());
  return new FakeKvorum(parts.transport, defaults, parts);
}
