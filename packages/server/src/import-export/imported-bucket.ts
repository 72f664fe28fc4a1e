/**
 * Reads and changes the settings of the bucket that an import fills. If the token may not read them, the import treats
 * the bucket as eventually consistent, and does not check sort keys and merge rules before it writes. It then fails if
 * the input has settings to apply, and reports each key with siblings as failed.
 */
import { notOrderedText } from "@kvorum/core/checks";
import { isDeepStrictEqual } from "node:util";
import { type BucketChange, type BucketConfig } from "@kvorum/core";
import type { KvorumApi } from "../rest-client/api.js";
import { messageOf } from "../terminal/exit.js";

export class ImportedBucket {
  isConsistent = false;
  isOrdered = false;
  /**
   * Whether `isConsistent` and `isOrdered` come from the bucket's settings, and are not just defaults. It stays false
   * if the settings cannot be read, for example because the token lacks the permission.
   */
  #isKindKnown = false;
  #config: Promise<BucketConfig> | undefined;

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
    readonly takesSettings: boolean,
    readonly onNote: (note: string) => void,
  ) {}

  async learnKind(): Promise<void> {
    const config = await this.api.bucket(this.name).catch(() => undefined);
    if (config !== undefined) this.#learn(config);
  }

  /**
   * Says why the bucket cannot take an entry with a sort key, which only an ordered bucket can. Undefined if the bucket
   * is ordered, or if its settings are unknown. `hasOthers` says that the input so far also had entries without a sort
   * key.
   * @throws Error in place of returning the reason if `hasOthers` is false, so that the import stops and does not
   * report the same reason for every entry
   */
  sortProblem(hasOthers: boolean): string | undefined {
    if (!this.#isKindKnown || this.isOrdered) return undefined;
    if (!hasOthers) throw new Error(`the input has sort keys, and ${notOrderedText(this.name)}`);
    return `has a sort key, and ${notOrderedText(this.name)}`;
  }

  #learn({ consistency, ordered = false }: BucketConfig): void {
    this.isConsistent = consistency === "consistent";
    this.isOrdered = ordered;
    this.#isKindKnown = true;
  }

  /** Why the bucket would keep only one of a key's siblings. Undefined if it keeps them all. */
  async siblingsProblem(): Promise<string | undefined> {
    if (this.isConsistent) return "it is consistent";
    const { conflicts } = await (this.#config ??= this.api.bucket(this.name));
    return conflicts === "lww" ? 'its setting "conflicts" is lww' : undefined;
  }

  /**
   * Gives the bucket the settings that an export has recorded, unless the import runs with `--no-settings`. Only those
   * that differ from the bucket's current settings are sent, so that a repeated import needs no permission to configure
   * the bucket.
   */
  async configure(settings: BucketChange): Promise<void> {
    if (!this.takesSettings) return;
    try {
      const now = new Map<string, unknown>(Object.entries(await this.api.bucket(this.name)));
      const changes = Object.entries(settings).filter(
        ([name, value]) => !isDeepStrictEqual(now.get(name) ?? null, value),
      );
      if (changes.length === 0) return;
      const change = Object.fromEntries(changes);
      this.#config = this.api.submit<BucketConfig>("PUT", `/v1/buckets/${encodeURIComponent(this.name)}`, change);
      this.#learn(await this.#config);
      this.onNote(`settings: ${JSON.stringify(change)}`);
    } catch (error) {
      const advice = "--no-settings imports without them";
      throw new Error(`the export's settings cannot be applied: ${messageOf(error)}; ${advice}`, { cause: error });
    }
  }
}
