/**
 * What the option `offline` adds to a client: a store on the device, and the entries of unsent changes in it that this
 * client is responsible for sending (decision 108).
 */
import type { Tokens } from "../../connection/tokens.js";
import type { Transport } from "../../port/transport.js";
import { Device } from "./device.js";
import { Outbox } from "./outbox.js";
import type { OfflineStore } from "../../base/offline-store.js";
import { pendingIn, recordsOf, type PendingChange } from "./pending.js";
import { ValidationError } from "../../base/errors.js";

/**
 * The type of `kv.offline`. Without the option `offline`, nothing is stored on the device, and these calls have no
 * effect.
 */
export interface Offline {
  /**
   * Counts the documents that have unsent changes on this device, in any tab. Changes that another tab has failed to
   * store on the device are not counted.
   */
  unsaved(): Promise<number>;
  /**
   * Lists the documents that have unsent changes on this device, each with the user's value and, if it is known, the
   * error that keeps it from being saved.
   */
  pending(): Promise<PendingChange[]>;
  /**
   * Drops the unsent changes of a document that `pending()` has listed, in any tab. Its open editors continue from the
   * stored document. A save that was already sent may still take effect.
   */
  discard(entry: Pick<PendingChange, "bucket" | "key"> & { readonly sort?: string | undefined }): Promise<void>;
  /**
   * Removes this user's data from the device, **including all unsent changes**. Open editors keep working with their
   * changes in memory, and store nothing more on the device. Nor do the user's other tabs, until they are loaded again.
   * Call it when the user signs out, after checking with `unsaved()` what would be lost.
   */
  erase(): Promise<void>;
}

export class LocalData {
  readonly device: Device;
  readonly outbox: Outbox;
  #closed: Promise<void> | undefined;

  private constructor(option: string | OfflineStore, transport: Transport, tokens: Tokens | undefined) {
    this.device = new Device(option, transport, tokens);
    this.outbox = new Outbox(this.device);
    // Handles another client's request to discard changes or to erase the store. Errors are ignored here, because that
    // client afterwards removes the entries itself or checks that they are gone, and reports a failure to its caller.
    this.device.onRequest = (event) =>
      (event.kind === "discard"
        ? this.outbox.discardOwn(event.prefix)
        : this.#stopWith(this.device.signOut(event.atMs))
      ).catch(() => {});
  }

  /**
   * Opens the offline store, which the client's editors use from now on. With `tokens`, they see only the data of the
   * user whom the client's token names.
   * @throws ValidationError if `option` is a database name, and the runtime has no IndexedDB and is neither a web page
   * nor a web worker.
   */
  static async open(option: string | OfflineStore, transport: Transport, tokens?: Tokens): Promise<LocalData> {
    const local = new LocalData(option, transport, tokens);
    const opening = local.device.track(local.device.open());
    // If the token comes from a function of the program, opening the store waits for that function, to learn who the
    // user is. `connect` must not wait for it, so the store then opens in the background.
    if (tokens?.isRenewable !== true) await opening;
    transport.state.local = local;
    return local;
  }

  static of({ state }: Transport): LocalData | undefined {
    return state.local as LocalData | undefined;
  }

  /**
   * Call it when a watch gets a response from the cluster. From time to time, this searches the offline store for
   * unsent changes that closed tabs have left in the buckets that the program has opened, and sends them. `isBack` says
   * that the response ends an outage, and makes that search run at once.
   */
  noteReached(isBack: boolean): void {
    this.device.noteReached();
    this.outbox.isCutOff = false;
    this.outbox.search(isBack);
  }

  /**
   * Call it when an editor's watch starts, or restarts after an error. The cluster then counts as unreachable until
   * {@link noteReached}. If another tab closes meanwhile, this client could not send that tab's unsent changes, so it
   * takes them over only for an editor that is opening, or to discard them.
   */
  noteWaiting(): void {
    this.outbox.isCutOff = true;
  }

  erase(): Promise<void> {
    return this.#stopWith(this.device.erase());
  }

  async #stopWith(erasing: Promise<void>): Promise<void> {
    for (const text of this.device.texts.open) text.erased();
    await Promise.all([erasing, this.outbox.clear()]);
    // Release the locks once more, because an editor may have locked a new entry of unsent changes while the store was
    // being erased.
    await this.outbox.clear();
  }

  /**
   * Waits for the running reads and writes of the offline store, and releases this client's locks on unsent changes,
   * which stay in the store. Call it after the client's transport is closed, so that this client no longer sends
   * changes that another tab may now take over.
   */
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
  const opened = (): LocalData | undefined => {
    const local = LocalData.of(transport);
    return local?.device.closure ? undefined : local;
  };
  return {
    unsaved: async () => opened()?.outbox.count() ?? 0,
    pending: async () => {
      const local = opened();
      return local ? pendingIn(local.outbox) : [];
    },
    discard: async (entry) => {
      if (typeof entry?.bucket !== "string" || typeof entry.key !== "string")
        throw new ValidationError("bad-parameter", "discard() takes one entry of pending()");
      await LocalData.of(transport)?.outbox.discard(recordsOf(entry));
    },
    erase: async () => LocalData.of(transport)?.erase(),
  };
}
