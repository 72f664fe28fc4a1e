/** A typed bucket whose keys are registers: reads and writes are linearizable, and a write can have a condition. */
import { sharedLimits } from "@kvorum/core";
import { NO_OPTIONS } from "../buckets/asked.js";
import type { GetOutcome } from "../buckets/bucket.js";
import { errorAt } from "../buckets/error-at.js";
import { tell } from "../buckets/found.js";
import { taken } from "../buckets/known-options.js";
import { inLanes } from "../buckets/lanes.js";
import { keysOf } from "../buckets/lists.js";
import { checkOptions } from "../buckets/option-check.js";
import type { CallOptions, KeysOptions } from "../buckets/options.js";
import { afterPatch, patchBody, type MergePatch, type Operations } from "../buckets/patch.js";
import { JSON_TYPE } from "../codecs/json-codec.js";
import { KvorumError } from "../errors.js";
import { PacedTransport } from "../transports/paced.js";
import { after } from "../waits/after.js";
import type { Deadline } from "../waits/deadline.js";
import type {
  ConsistentDeleteOptions,
  ConsistentEntry,
  ConsistentPatchOptions,
  ConsistentPutOptions,
  ConsistentPutOutcome,
  ConsistentReadOptions,
  ConsistentUpdateOptions,
  Versioned,
  VersionWritten,
} from "./options.js";
import { heldIn, Registers, versioned, versionWritten } from "./registers.js";
import { Update } from "./update.js";
import type { UpdateLines } from "./update-line.js";

const NO_BYTES = new Uint8Array();

/**
 * Create it with `kv.consistentBucket(name, …)`. Every call needs a majority of the key's owners, and otherwise rejects with a QuorumNotMetError.
 * If a write rejects with the `effect` "unknown", it takes effect once or never.
 */
export class ConsistentBucket<T> {
  readonly name: string;
  /** @internal */
  readonly registers: Registers<T>;
  readonly #lines: UpdateLines;

  /** @internal */
  constructor(registers: Registers<T>, lines: UpdateLines) {
    this.name = registers.name;
    this.registers = registers;
    this.#lines = lines;
  }

