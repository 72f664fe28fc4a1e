/**
 * `kvorum resolve` at a terminal: shows one conflict after the other, or that of one key. For each, it explains why the
 * key has several versions, and shows how far they merge automatically. A resolution replaces only the versions that
 * were shown; in a last-write-wins bucket it also replaces those written since. Unless someone else has written the key
 * too, the resolution can normally be undone: in the dialog, and for 30 days with `--undo` or in the console.
 */
import { answersOf, choiceOfDocument, choiceOfPicks, letterOf, namedVersions, shownNames } from "@kvorum/core/checks";
import { CliError, problemLine } from "../../terminal/exit.js";
import { ConnectionError } from "../../rest-client/connection-error.js";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli } from "../cli.js";
import { widthOf } from "../../terminal/io.js";
import { coloursFor, formatTime, plural, printable, type Colours } from "../../terminal/output.js";
import { readableName } from "../../rest-client/table-names.js";
import { tellLeftOut } from "./waiting-list.js";
import { Answers } from "./answers.js";
import { dialogView, wholeVersions, writersOf } from "./compare.js";
import { Resolving, numbersOf, type Chosen } from "./resolving.js";
import { InboxApi, type Conflict, type PastDecision } from "./inbox-api.js";
import type { Name } from "../../rest-client/table-names.js";
import { versionNamed } from "./letters.js";
import { MergeDisplay } from "./merge-display.js";

const DAY_MS = 24 * 3_600_000;

/**
 * Runs the interactive dialog of `kvorum resolve`, which shows conflicts one after the other. With `all`, it includes
 * keys whose siblings merge automatically. `what` is a bucket's name, undefined for all buckets, or one key. In the
 * last case only that key is shown, unless the user asks to go on.
 */
export async function walkInbox(cli: Cli, api: KvorumApi, what: Name | string | undefined, all = false): Promise<void> {
  const answers = new Answers(cli.io);
  try {
    const walk = new Walk(cli, new InboxApi(api), answers);
    await (typeof what === "object" ? walk.from(what) : walk.through(what, all));
  } finally {
    answers.close();
  }
}

/** What the dialog shows after an answer: the next key, the same one again, or nothing more. */
type NextKey = "next" | "again" | "quit";

class Walk {
  readonly #colours: Colours;
  /** The resolutions of this dialog that can be undone, the latest at the end. */
  readonly #decided: { readonly name: Name; readonly id: string }[] = [];
  /**
   * A stack of keys to show before the rest of the list of conflicts. An undo pushes the key that was on the screen,
   * and then the key whose resolution it has undone.
   */
  readonly #first: Name[] = [];

  constructor(
    readonly cli: Cli,
    readonly inbox: InboxApi,
    readonly answers: Answers,
  ) {
    this.#colours = coloursFor(cli.io.stderr, cli.io.env);
  }

  async from(name: Name): Promise<void> {
    let step = await this.#visit(name);
    while (step !== "quit" && this.#decided.length > 0) {
      const answer = await this.answers.ask("Enter quits, u undoes this, n shows the next conflict > ");
      if (answer === "n") return await this.through(undefined);
      if (answer !== "u") return;
      await this.#undo(undefined);
      const again = this.#first.pop();
      if (again !== undefined) step = await this.#visit(again);
    }
  }

  /**
   * Goes through the conflicts of a bucket, or of all buckets. With `all`, it includes the keys that merge
   * automatically.
   */
  async through(bucket: string | undefined, all = false): Promise<void> {
    let page = await this.inbox.list(bucket, null, all);
    tellLeftOut(this.cli, page, "--all shows such keys too");
    if (page.conflicts.length === 0)
      return this.cli.say(`no ${page.unchecked ? "other " : ""}key waits for conflict resolution`);
    const wait = `${page.total === 1 ? "waits" : "wait"} for conflict resolution`;
    this.cli.say(`${plural(page.total, "key")} ${all ? "with several versions" : wait}.`);
    let step: NextKey = "next";
    const listed = [...page.conflicts];
    while (step !== "quit") {
      if (listed.length === 0 && page.cursor !== null) {
        page = await this.inbox.list(bucket, page.cursor, all);
        listed.push(...page.conflicts);
        continue;
      }
      const name = this.#first.pop() ?? listed.shift();
      step = name === undefined ? await this.#end() : await this.#visitOrSkip(name);
    }
    this.cli.say(`${plural(this.#decided.length, "key")} resolved`);
  }

