/** Evaluates and prints the results of `npm run bench -- client`. */

/** The result of one client in one round. */
export interface Round {
  /** Answers per second. */
  readonly rate: number;
  /** CPU time of this process for each answer. */
  readonly cpuMicros: number;
  /** The same for all servers together; NaN if the system does not tell. */
  readonly serversMicros: number;
}

/** The medians of all rounds. */
export interface Line extends Round {
  readonly name: string;
  /** The rate as a share of the frame client's in the same round. */
  readonly share: number;
}

/** The typed client must reach this share of the frame client's rate, with one process and 64 requests in flight. */
export const SHARE_GOAL = 0.7;

/** Compares rates within each round, because the machine's speed may change between rounds. */
export function lineOf(name: string, rounds: readonly Round[], base: readonly Round[]): Line {
  return {
    name,
    rate: median(rounds.map(({ rate }) => rate)),
    share: median(rounds.map(({ rate }, i) => rate / (base[i]?.rate ?? Number.NaN))),
    cpuMicros: median(rounds.map(({ cpuMicros }) => cpuMicros)),
    serversMicros: median(rounds.map(({ serversMicros }) => serversMicros)),
  };
}

export function show(title: string, lines: readonly Line[]): void {
  process.stdout.write(`${title}\n`);
  for (const { name, rate, share, cpuMicros, serversMicros } of lines) {
    const columns = [
      name.padEnd(8),
      `${Math.round(rate)} a second`.padStart(18),
      `${(share * 100).toFixed(0)} %`.padStart(7),
    ];
    const processors = `${cpuMicros.toFixed(1)} µs of processor each, and ${serversMicros.toFixed(1)} of the servers'`;
    process.stdout.write(`  ${columns.join("")}   ${processors}\n`);
  }
}

/** Prints and returns whether the typed client reaches its goal. */
export function showGoal(op: string, lines: readonly Line[]): boolean {
  const share = lines.find(({ name }) => name === "typed")?.share ?? Number.NaN;
  const isMet = share >= SHARE_GOAL;
  const [reached, goal] = [share, SHARE_GOAL].map((part) => `${(part * 100).toFixed(0)} %`);
  process.stdout.write(
    `  typed ${op}s at ${reached} of the frame client's rate, goal ${goal}: ${isMet ? "met" : "MISSED"}\n`,
  );
  return isMet;
}

export function median(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? Number.NaN;
}

export function bucketKey(bucket: string, key: string): Uint8Array {
  return new Uint8Array(Buffer.from(`${bucket}/${key}`));
}
