/** The settings of the bucket that an import fills. They are only asked for if the input has settings or siblings: a token may lack the right. */
import { isDeepStrictEqual } from "node:util";
import type { BucketChange, BucketConfig } from "@kvorum/core";
import type { KvorumApi } from "../api.js";
import { messageOf } from "../exit.js";

export class ImportedBucket {
  #config: Promise<BucketConfig> | undefined;

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
    readonly takesSettings: boolean,
    readonly onNote: (note: string) => void,
  ) {}

  async keepsSiblings(): Promise<boolean> {
    return (await (this.#config ??= this.api.bucket(this.name))).conflicts !== "lww";
  }

  /** Changes only what differs, so that a second import needs no right to configure. */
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
      await this.#config;
      this.onNote(`settings: ${JSON.stringify(change)}`);
    } catch (error) {
      const advice = "--no-settings imports without them";
      throw new Error(`the export's settings cannot be applied: ${messageOf(error)}; ${advice}`, { cause: error });
    }
  }
}
