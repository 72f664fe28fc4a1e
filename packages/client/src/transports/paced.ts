/**
 * The transport for one bulk call, such as `getMany` or `putMany`. It limits the bytes in flight: each get or put waits
 * until those before it have left enough room. A request's timeout begins only after that wait, so those at the end of
 * a long list do not time out while they wait.
 */
import { sharedLimits } from "@kvorum/core/client";
import { KvorumError } from "../base/errors.js";
import type { Key } from "../base/key.js";
import { isPassing } from "../base/retryable.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { GetOptions, PutGroup, PutOptions, WriteResult } from "../port/request-options.js";
import type { Bulk } from "../base/waits/call-window.js";
import { WriteWindow } from "../base/waits/write-window.js";
import { TransportAround } from "../port/around.js";
import type { Transport } from "../port/transport.js";

/**
 * How many reads of a bulk call such as `getMany` may run in parallel until the first response shows how large the
 * values are. It is small, because a cluster can be configured to allow values of up to 16 MiB.
 */
const FIRST_READS = 2;
/**
 * A bulk call such as `getMany` starts with only `FIRST_READS` parallel reads. Until one has succeeded, each read that
 * fails with a temporary error multiplies that number by this, up to the limit for bulk calls. Otherwise, during an
 * outage, a long list of keys would wait through one timeout for every two keys.
 */
const OUTAGE_GROWTH = 4;
/**
 * A bulk call limits its bytes in flight, but does not know the size of a response in advance. So each of its reads
 * counts as this many times the mean size of the call's responses so far. The margin is there because values differ in
 * size.
 */
const READ_MARGIN = 2;

export class PacedTransport extends TransportAround {
  readonly #window: WriteWindow;
  readonly #bulk: Bulk = { hasBegun: false, running: 0 };
  /** The number of reads that have succeeded. With `#readBytes`, it gives the mean size of a response. */
  #reads = 0;
  #readBytes = 0;
  #firstReads = FIRST_READS;

  constructor(
    inner: Transport,
    readonly group?: PutGroup,
    bytesMax: number = sharedLimits.clientBatchBytesMax,
  ) {
    super(inner);
    this.#window = new WriteWindow(bytesMax);
  }

  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    return this.#window.run(this.#expected, async () => {
      try {
        const read = await this.inner.get(bucket, key, { ...options, bulk: this.#bulk });
        this.#reads++;
        this.#readBytes += read.body.length;
        return read;
      } catch (error) {
        if (error instanceof KvorumError && isPassing(error))
          this.#firstReads = Math.min(sharedLimits.clientBatchInFlightMax, this.#firstReads * OUTAGE_GROWTH);
        throw error;
      }
    });
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.#window.write(value.length, () =>
      this.inner.put(bucket, key, value, { ...options, group: this.group, bulk: this.#bulk }),
    );
  }

  readonly #expected = (): number => {
    const { bytesMax } = this.#window;
    if (this.#reads === 0) return bytesMax / this.#firstReads;
    return Math.min(bytesMax, (READ_MARGIN * this.#readBytes) / this.#reads);
  };
}
