/** What the option `offline` adds to a client: a store on the device, and the records in it that the client owns (decision 108). */
import type { Transport } from "../transports/transport.js";
import { Device } from "./device.js";
import { Outbox } from "./outbox.js";
import type { OfflineStore } from "./store.js";

/** `kv.offline`. Without the option `offline`, the device has nothing. */
export interface Offline {
  /** Counts the documents whose changes wait on this device, in any tab. */
  unsaved(): Promise<number>;
  /**
   * Removes the local copy, **with all unsent changes**. Editors that are open go on in memory, and store nothing more. Call it when
   * the user signs out, after `unsaved()` has told what would be lost.
   */
  erase(): Promise<void>;
}

/** By the signal of the client's end, which all its sessions and buckets share. */
const ofClients = new WeakMap<AbortSignal, LocalData>();

export class LocalData {
  readonly device: Device;
  readonly outbox: Outbox;
  #closed: Promise<void> | undefined;

  private constructor(option: string | OfflineStore, transport: Transport) {
    this.device = new Device(option, transport);
    this.outbox = new Outbox(this.device);
  }

  /** From now on, the client's editors use this store. @throws ValidationError if the runtime has no IndexedDB for a name. */
  static async open(option: string | OfflineStore, transport: Transport): Promise<LocalData> {
    const local = new LocalData(option, transport);
    await local.device.open();
    ofClients.set(transport.closed, local);
    return local;
  }

  static of({ closed }: Transport): LocalData | undefined {
    return ofClients.get(closed);
  }

  /** The cluster has responded. `isBack`: for the first time, or after an outage. */
  noteReached(isBack: boolean): void {
    this.device.noteReached();
    this.outbox.isCutOff = false;
    this.outbox.search(isBack);
  }

  /** A watch begins, or begins again after an error. */
  noteWaiting(): void {
    this.outbox.isCutOff = true;
  }

  async erase(): Promise<void> {
    await Promise.all([this.device.erase(), this.outbox.clear()]);
    // A record may have been begun meanwhile.
    await this.outbox.clear();
  }

  /** After the client's transport is closed. */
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
