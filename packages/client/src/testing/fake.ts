/**
 * A Kvorum in memory for the tests of programs: the real client and one real node without a disk. Tests can create conflicts and errors.
 */
import type { Bucket } from "../buckets/bucket.js";
import { msOf } from "../buckets/durations.js";
import type { Resolved, Siblings } from "../buckets/found.js";
import { taken } from "../buckets/known-options.js";
import { checkOptions } from "../buckets/option-check.js";
import type { ClientDefaults } from "../buckets/options.js";
import { Documents } from "../documents/documents.js";
import type { Key } from "../base/key.js";
import { Kvorum, stackOver } from "../kvorum.js";
import type { AnyResolver } from "../resolvers/resolver.js";
import { keptAlive } from "../waits/keep-alive.js";
import { FaultyTransport, type Fault } from "./faults.js";

/** Pass it to your program instead of the result of `connect`. */
export class FakeKvorum<Resolving extends boolean = false> extends Kvorum<Resolving> {
  readonly #faults: FaultyTransport;

  /** @internal */
  constructor(faults: FaultyTransport, defaults: ClientDefaults) {
    super(stackOver(faults, msOf(defaults.timeout)), defaults);
    this.#faults = faults;
  }

  /**
   * Creates siblings, as clients do that have not read each other's writes. With an `ancestor`, that replaces what the key has, and each value is written as
   * a change of it.
   */
  async injectConflict<T, Found extends Resolved<T> | Siblings<T>>(
    target: Bucket<T, Found> | Documents<T>,
    key: Key,
    values: readonly T[],
    options?: { readonly ancestor?: T },
  ): Promise<void> {
    const bucket = target instanceof Documents ? target.bucket : target;
    const ancestor = options?.ancestor;
    const read = async (): Promise<string | null> => (await bucket.getSiblings(key))?.context ?? null;
    if (ancestor !== undefined) await bucket.put(key, ancestor, { context: await read() });
    const context = ancestor === undefined ? null : await read();
    for (const value of values) await bucket.put(key, value, { context });
  }

  /**
   * Makes the next matching request fail, or the next `times`. The client retries as usual, so the program may not notice a single
   * failure.
   */
  injectFailure(fault: Fault): void {
    this.#faults.inject(fault);
  }

  /** Removes all injected failures that have not happened yet. */
  clearFailures(): void {
    this.#faults.clear();
  }
}

/** Starts one node in memory with a client. Close it, or use `await using`. */
export function openFake(defaults: ClientDefaults & { readonly resolve: AnyResolver }): Promise<FakeKvorum<true>>;
export function openFake(defaults?: ClientDefaults): Promise<FakeKvorum>;
export async function openFake(defaults: ClientDefaults = {}): Promise<FakeKvorum<boolean>> {
  checkOptions(taken("openFake", defaults));
  // The node is hundreds of modules, which tests that open no fake need not load.
  const { startMemoryNode } = await import("./memory-node.js");
  return new FakeKvorum(new FaultyTransport(await keptAlive(startMemoryNode())), defaults);
}
