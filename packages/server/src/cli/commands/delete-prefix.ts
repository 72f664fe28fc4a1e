/** `delete --prefix`: deletes all keys with a prefix, such as those of a tenant. It can be repeated after any failure. */
import type { ItemKey } from "@kvorum/client";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli } from "../cli.js";
import { exitCodes, usageError, type ExitCode } from "../../terminal/exit.js";
import { keyPath } from "../../rest-client/paths.js";
import { allKeys } from "../../import-export/all-keys.js";
import { shownItem } from "../../import-export/entry.js";
import { eachAtOnce } from "../../import-export/pool.js";
import { Progress } from "../../terminal/progress.js";
import { keyLine, plural } from "../../terminal/output.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { tellIfUnknown } from "../buckets/unknown-bucket.js";
import { quorumOf, type GetOptions } from "./get.js";

export interface PrefixOptions extends GetOptions {
  readonly purge?: true;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const DELETES_AT_ONCE = 32;

export async function deletePrefix(cli: Cli, bucket: string, prefix: string, options: PrefixOptions): Promise<void> {
  const { dryRun = false, yes = false, purge } = options;
  if (prefix === "") throw usageError("--prefix is empty; to delete all keys, delete the bucket");
  if (purge) keyPath(bucket, { key: prefix });
  if (!dryRun && !yes && cli.io.stdin.isTTY !== true)
    throw usageError("there is no terminal to ask for confirmation: list the keys with --dry-run, then add --yes");
  await cli.client(options, (api) => new PrefixDelete(cli, api, bucket, prefix, options).run(), DELETES_AT_ONCE);
}

class PrefixDelete {
  #isOrdered = false;

  constructor(
    private readonly cli: Cli,
    private readonly api: KvorumApi,
    private readonly bucket: string,
    private readonly prefix: string,
    private readonly options: PrefixOptions,
  ) {}

  async run(): Promise<ExitCode> {
    const { cli, api, bucket, prefix } = this;
    const { dryRun = false, yes = false, json = false, purge } = this.options;
    await refuseTable(api, bucket);
    this.#isOrdered = await api.isOrdered(bucket);
    const found = await this.#count();
    if (found === 0) await tellIfUnknown(cli, api, bucket);
    if (!dryRun && !yes && !(await this.#confirm(found))) {
      cli.say("nothing was deleted");
      return exitCodes.failed;
    }
    const deleted = dryRun ? 0 : await this.#delete(found);
    if (json) await cli.printJson({ bucket, prefix, found, deleted, purged: purge === true && !dryRun });
    else if (dryRun) cli.say(`would delete ${this.#counted(found)}`);
    else cli.say(`deleted ${this.#counted(deleted)}${purge ? ", and erased the history of the prefix" : ""}`);
    return exitCodes.done;
  }

  async #count(): Promise<number> {
    const { cli, options } = this;
    const isListed = options.dryRun === true && options.json !== true;
    let found = 0;
    const progress = isListed ? undefined : new Progress(cli.io.stderr, 0, (done) => `found ${this.#counted(done)}`);
    try {
      for await (const key of this.#keys()) {
        found++;
        progress?.advance(1);
        if (isListed) await cli.print(`${keyLine(shownItem(key))}\n`);
      }
    } finally {
      progress?.end();
    }
    return found;
  }

  async #confirm(found: number): Promise<boolean> {
    const { confirm } = await import("@clack/prompts");
    const { stdin: input, stderr: output } = this.cli.io;
    const history = this.options.purge ? ", and erase their history" : "";
    const message = `Delete ${this.#counted(found)} of ${this.bucket} with the prefix ${keyLine(this.prefix)}${history}?`;
    return (await confirm({ message, initialValue: false, input, output })) === true;
  }

  async #delete(total: number): Promise<number> {
    const { cli, api, bucket, prefix, options } = this;
    const writing = { ...quorumOf(options), purge: options.purge };
    const progress = new Progress(cli.io.stderr, total, (done) => `deleted ${done} of ${this.#counted(total)}`);
    let deleted = 0;
    try {
      await eachAtOnce(this.#keys(), DELETES_AT_ONCE, async (key) => {
        await api.delete(bucket, key, writing);
        deleted++;
        progress.advance(1);
      });
    } finally {
      progress.end();
    }
    // With `--purge`, also erase the history (the retained overwritten or discarded values) of the whole prefix. The
    // loop above misses keys that were deleted earlier, because they are not listed, but they may still have a history.
    if (options.purge) await api.delete(bucket, { key: prefix }, { ...writing, purge: "prefix" });
    return deleted;
  }

  #keys(): AsyncIterable<ItemKey> {
    return allKeys(this.api, { name: this.bucket, isOrdered: this.#isOrdered }, this.prefix);
  }

  #counted(count: number): string {
    return plural(count, this.#isOrdered ? "item" : "key");
  }
}
