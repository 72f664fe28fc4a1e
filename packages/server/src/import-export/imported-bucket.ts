/**
 * Reads and changes the settings of the bucket that an import fills. If the token may not read them, the import treats
 * the bucket as eventually consistent, and does not check sort keys and merge rules before it writes. It then fails if
 * the input has settings to apply, and reports each key with siblings as failed.
 */
import { nodeText } from "@kvorum/client/internal";
import { notOrderedText } from "@kvorum/core/checks";
import { isDeepStrictEqual } from "node:util";
import { RuleCheck, type BucketChange, type BucketConfig } from "@kvorum/core";
import type { KvorumApi } from "../rest-client/api.js";
import { messageOf } from "../terminal/exit.js";
import type { LazyBody } from "../rest-client/messages.js";
import type { SourceItem } from "./entry.js";

export class ImportedBucket {
  isConsistent = false;
  isOrdered = false;
  /**
   * Whether `isConsistent` and `isOrdered` come from the bucket's settings, and are not just defaults. It stays false
   * if the settings cannot be read, for example because the token lacks the permission.
   */
  #isKindKnown = false;
  #config: Promise<BucketConfig> | undefined;
  #merging: Pick<BucketConfig, "merge" | "conflicts"> | undefined;
  readonly #ruleCheck = new RuleCheck(nodeText);

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
    readonly takesSettings: boolean,
    readonly onNote: (note: string) => void,
    readonly onWarning: (text: string) => void,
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

  /**
   * Warns if a merge rule of the bucket cannot apply to the item's value, once for each rule, and returns the item to
   * import. If the value is a file that has not been read yet, the returned item makes that check when the file is
   * read. A file that is large enough to be streamed is not checked.
   */
  checked(item: SourceItem): SourceItem {
    const { entry } = item;
    const merging = this.#merging;
    if (entry === undefined || merging?.merge === undefined) return item;
    const { value, contentType } = entry;
    const check = <Body extends Uint8Array | LazyBody>(body: Body): Body => {
      const written = () => (body instanceof Uint8Array ? { value: body, contentType } : undefined);
      for (const { text, isNew } of this.#ruleCheck.warnings(this.name, merging, written))
        if (isNew) this.onWarning(text);
      return body;
    };
    if (typeof value === "function")
      return { progress: item.progress, entry: { ...entry, value: async () => check(await value()) } };
    check(value);
    return item;
  }

  #learn({ consistency, ordered = false, merge, conflicts }: BucketConfig): void {
    this.#merging = { merge, conflicts };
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
