/** What the option `offline` adds to a client: a store on the device, and the records in it that the client owns (decision 108). */
import type { Transport } from "../transports/transport.js";
import { Device } from "./device.js";
import { Outbox } from "./outbox.js";
import type { OfflineStore } from "./store.js";

/**
 * The type of `kv.offline`. Without the option `offline`, nothing is stored on the device, and these calls have no
 * effect.
 */
export interface Offline {
  /** Counts the documents that have unsent changes on this device, in any tab. */
  unsaved(): Promise<number>;
  /**
   * Removes the local copy, **including all unsent changes**. Open editors continue in memory, and store nothing more
   * on the device. Call it when the user signs out, after checking with `unsaved()` what would be lost.
   */
  erase(): Promise<void>;
}

/** The local data of each client. The key is the client's `closed` signal, which all its sessions and buckets share. */
const ofClients = new WeakMap<AbortSignal, LocalData>();

export class LocalData {
  readonly device: Device;
  readonly outbox: Outbox;
  #closed: Promise<void> | undefined;

  private constructor(option: string | OfflineStore, transport: Transport) {
    this.device = new Device(option, transport);
    this.outbox = new Outbox(this.device);
  }

  /**
   * Opens the store, which the client's editors use from now on.
   * @throws ValidationError if `option` is a database name, and the runtime has no IndexedDB.
   */
  static async open(option: string | OfflineStore, transport: Transport): Promise<LocalData> {
    const local = new LocalData(option, transport);
    await local.device.open();
    ofClients.set(transport.closed, local);
    return local;
  }

  static of({ closed }: Transport): LocalData | undefined {
    return ofClients.get(closed);
  }

  /**
   * Call it when a watch gets a response from the cluster. `isBack` says that this ends an outage, so that the search
   * for unsent changes runs at once.
   */
  noteReached(isBack: boolean): void {
    this.device.noteReached();
    this.outbox.isCutOff = false;
    this.outbox.search(isBack);
  }

  /**
   * Call it when a watch starts, or restarts after an error. The cluster counts as unreachable until
   * {@link noteReached}.
   */
  noteWaiting(): void {
    this.outbox.isCutOff = true;
  }

  async erase(): Promise<void> {
    await Promise.all([this.device.erase(), this.outbox.clear()]);
    // An editor may have created a record while the store was being erased.
    await this.outbox.clear();
  }

  /** Finishes the work on the store, and releases its locks. Call it after the client's transport is closed. */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    await this.device.settled();
    await this.outbox.clear();
    await this.device.close();
  }
}

export function offlineOf(transport: Transport): Offline {
  return {
    unsaved: async () => LocalData.of(transport)?.outbox.count() ?? 0,
    erase: async () => LocalData.of(transport)?.erase(),
  };
}
