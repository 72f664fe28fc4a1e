/**
 * `kvorum restore --bucket` and `--table`: restores one of them from a backup into a running cluster. The backup is
 * started as a temporary cluster (scratch-cluster.ts). The live cluster changes only after the whole bucket or table
 * was read from there, so an unreadable backup changes nothing (I973).
 */
import type { LinkStatus } from "@kvorum/core";
import { narrowingText, quote } from "@kvorum/core/checks";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { isName } from "../../dynamodb/model/limits.js";
import { bytesOf } from "../../backups/cluster/catalog.js";
import { lackOf, verdictOf } from "../../backups/cluster/choose.js";
import { isGood } from "../../backups/cluster/coverage.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { refuseInternal } from "../../import-export/internal-buckets.js";
import { tellRacedDeletes } from "../../import-export/raced-deletes.js";
import type { Cli, ClientOptions } from "../cli.js";
import { CliError, exitCodes, failedError, usageError, type ExitCode } from "../../terminal/exit.js";
import { bucketSegment } from "../../rest-client/paths.js";
import { Answers } from "../conflicts/answers.js";
import { keyLine, plural, printable } from "../../terminal/output.js";
import { readableName } from "../../rest-client/table-names.js";
import { chosen, fetchedMembers, type Choice, type ChoiceOptions } from "./restore.js";
import { patiently, withScratchCluster } from "./scratch-cluster.js";
import { inScratch } from "./scratch.js";
import { Bucket } from "../../live-restore/bucket.js";
import { hasKeys, type Collection, type Described } from "../../live-restore/collection.js";
import { changesNothing, countsText, planLines, timeText, titleOf } from "../../live-restore/report.js";
import { sizeOf, Sync, type Counts, type Plan } from "../../live-restore/sync.js";
import { Table } from "../../live-restore/table.js";
import { noteFinished, noteUnfinished, readUnfinished } from "../../live-restore/unfinished.js";

export interface LiveOptions extends ChoiceOptions, ClientOptions {
  readonly noun: Collection["noun"];
  /** The name of the bucket or table in the backup. `as` is its name in the live cluster, if that differs. */
  readonly name: string;
  readonly as?: string | undefined;
  readonly replace?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  readonly allowIncomplete?: boolean | undefined;
}

const CONNECTIONS = 32;
const FAILURES_SHOWN = 20;
const NAMES_SHOWN = 50;

export async function restoreLive(cli: Cli, options: LiveOptions): Promise<void> {
  const { noun, name, as = name, replace, yes, dryRun } = options;
  for (const each of [name, as]) checkName(noun, each);
  if (replace === true && yes !== true && dryRun !== true && cli.io.stdin.isTTY !== true) {
    throw usageError(
      `--replace overwrites and deletes data in ${titleOf({ noun, name: as })}, and there is no terminal to ` +
        "ask for confirmation: preview the changes with --dry-run, then confirm them with --yes",
    );
  }
  await cli.client(options, (api) => new LiveRestore(cli, options, collectionOf(api, noun, as)).run(), CONNECTIONS);
}

class LiveRestore {
  /**
   * Whether this command continues an interrupted restore of the same backup, which ran without `--replace` and so
   * began with an empty target (the live bucket or table). Keys in the target may then come from that first run, so
   * they do not make this one require `--replace`.
   */
  #isResumed = false;
  /**
   * The advice that is printed if the command ends early: how to finish the restore. It is set just before the first
   * change to the live bucket or table, and cleared when the restore is complete.
   */
  #howToFinish: string | undefined;

  constructor(
    readonly cli: Cli,
    readonly options: LiveOptions,
    readonly target: Collection,
  ) {}

