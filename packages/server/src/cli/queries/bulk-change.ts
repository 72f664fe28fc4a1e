/** `patch` and `delete` with `--where` or `--prefix`: change all items that match, in steps that the nodes run. */
import { randomUUID } from "node:crypto";
import type { ItemKey } from "@kvorum/client";
import type { KvorumApi } from "../../rest-client/api.js";
import { jsonOf } from "../../rest-client/replies.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { shownItem } from "../../import-export/entry.js";
import { exitCodes, usageError, type ExitCode } from "../../terminal/exit.js";
import { keyLine, plural, printable } from "../../terminal/output.js";
import { Progress } from "../../terminal/progress.js";
import { tellIfUnknown } from "../buckets/unknown-bucket.js";
import type { Cli } from "../cli.js";
import { ask, type Body, type SelectingOptions } from "./selecting.js";

export interface BulkOptions extends SelectingOptions {
  readonly all?: true;
  readonly purge?: true;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly w?: string;
}

interface Step {
  readonly examined: number;
  readonly matched: number;
  readonly changed: number;
  readonly failed: number;
  readonly failures: readonly (ItemKey & { readonly detail: string })[];
  readonly entries?: readonly ItemKey[];
  readonly cursor: string | null;
}

const WORDS = {
  patch: { question: "Patch", done: "patched" },
  delete: { question: "Delete", done: "deleted" },
} as const;
const COUNTS = ["examined", "matched", "changed", "failed"] as const;

export class BulkChange {
  #isOrdered = false;

  /** `change` has the fields of the requests that say what to do with each match. */
  constructor(
    private readonly cli: Cli,
    private readonly api: KvorumApi,
    private readonly bucket: string,
    private readonly action: keyof typeof WORDS,
    private readonly change: Body,
    private readonly options: BulkOptions,
  ) {}

  async run(): Promise<ExitCode> {
    const { cli, api, bucket, action } = this;
    const { dryRun = false, yes = false, json = false, purge, prefix, where, search, all } = this.options;
    if (prefix === "") throw usageError(`--prefix is empty; to ${action} all keys, pass --all`);
    if (!all && prefix === undefined && !search?.trim() && Object.keys(where ?? {}).length === 0)
      throw usageError(`this would ${action} every item: pass --where or --prefix, or --all if you mean that`);
    if (!dryRun && !yes && cli.io.stdin.isTTY !== true)
      throw usageError("there is no terminal to ask for confirmation: list the keys with --dry-run, then add --yes");
    await refuseTable(api, bucket);
    this.#isOrdered = await api.isOrdered(bucket);
    const preview = dryRun || !yes ? await this.#steps(true, 0) : undefined;
    if (preview !== undefined && !dryRun && !(await this.#confirm(preview.matched))) {
      cli.say(`nothing was ${WORDS[action].done}`);
      return exitCodes.failed;
    }
    const totals = dryRun && preview !== undefined ? preview : await this.#steps(false, preview?.matched ?? 0);
    const { matched, changed, failed } = totals;
    if (matched === 0) await tellIfUnknown(cli, api, bucket);
    const ofDelete = action === "delete" && { found: matched, deleted: changed, purged: purge === true && !dryRun };
    const same = matched - changed - failed;
    if (json) await cli.printJson({ bucket, prefix, ...totals, ...ofDelete });
    else if (dryRun) cli.say(`would ${action} ${this.#counted(matched)}`);
    else {
      const history = purge
        ? `, and erased ${prefix !== undefined && !where ? "the history of the prefix" : "their history"}`
        : "";
      cli.say(
        `${WORDS[action].done} ${this.#counted(changed)}${history}${same > 0 ? `; ${same} needed no change` : ""}${failed > 0 ? `; ${failed} failed` : ""}`,
      );
    }
    return failed > 0 ? exitCodes.failed : exitCodes.done;
  }

  async #steps(dryRun: boolean, total: number): Promise<Record<(typeof COUNTS)[number], number>> {
    const { cli, api, bucket, action, options } = this;
    const isListed = options.dryRun === true && options.json !== true;
    const totals = { examined: 0, matched: 0, changed: 0, failed: 0 };
    const text = (done: number): string =>
      dryRun
        ? `found ${this.#counted(done)}`
        : `${WORDS[action].done} ${total === 0 ? this.#counted(done) : `${done} of ${this.#counted(total)}`}`;
    const progress = isListed ? undefined : new Progress(cli.io.stderr, total, text);
    // A dry run must not use up the idempotency key of the real one.
    const body = {
      ...this.change,
      all: options.all,
      runId: randomUUID(),
      ...(dryRun && { dryRun, idempotencyKey: undefined }),
    };
    const failures: string[] = [];
    try {
      for (let cursor: string | null | undefined; cursor !== null;) {
        const step = jsonOf(
          await ask(api, bucket, `/${action}`, options, { ...body, cursor }, { w: options.w }),
        ) as unknown as Step;
        for (const name of COUNTS) totals[name] += step[name];
        progress?.advance(step.matched);
        if (failures.length === 0)
          failures.push(...step.failures.map((each) => `${keyLine(shownItem(each))}: ${printable(each.detail)}`));
        if (isListed) await cli.print((step.entries ?? []).map((item) => `${keyLine(shownItem(item))}\n`).join(""));
        ({ cursor } = step);
      }
    } finally {
      progress?.end();
    }
    for (const failure of failures) cli.say(failure);
    return totals;
  }

  async #confirm(found: number): Promise<boolean> {
    const { confirm } = await import("@clack/prompts");
    const { stdin: input, stderr: output } = this.cli.io;
    const { prefix, purge } = this.options;
    const which = prefix === undefined ? "" : ` with the prefix ${keyLine(prefix)}`;
    const message = `${WORDS[this.action].question} ${this.#counted(found)} of ${this.bucket}${which}${purge ? ", and erase their history" : ""}?`;
    return (await confirm({ message, initialValue: false, input, output })) === true;
  }

  #counted(count: number): string {
    return plural(count, this.#isOrdered ? "item" : "key");
  }
}