  /** After the last key, offers to undo the last resolution before the dialog ends. */
  async #end(): Promise<NextKey> {
    if (this.#decided.length === 0) return "quit";
    const answer = await this.answers.ask("\nThat was the last one. Enter quits, u undoes the last resolution > ");
    return answer === "u" ? await this.#undo(undefined) : "quit";
  }

  /**
   * Shows a key's conflict, or skips the key if it has no read quorum. The list of conflicts includes such keys, and
   * one of them must not end the dialog while other keys can still be resolved.
   */
  async #visitOrSkip(name: Name): Promise<NextKey> {
    try {
      return await this.#visit(name);
    } catch (error) {
      if (!(error instanceof CliError) || error.problem.type !== "urn:kvorum:quorum-not-met") throw error;
      this.cli.say(`${titleOf(name)} is skipped: ${problemLine(error.problem)}`);
      return "next";
    }
  }

  async #visit(name: Name): Promise<NextKey> {
    let step: NextKey = "again";
    while (step === "again") {
      const conflict = await this.inbox.show(name);
      if (conflict.siblings.length < 2) {
        this.cli.say(`${titleOf(name)} has only one version now.`);
        return "next";
      }
      const display = this.#show(conflict);
      try {
        step = await this.#ask(conflict, display);
      } catch (error) {
        if (!(error instanceof CliError) || error instanceof ConnectionError) throw error;
        this.cli.say(problemLine(error.problem));
      }
    }
    return step;
  }

  /**
   * Prints a key's conflict: its cause, and the versions or their merge. Returns the merge's display, from which the
   * user can then choose single values. Undefined if the versions cannot be merged, so that only a whole one can be
   * chosen.
   */
  #show(conflict: Conflict): MergeDisplay | undefined {
    const { reason, assigned } = conflict;
    const [last] = conflict.history;
    const { bold } = this.#colours;
    const view = dialogView(this.#colours, widthOf(this.cli.io.stderr));
    this.cli.say(`\n${bold(titleOf(conflict))}\n${view.plain(`${reason.summary} ${reason.detail}`, "")}`);
    if (last !== undefined) this.cli.say(this.#colours.dim(decidedBefore(last)));
    if (assigned !== null) this.cli.say(`For ${printable(assigned.to)}: ${printable(assigned.note)}`);
    this.cli.say(conflict.carried === true && conflict.merge ? "" : `\n${writersOf(conflict, view)}\n`);
    const merge = conflict.merge ?? undefined;
    const display = merge && new MergeDisplay(merge, namedVersions(conflict), view);
    this.cli.say(`${display?.overview() ?? wholeVersions(conflict, view)}\n`);
    if (merge?.questions === 0) this.cli.say(`${display?.result(new Map())}\n`);
    return display;
  }

  async #ask(conflict: Conflict, display: MergeDisplay | undefined): Promise<NextKey> {
    const { siblings } = conflict;
    const deciding = display && new Resolving(display, this.answers, conflict.table !== undefined);
    const carried = conflict.carried === true || display?.merge.woven === true ? display?.merge : undefined;
    const kept = choiceOfDocument(conflict.reading);
    const ways = [
      ...(display === undefined ? [] : waysToMerge(display)),
      ...(kept === undefined ? [] : ["m keep the merge that applications read"]),
      `${siblings.map((_, at) => letterOf(at)).join(", ")} ${carried ? "take all its values" : "take it whole"}`,
      "s skip",
      "p postpone until tomorrow",
      ...(this.#decided.length === 0 ? [] : ["u undo the last"]),
      "q quit",
    ];
    for (;;) {
      const answer = await this.answers.choose(ways);
      if (answer === undefined || answer === "q") return "quit";
      const from = versionNamed(answer, siblings.length);
      if (from !== undefined) {
        const choice = (carried && choiceOfPicks(carried, answersOf(carried, from), siblings)) ?? {
          kind: "take",
          from,
        };
        return await this.#decide(conflict, { choice, how: `took the values of version ${letterOf(from)}` });
      }
      if (answer === "m" && kept)
        return await this.#decide(conflict, { choice: kept, how: "kept the merged document" });
      if (answer === "s") return "next";
      if (answer === "p") return await this.#postpone(conflict);
      if (answer === "u" && this.#decided.length > 0) return await this.#undo(conflict);
      const change = deciding?.changeNamed(answer);
      if (deciding === undefined || (change === undefined && answer !== "m" && answer !== "e")) continue;
      const chosen = await (answer === "e" ? deciding.edit() : deciding.pick(change));
      return chosen === undefined ? "again" : await this.#decide(conflict, chosen);
    }
  }

  async #decide(conflict: Conflict, { choice, how: other }: Chosen): Promise<NextKey> {
    const { bucket, key, sort, table, siblings: shown, context, state } = conflict;
    const name = { bucket, key, sort, table };
    const how = choice.kind === "take" ? `took version ${letterOf(choice.from)}` : other;
    const { id, undoable, newer, questions } = await this.inbox.decide(name, {
      shown,
      context: context ?? "",
      state,
      choice,
      how,
    });
    if (undoable) this.#decided.push({ name, id });
    if (newer === 0 || questions === 0) {
      this.cli.say(`Saved ${titleOf(name)}.`);
      return "next";
    }
    this.cli.say(
      `Saved. ${plural(newer, "version")} arrived meanwhile and ${newer === 1 ? "stays" : "stay"} as concurrent.`,
    );
    return "again";
  }

  async #postpone(conflict: Conflict): Promise<NextKey> {
    await this.inbox.postpone(conflict, Date.now() + DAY_MS);
    this.cli.say(`${titleOf(conflict)} is postponed until tomorrow.`);
    return "next";
  }

  /**
   * Undoes this dialog's last resolution. Its key is then shown again, followed by `current`, the key that was on the
   * screen, if any.
   */
  async #undo(current: Name | undefined): Promise<NextKey> {
    const last = this.#decided.pop();
    if (last === undefined) return "again";
    try {
      await this.inbox.undo(last.name, last.id);
    } catch (error) {
      if (!(error instanceof CliError) || error instanceof ConnectionError) throw error;
      // The undo has failed. After a server error, keep the resolution on the stack, so that the user can retry by
      // typing `u` again. After a refusal, drop it, so that `u` reaches the earlier resolutions.
      if ((error.problem.status ?? 0) >= 500) this.#decided.push(last);
      this.cli.say(`${titleOf(last.name)}: ${problemLine(error.problem)}`);
      return current === undefined ? "next" : "again";
    }
    this.cli.say(`The versions of ${titleOf(last.name)} are back.`);
    if (current !== undefined) this.#first.push(current);
    this.#first.push(last.name);
    return "next";
  }
}

function waysToMerge(display: MergeDisplay): readonly string[] {
  const { questions } = display.merge;
  return [
    questions === 0 ? "m save this result" : `m resolve the ${questions === 1 ? "conflict" : "conflicts"}`,
    ...(display.changes.length > questions ? [`${numbersOf(display)} overrule a change`] : []),
    "e edit",
  ];
}

function decidedBefore({ at, by, how, undone }: PastDecision): string {
  const taken = undone === null ? "" : ", and this was undone";
  return (
    `Resolved before: ${printable(by ?? "no name given")} ${printable(how || "wrote a new value")}, ` +
    `${formatTime(at)}${taken}.`
  );
}

function titleOf(name: Name): string {
  return printable(shownNames(readableName(name)));
}