  async run(): Promise<ExitCode> {
    const { cli, options, target } = this;
    await cli.keepToCluster(target.api);
    const choice = await this.#choose();
    // If the live bucket or table must be empty but has keys, refuse at once, to spare the user the wait for the
    // backup's download. `#restore` checks this again.
    const standing = await target.describe();
    if (!this.#mayHaveKeys && standing !== undefined && (await hasKeys(target.api, standing))) throw this.#notEmpty();
    const { backup, state } = choice.found;
    cli.say(`restoring ${titleOf(options)} from the backup of ${timeText(backup.at)}`);
    if (state !== "whole") cli.say(printable(`warning: the backup is ${verdictOf(choice.found)}. ${riskOf(state)}`));
    const tellUnfinished = (): void => {
      if (this.#howToFinish !== undefined)
        cli.say(`the restore of ${titleOf(target)} is unfinished: ${this.#howToFinish}`);
    };
    const work = async (folder: string): Promise<ExitCode> => {
      const members = await fetchedMembers(cli, choice, { data: folder, member: undefined, newCluster: undefined });
      return await withScratchCluster(cli, members, backup.at, (api) => this.#restore(api, choice));
    };
    return await inScratch(cli, work, { bytes: bytesOf(backup), onStop: tellUnfinished }).finally(tellUnfinished);
  }

  get #mayHaveKeys(): boolean {
    return this.options.replace === true || this.options.dryRun === true || this.#isResumed;
  }

  /**
   * Chooses the backup to restore. After an interrupted restore it takes the same backup again, unless `--at` or
   * `--cluster` asks for another. If a newer backup is unusable, it falls back on an older one only if `--at` selects
   * that. Without `--allow-incomplete`, it refuses a backup that is damaged, or rated worse than `partial`, because
   * `--replace` would delete the live keys that such a backup lacks.
   */
  async #choose(): Promise<Choice> {
    const { cli, options, target } = this;
    const noted = await readUnfinished(target);
    const unfinished = noted?.source === options.name ? noted : undefined;
    const follows =
      unfinished !== undefined &&
      options.at === undefined &&
      (options.cluster ?? unfinished.cluster) === unfinished.cluster;
    if (follows)
      cli.say(
        printable(`a restore from ${unfinished.backup} was interrupted, so that backup is used; --at chooses another`),
      );
    const choice = await chosen(cli, follows ? { ...options, at: unfinished.backup } : options);
    const { found, skipped } = choice;
    this.#isResumed = unfinished?.backup === found.name && !unfinished.replaces;
    const refusal = (text: string): Error => new DataFolderError(`${text}. Nothing was changed`);
    if (skipped[0] !== undefined)
      throw refusal(`the backup ${skipped[0].name} can't be used. To restore the older one, give --at ${found.name}`);
    if ((found.isDamaged || !isGood(found.state)) && options.allowIncomplete !== true) {
      throw refusal(
        `the backup ${found.name} is ${found.isDamaged ? "damaged" : "incomplete"}: ${lackOf(found)}. ${riskOf(found.state)}. Choose another backup with --at, or accept this one with --allow-incomplete`,
      );
    }
    return choice;
  }

  async #restore(scratch: KvorumApi, choice: Choice): Promise<ExitCode> {
    const { cli, options, target } = this;
    const { replace = false, dryRun = false } = options;
    const source = collectionOf(scratch, options.noun, options.name);
    const sync = new Sync(cli, source, await described(cli, source), target, replace);
    const plan = await sync.plan();
    const needsReplace = sizeOf(plan) > 0 && !replace && (!this.#isResumed || plan.fixed.length > 0);
    if (needsReplace && !dryRun) throw this.#notEmpty();
    const links = await this.#show(sync, plan, choice, replace || needsReplace);
    if (plan.fixed.length > 0 && (links.length > 0 || plan.target?.settings["isProtected"] === true)) {
      const why = links.length > 0 ? "is linked" : "has deletion protection";
      const detail = `${titleOf(target)} must be recreated, but it ${why}: change that, or restore under another name with --as. Nothing was changed`;
      throw failedError("not-restored", "Not restored", detail);
    }
    if (dryRun) {
      const advice = needsReplace ? `; the ${target.noun} has ${target.unit}s, so the restore needs --replace` : "";
      await this.#report(`dry run, nothing was changed${advice}`, choice, plan, plan, links);
      return exitCodes.done;
    }
    const asks = replace && options.yes !== true && !changesNothing(plan);
    if (asks && !(await this.#isConfirmed())) {
      cli.say("nothing was changed");
      return exitCodes.failed;
    }
    const counts = await this.#apply(sync, plan, choice, asks);
    const text = `restored ${titleOf(target)}: ${countsText(target, counts, plan.expired)}`;
    await this.#report(text, choice, plan, counts, links);
    return isGood(choice.found.state) ? exitCodes.done : exitCodes.partial;
  }

  async #apply(sync: Sync, plan: Plan, { found }: Choice, isStale: boolean): Promise<Counts> {
    const { cli, options, target } = this;
    const replaces = options.replace === true;
    const unfinished = { source: options.name, backup: found.name, cluster: found.backup.cluster, replaces };
    this.#howToFinish = (await noteUnfinished(target, unfinished))
      ? "run the same command again"
      : `run the command again with --at ${found.name} --replace`;
    const isNew = target.name !== options.name && sizeOf(plan) === 0 && !this.#isResumed;
    const existing = replaces ? "replace" : isNew ? "unexpected" : "keep";
    const { failed, ...counts } = await sync.apply(plan, existing, isStale);
    for (const { where, reason } of failed.slice(0, FAILURES_SHOWN))
      cli.say(`failed: ${keyLine(where)}: ${printable(reason)}`);
    if (failed.length > 0)
      throw failedError("not-restored", "Not restored", `${plural(failed.length, target.unit)} could not be written`, {
        failed,
      });
    await noteFinished(target);
    this.#howToFinish = undefined;
    return counts;
  }

  /**
   * Prints what the restore would change, with warnings. Returns the names of the links that replicate the live bucket
   * between this cluster and others: none for a table, or if the token may not see them. The caller reports them, and
   * refuses to recreate a linked bucket. Throws if a link makes a key read-only here that the restore would change.
   */
  async #show(sync: Sync, plan: Plan, { found }: Choice, replaces: boolean): Promise<readonly string[]> {
    const { cli, options, target } = this;
    const lines = planLines(target, plan, replaces);
    if (changesNothing(plan)) {
      const advice =
        options.at === undefined ? ". If that was taken after the accident, choose an earlier one with --at" : "";
      cli.say(`${titleOf(target)} at ${target.api.http.url} already equals the backup${advice}`);
    } else cli.say(`changes to ${titleOf(target)} at ${target.api.http.url}:`);
    for (const line of lines) cli.say(line);
    tellRacedDeletes(cli, plan.raced, `The restored ${target.noun}`);
    const view = await target.api.cluster().catch(unlessForbidden);
    if (view !== undefined && view.cluster !== found.backup.cluster)
      cli.say(
        printable(`note: the backup is of cluster ${found.backup.cluster}, and the target is in ${view.cluster}`),
      );
    if (target.noun === "table") return [];
    if (view === undefined)
      cli.say("warning: the token lacks the observe permission, so it is not known whether the bucket is linked");
    const linked = (view?.links ?? []).filter(({ buckets }) => buckets.includes(target.name));
    for (const link of linked) if (link.to !== null) await this.#requireWritable(sync, plan, link);
    const links = linked.map(({ name }) => name);
    if (links.length > 0) {
      cli.say(
        `warning: the bucket is linked with ${printable(links.join(", "))}. Each write and delete of the restore replicates there, and undoes that site's changes too`,
      );
    }
    return links;
  }

