/** Asks a person questions at a terminal. Answers are whole lines, so that the terminal itself offers its editing keys. */
import { createInterface, type Interface } from "node:readline";
import { widthOf, type Io } from "../../terminal/io.js";

const ANSWER_COLUMNS = 6;

export class Answers {
  readonly #lines: Interface;
  /** The lines that the user has typed while no prompt was waiting. They answer the next prompts, in order. */
  readonly #early: string[] = [];
  #waiting: ((line: string | undefined) => void) | undefined;
  #isOver = false;

  constructor(readonly io: Io) {
    this.#lines = createInterface({ input: io.stdin, terminal: false });
    this.#lines.on("line", (line) => {
      if (this.#waiting === undefined) this.#early.push(line);
      else this.#answer(line);
    });
    this.#lines.on("close", () => {
      this.#isOver = true;
      this.#answer(undefined);
    });
  }

  /** Returns the answer without the spaces around it; undefined at the end of the input (Ctrl-D). */
  async ask(question: string): Promise<string | undefined> {
    this.io.stderr.write(question);
    const early = this.#early.shift();
    if (early !== undefined || this.#isOver) return early?.trim();
    const line = await new Promise<string | undefined>((resolve) => (this.#waiting = resolve));
    return line?.trim();
  }

  /**
   * Prints a menu of the choices in `ways`, and returns the line that the user types, without checking it. The menu
   * wraps only between choices, and leaves room for the answer.
   */
  choose(ways: readonly string[], indent = ""): Promise<string | undefined> {
    const lines: string[] = [];
    for (const way of ways) {
      const longer = `${lines.at(-1)} · ${way}`;
      if (lines.length > 0 && longer.length + ANSWER_COLUMNS <= widthOf(this.io.stderr))
        lines[lines.length - 1] = longer;
      else lines.push(indent + way);
    }
    return this.ask(`${lines.join("\n")} > `);
  }

  /** Stops reading the terminal while `work` runs, so that another program, such as an editor, can use it. */
  async aside<T>(work: () => Promise<T>): Promise<T> {
    // `pause` and `resume` throw if the input has ended already.
    if (!this.#isOver) this.#lines.pause();
    try {
      return await work();
    } finally {
      if (!this.#isOver) this.#lines.resume();
    }
  }

  close(): void {
    this.#lines.close();
  }

  #answer(line: string | undefined): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.(line);
  }
}