  /** Reads a key, and sees every write that was answered before. Returns undefined if it has no value. */
  get(key: string, options: ConsistentReadOptions = NO_OPTIONS): Promise<Versioned<T> | undefined> {
    return this.#call("get", key, options, async (each, deadline) => {
      const read = await this.registers.read(key, each, deadline);
      tell(each, read.trace);
      const held = heldIn(read);
      return held && after(this.registers.decoded(held, deadline), (value) => versioned(value, held, read.trace));
    });
  }

  /**
   * Reads many keys, each at a moment of its own: to read them at one moment, use a transaction. The result has one entry for each key, in the
   * order of `keys`; a key that fails does not reject the whole call. `timeout` applies to each key.
   */
  getMany(keys: Iterable<string>, options: ConsistentReadOptions = NO_OPTIONS): Promise<GetOutcome<Versioned<T>>[]> {
    const paced = this.#paced();
    return inLanes([...keys], sharedLimits.clientBatchInFlightMax, (key) =>
      paced.get(key, options).then(
        (found) => ({ key, ok: true, found }),
        (error: unknown) => ({ key, ok: false, error }),
      ),
    );
  }

  /**
   * Replaces the value. To change a value that depends on the old one, use `update`.
   * @throws ConditionFailedError if `ifVersion` or `ifAbsent` does not hold; then nothing was written.
   */
  put(key: string, value: T, options: ConsistentPutOptions = NO_OPTIONS): Promise<VersionWritten> {
    const { registers } = this;
    return this.#call("put", key, options, async (each, deadline) => {
      const given = registers.encoded(value, each.ifVersion, deadline);
      const bytes = given instanceof Promise ? await given : given;
      return versionWritten(each, await registers.write(key, bytes, registers.codec.contentType, each, deadline));
    });
  }

  /**
   * Writes many keys, each on its own: for all or nothing, use a transaction. The result has one entry for each, in the order of `entries`; an entry that
   * fails does not reject the whole call. Entries of one key are written in their order.
   */
  putMany(
    entries: Iterable<ConsistentEntry<T>>,
    options: Omit<ConsistentPutOptions, "ifVersion" | "idempotencyKey"> = NO_OPTIONS,
  ): Promise<ConsistentPutOutcome[]> {
    const paced = this.#paced();
    const last = new Map<string, Promise<ConsistentPutOutcome>>();
    return inLanes([...entries], sharedLimits.clientBatchInFlightMax, ({ key, value, ...own }) => {
      const hasExpiry = (own.ttl ?? own.expires) !== undefined;
      const each = { ...options, ...(hasExpiry && { ttl: undefined, expires: undefined }), ...own };
      const put = (): Promise<ConsistentPutOutcome> =>
        paced.put(key, value, each).then(
          (written) => ({ key, ok: true, ...written }),
          (error: unknown) => ({ key, ok: false, error }),
        );
      const outcome = last.get(key)?.then(put) ?? put();
      last.set(key, outcome);
      return outcome;
    });
  }

  /** Deletes the value, if there is one. @throws ConditionFailedError if `ifVersion` does not hold, also if the key has no value. */
  delete(key: string, options: ConsistentDeleteOptions = NO_OPTIONS): Promise<void> {
    return this.#call("delete", key, options, async (each, deadline) => {
      tell(each, (await this.registers.write(key, undefined, "", each, deadline)).trace);
    });
  }

  /**
   * Calls `change` with the value (undefined if there is none), and writes the result if the key has not changed meanwhile. Otherwise it calls `change` again,
   * until it wins or its time is over: so `change` should have no other effects. If `change` throws, the call rejects with that error and writes nothing.
   * The value keeps its expiry, unless `ttl` is given. Updates of one key that wait in this client share one read and one write.
   */
  update(
    key: string,
    change: (current: T | undefined) => T | Promise<T>,
    options: ConsistentUpdateOptions = NO_OPTIONS,
  ): Promise<Versioned<T>> {
    return this.#call("update", key, options, (each, deadline) =>
      this.#lines.update(key, new Update(this.registers, change, each, deadline)),
    );
  }

  /**
   * Changes a JSON value in one request, atomically, and returns the new one. A missing key counts as `{}`. The patch is `{ increment, add, remove }`, or
   * else the fields to set. Patches never lose against each other, so this is the fastest way to count. A schema checks the new value only when it has been written.
   * @throws ConditionFailedError if `ifVersion` does not hold, ValidationError if the patch does not fit the value.
   */
  patch(
    key: string,
    patch: Operations | MergePatch<T>,
    options: ConsistentPatchOptions = NO_OPTIONS,
  ): Promise<Versioned<T>> {
    const { registers } = this;
    return this.#call("patch", key, options, async (each, deadline) => {
      const { bytes, type } = patchBody(registers.codec, patch, each.mergePatch);
      const written = await registers.write(key, bytes, type, { ...each, patch: { r: undefined } }, deadline);
      const { version, trace } = versionWritten(each, written);
      const held = { bytes: written.value as Uint8Array, contentType: JSON_TYPE, version, expires: written.expires };
      return versioned(await afterPatch(() => registers.decoded(held, deadline)), held, trace);
    });
  }

  /** Sets how long the value stays from now on, in seconds (0: it never expires). The value gets a new version. Returns undefined if the key has no value. */
  touch(
    key: string,
    ttl: number,
    options: Omit<ConsistentUpdateOptions, "ttl"> = NO_OPTIONS,
  ): Promise<VersionWritten | undefined> {
    return this.#call("touch", key, options, (each, deadline) => {
      checkOptions({ ttl: ttl ?? null });
      return this.registers.write(key, NO_BYTES, "", { ...each, ttl, keepsValue: true }, deadline).then(
        (written) => versionWritten(each, written),
        (error: unknown) => {
          if (error instanceof KvorumError && error.code === "not-found") return undefined;
          throw error;
        },
      );
    });
  }

  /** Lists all keys of the bucket, in no particular order. A key that exists during the whole listing appears exactly once. */
  async *keys(options: KeysOptions = {}): AsyncGenerator<string, void, undefined> {
    const { name, transport, kinds } = this.registers;
    checkOptions(options);
    await kinds.ensure(name, this.registers.deadline(options)).catch((error: unknown) => {
      throw errorAt(name, error);
    });
    yield* keysOf(transport, name, { timeout: this.registers.options.timeout, ...options });
  }

  /** Checks the options, starts the call's time, and names the key in errors. */
  async #call<O extends CallOptions, R>(
    call: "get" | "put" | "delete" | "update" | "patch" | "touch",
    key: string,
    options: O,
    work: (options: O, deadline: Deadline) => Promise<R>,
  ): Promise<R> {
    let deadline: Deadline | undefined;
    try {
      if (options !== NO_OPTIONS) checkOptions((options = taken(`consistent ${call}`, options)));
      deadline = this.registers.deadline(options);
      return await work(options, deadline);
    } catch (error) {
      throw errorAt(`${this.name}/${key}`, error, deadline?.timeoutMs);
    }
  }

  /** The same bucket over a transport that limits how many calls of one batch run at once. */
  #paced(): ConsistentBucket<T> {
    const { name, transport, options, kinds } = this.registers;
    return new ConsistentBucket(new Registers(name, new PacedTransport(transport), options, kinds), this.#lines);
  }
}