  /**
   * Refuses a restore that would change keys which `link`, the bucket's replication with another cluster, makes
   * read-only in this one: all keys if the link is read-only, and otherwise the keys outside of its prefix. The nodes
   * would refuse those writes, and the restore would stop half-way.
   */
  async #requireWritable(sync: Sync, plan: Plan, link: LinkStatus): Promise<void> {
    const { name, prefix, readOnly } = link;
    if (!prefix && !readOnly) return;
    const barred = await sync.firstChange(plan, (key) => readOnly || !key.startsWith(prefix ?? ""));
    if (barred === undefined) return;
    const detail = `the link ${name} (${narrowingText(link)}) allows no change of ${quote(barred.key)} at this site: restore at the inviting site, or under another name with --as. Nothing was changed`;
    throw failedError("bucket-linked", "Not restored", printable(detail));
  }

  async #isConfirmed(): Promise<boolean> {
    const answers = new Answers(this.cli.io);
    const answer = await answers.ask(`Make ${titleOf(this.target)} equal to the backup? [y/N] `);
    answers.close();
    return /^y(es)?$/i.test(answer ?? "");
  }

  async #report(line: string, { found }: Choice, plan: Plan, counts: Counts, links: readonly string[]): Promise<void> {
    const { cli, options, target } = this;
    if (options.json !== true) return await cli.print(`${line}\n`);
    const { added, overwritten, deleted, unchanged } = counts;
    await cli.printJson({
      [target.noun]: target.name,
      source: options.name,
      dryRun: options.dryRun === true,
      backup: found.name,
      at: new Date(found.backup.at).toISOString(),
      state: found.state,
      added,
      overwritten,
      deleted,
      unchanged,
      expired: plan.expired,
      settings: plan.settings,
      recreated: plan.fixed.length > 0,
      links,
      racedDeletes: plan.raced.map(readableName).map(({ key, sort }) => ({ key, sort })),
    });
  }

  #notEmpty(): CliError {
    const { unit } = this.target;
    const detail =
      `${titleOf(this.target)} has ${unit}s. --replace makes it equal to the backup, which deletes newer ` +
      `${unit}s; --as NAME restores under another name; --dry-run counts what would change`;
    return failedError("not-empty", "The target is not empty", detail);
  }
}

