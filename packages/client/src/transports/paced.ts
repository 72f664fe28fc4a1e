/**
 * The transport of one batch. Each call waits until the values of those before it have left enough room in memory. Its timeout begins
 * only when it is sent, so calls at the end of a long batch do not time out while they wait.
 */
import { sharedLimits } from "@kvorum/core/client";
import { KvorumError } from "../errors.js";
import type { Key } from "../base/key.js";
import { isPassing } from "../base/retryable.js";
import type { ReadResult } from "../results/read-result.js";
import type { GetOptions, PutGroup, PutOptions, WriteResult } from "../connection/request-options.js";
import { WriteWindow } from "../waits/write-window.js";
import { TransportAround } from "./around.js";
import type { Transport } from "./transport.js";

/** Number of parallel reads until the first answer tells how large the values are. Each may have 16 MiB. */
const FIRST_READS = 2;
/** During an outage no answer comes, and each pair of reads would use up a timeout. So each failure multiplies the parallel reads by this. */
const OUTAGE_GROWTH = 4;
/** Values differ in size, so each read reserves this many times the mean size. */
const READ_MARGIN = 2;

export class PacedTransport extends TransportAround {
  readonly #window: WriteWindow;
  /** Number of answered reads. */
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
        const read = await this.inner.get(bucket, key, options);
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
      this.inner.put(bucket, key, value, { ...options, group: this.group }),
    );
  }

  readonly #expected = (): number => {
    const { bytesMax } = this.#window;
    if (this.#reads === 0) return bytesMax / this.#firstReads;
    return Math.min(bytesMax, (READ_MARGIN * this.#readBytes) / this.#reads);
  };
}
