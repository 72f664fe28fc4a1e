/**
 * Fetches the offline store's entries of unsent changes for an opening editor, and reports those that cannot be read.
 * Such entries stay on the device until the user discards them.
 */
import type { Outbox, Owned } from "./outbox.js";

export class UnreadableRecords {
  #records: readonly Owned[] = [];
  /** Why the offline store could not be searched, or an unreadable entry could not be removed from it. */
  #failure: Error | undefined;

  constructor(
    private readonly outbox: Outbox,
    private readonly changed: () => void,
  ) {}

  get error(): Error | undefined {
    return this.#failure ?? this.errorAt("");
  }

  /**
   * Why the unsent changes whose key in the offline store begins with `prefix` cannot be read, if there are such
   * changes. A list editor passes the prefix of one item, to show the error on that item.
   */
  errorAt(prefix: string): Error | undefined {
    return this.#records.find(({ key, waiting }) => waiting && key.startsWith(prefix))?.waiting as Error | undefined;
  }

  /**
   * Finds the entries of unsent changes that earlier editors have left in the offline store, for an editor that is
   * opening. `names` are the bucket, the key and, for a single document, its sort key. `use` gets the readable entries,
   * or none if the store fails. That failure, or an unreadable entry, is reported in `error`, so this never rejects.
   */
  async take(names: readonly string[], use: (records: readonly Owned[]) => void): Promise<void> {
    const sort = (records: readonly Owned[]): void => {
      this.#records = records.filter(({ waiting }) => waiting instanceof Error);
      use(records.filter(({ waiting }) => !(waiting instanceof Error)));
    };
    try {
      await this.outbox.take(names, sort);
      this.#failure = undefined;
    } catch (error) {
      this.#failure = error as Error;
      use([]);
      // Retry later. The user may have made other changes by then, so the editor does not take the entries that the
      // retry finds. They are sent in the background.
      this.outbox.device.retryLater(() => void this.take(names, () => {}).then(this.changed));
    }
  }

  discard(prefix = ""): void {
    const discarded = this.#records.filter(({ key }) => key.startsWith(prefix));
    if (discarded.length === 0) return;
    this.#records = this.#records.filter((owned) => !discarded.includes(owned));
    this.changed();
    Promise.all(discarded.map((owned) => this.outbox.remove(owned))).catch((error: Error) => {
      this.#failure = error;
      this.changed();
    });
  }
}