/**
 * For messages: what the user may lose by restoring a backup that is not `whole`, which means that it lacks members, or
 * that their snapshots are not of one moment.
 */
function riskOf(state: Choice["found"]["state"]): string {
  return isGood(state)
    ? "The other members have every write, except some with w=1 or that fallbacks took"
    : "So keys may be missing or old";
}

function collectionOf(api: KvorumApi, noun: Collection["noun"], name: string): Collection {
  return noun === "bucket" ? new Bucket(api, name) : new Table(api, name);
}

function checkName(noun: Collection["noun"], name: string): void {
  if (noun === "table") {
    if (isName(name)) return;
    throw usageError(`${JSON.stringify(name)} is not a valid table name: use 3 to 255 letters, digits, _ - and .`);
  }
  bucketSegment(name);
  refuseInternal(name);
}

/**
 * Reads the settings of the bucket or table in the backup.
 * @throws CliError if the backup lacks it, with the names that it has instead
 */
async function described(cli: Cli, source: Collection): Promise<Described> {
  const { api, noun, name } = source;
  // This is retried, because the temporary cluster that serves the backup has only just started. For a moment after its
  // members have agreed on the ring, one of them may still refuse requests for a partition.
  const { found, buckets } = await patiently(cli, async () => {
    const list = await api.json<{ buckets: { name: string; table?: string }[]; partial?: true }>("/v1/buckets");
    if (list.partial === true) return "not all members have listed their buckets";
    const settings = await source.describe();
    const isThere =
      settings &&
      (list.buckets.some((each) => each.name === settings.bucket) ||
        noun === "table" ||
        (await hasKeys(api, settings)));
    return { found: isThere === true ? settings : undefined, buckets: list.buckets };
  });
  if (found !== undefined) return found;
  const names = {
    bucket: buckets.flatMap((each) => (each.table === undefined ? each.name : [])),
    table: buckets.flatMap(({ table }) => table ?? []),
  };
  const listed = (kind: Collection["noun"]): string => {
    const more = names[kind].length - NAMES_SHOWN;
    return `${names[kind].slice(0, NAMES_SHOWN).join(", ") || "none"}${more > 0 ? ` and ${more} more` : ""}`;
  };
  const other = noun === "bucket" ? "table" : "bucket";
  const advice = names[other].includes(name)
    ? `${name} is a ${other}: give --${other} ${name}`
    : "If it was deleted before this backup, choose an earlier one with --at";
  const detail = `the backup has no ${noun} ${name}. Its buckets: ${listed("bucket")}. Its tables: ${listed("table")}. ${advice}`;
  const problem = {
    type: "urn:kvorum:not-found",
    title: "Not found",
    detail,
    buckets: names.bucket,
    tables: names.table,
  };
  throw new CliError(exitCodes.notFound, problem);
}

function unlessForbidden(error: unknown): undefined {
  if (!(error instanceof CliError && error.problem.status === 403)) throw error;
}
