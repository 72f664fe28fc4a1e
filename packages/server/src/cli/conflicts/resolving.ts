/**
 * The two ways in which the user of `kvorum resolve` completes the merge of a key's versions: by choosing a value for
 * each conflict from a menu, or by editing the merged value in a text editor.
 */
import {
  assembled,
  draftOf,
  resultOfDraft,
  choiceOfPicks,
  valueOfPart,
  type Choice,
  type PartPick,
  type Row,
} from "@kvorum/core/checks";
import { attributesProblem } from "../../conflicts/table-items.js";
import { printable } from "../../terminal/output.js";
import type { Answers } from "./answers.js";
import { edited } from "./editor.js";
import type { MergeDisplay } from "./merge-display.js";
import { askPick } from "./picking.js";

export interface Chosen {
  readonly choice: Choice;
  /** A description of the choice, for the key's history of resolutions. */
  readonly how: string;
}

/**
 * Collects the user's choices for the conflicts of one key, in the dialog of `kvorum resolve`. `pick` and `edit` return
 * undefined if the user goes back.
 */
export class Resolving {
  readonly #picks = new Map<string, PartPick>();

  constructor(
    readonly display: MergeDisplay,
    readonly answers: Answers,
    /** Whether the value is an item of a DynamoDB table, which must remain valid as one. */
    readonly isItem: boolean,
  ) {}

  /**
   * The dialog of `kvorum resolve` numbers the changed fields, list elements or ranges of lines of a merge from 1. This
   * returns the one whose number the user has typed, or undefined if the answer is no such number.
   */
  changeNamed(answer: string): Row | undefined {
    return /^\d+$/.test(answer) ? this.display.changes[Number(answer) - 1] : undefined;
  }

  /**
   * Lets the user choose values: for the change `first`, if they have selected one by its number, and then for each
   * conflict. It then shows the merged result for confirmation. Without `first` and without conflicts, the caller has
   * shown the result already, so that is returned at once.
   */
  async pick(first?: Row): Promise<Chosen | undefined> {
    const { display, answers } = this;
    if (first === undefined && display.merge.questions === 0) return this.#chosen();
    if (first !== undefined && !(await this.#ask(first, ""))) return undefined;
    const open = display.changes.filter(({ part }) => valueOfPart(part, this.#picks) === undefined);
    for (const [at, row] of open.entries()) {
      if (!(await this.#ask(row, open.length === 1 ? "" : `${at + 1} of ${open.length}: `))) return undefined;
    }
    for (;;) {
      answers.io.stderr.write(`\n${display.result(this.#picks)}\n\n`);
      const again = `${numbersOf(display)} change a choice`;
      const answer = await answers.choose(["Enter saves this", again, "e edit", "q back"]);
      if (answer === undefined || answer === "q") return undefined;
      if (answer === "" || answer === "y") return this.#chosen();
      const written = answer === "e" ? await this.edit() : undefined;
      if (written !== undefined) return written;
      const row = this.changeNamed(answer);
      if (row !== undefined) await this.#ask(row, "");
    }
  }

  async edit(): Promise<Chosen | undefined> {
    const { display, answers } = this;
    const { merge, versions } = display;
    const draft = draftOf(merge, this.#picks, versions);
    for (let text = draft; ;) {
      text = await answers.aside(() => edited(text, merge.kind === "json" ? ".json" : ".txt", answers.io.env));
      const result = resultOfDraft(text, merge, versions);
      const why = result.ok ? this.#itemProblem("text" in result.choice ? result.choice.text : undefined) : result.why;
      // If the text is unchanged, ask for confirmation, because the user may have left the editor without saving in
      // order to cancel.
      if (why === undefined && text === draft) {
        const answer = await answers.ask("The file is unchanged.\nEnter saves the result as it is · q back > ");
        if (answer !== "") return undefined;
      }
      if (result.ok && why === undefined) return { choice: result.choice, how: "edited the result" };
      if ((await answers.ask(`${why}.\nEnter opens it again · q back > `)) !== "") return undefined;
    }
  }

  async #ask(row: Row, place: string): Promise<boolean> {
    const { display, answers } = this;
    answers.io.stderr.write(`\n${display.change(row)}\n`);
    const problemOf = (json: string): string | undefined => this.#itemProblem(this.#withOnly(row, json));
    const pick = await askPick(answers, row.part, { kind: display.merge.kind, place, problemOf });
    if (pick !== undefined) this.#picks.set(row.part.id, pick);
    return pick !== undefined;
  }

  /**
   * Builds the merged JSON value in which the changed field `row` has the `value` that the user has typed, so that this
   * can be validated as part of a whole DynamoDB item. All other changed fields are left out, because they may still be
   * unresolved.
   */
  #withOnly(row: Row, value: string): string {
    const { changes, merge } = this.display;
    const picks = new Map(changes.map((each) => [each.part.id, { value: each === row ? value : null }]));
    return assembled(merge.root, picks) ?? "";
  }

  /**
   * Why `json` is not a valid item of a DynamoDB table. Undefined if it is one, or if the key does not belong to a
   * table. The item's key and size are left for the node to verify. `json` is undefined if the user has taken a stored
   * version as it is, which needs no check.
   */
  #itemProblem(json: string | undefined): string | undefined {
    const why = this.isItem && json !== undefined ? attributesProblem(json) : undefined;
    return why && `An item can't have that: ${printable(why)}`;
  }

  #chosen(): Chosen | undefined {
    const choice = choiceOfPicks(this.display.merge, this.#picks, this.display.versions);
    return choice && { choice, how: this.#picks.size === 0 ? "merged the changes" : "merged, and picked changes" };
  }
}

/**
 * The numbers that the user can type to select one of a merge's changes, as a menu shows them, such as `1` or `1-4`.
 */
export function numbersOf({ changes: { length } }: MergeDisplay): string {
  return length === 1 ? "1" : `1-${length}`;
}
