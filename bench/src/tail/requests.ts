/** The eight kinds of request that every store receives, and their keys. */
import { issueKey, ISSUES_OF_OWNER, ownerName, PAGE, type Issue } from "../commands/indexes-issues.js";

/** Without a limit, the retries of an overloaded cluster would keep it overloaded. */
const ATTEMPTS_MAX = 5;
const READS = ["get", "find", "strong read"] as const;
export const KINDS = ["get", "put", "patch", "find", "update", "strong write", "strong read", "transaction"] as const;
export type Kind = (typeof KINDS)[number];

/** Each function sends one request for random keys, and rejects if it fails. */
export type Requests = Readonly<Record<Kind, () => Promise<unknown>>>;

/** The error of a request that a caller has found wrong itself. */
export class Failed extends Error {
  constructor(
    readonly code: string,
    message = code,
  ) {
    super(message);
  }
}

/** Another request has changed a key between this one's read and its write. */
export class Conflict extends Failed {
  constructor() {
    super("conflict");
  }
}

/** Repeats `readAndWrite` after a conflict. */
export async function retried(readAndWrite: () => Promise<void>): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readAndWrite();
    } catch (error) {
      if (!(error instanceof Conflict) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

export function isRead(kind: Kind): boolean {
  return READS.some((read) => read === kind);
}

/** All keys are written before the run, so a missing value is a failure. */
export function found<T>(value: T | null | undefined): T {
  if (value === undefined || value === null) throw new Failed("not-found");
  return value;
}

export function checkPage(length: number): void {
  if (length !== PAGE) throw new Failed("incomplete-page", `a page has ${length} of ${PAGE} documents`);
}

/** The change that updates and transactions make. */
export function viewed(issue: Issue, times: number): Issue {
  return { ...issue, views: issue.views + times };
}

/**
 * Uniformly random keys, so that requests seldom wait for each other. There are `records` documents, a tenth as many registers for the
 * strong reads and writes, and as many accounts for the transactions.
 */
export class Keys {
  readonly registers: number;

  constructor(readonly records: number) {
    this.registers = records / 10;
  }

  issueNumber(): number {
    return below(this.records);
  }

  issue(): string {
    return issueKey(this.issueNumber());
  }

  owner(): string {
    return ownerName(below(this.records / ISSUES_OF_OWNER));
  }

  register(number = below(this.registers)): string {
    return `register-${number}`;
  }

  account(number: number): string {
    return `account-${number}`;
  }

  twoAccounts(): readonly [from: string, to: string] {
    const from = below(this.registers);
    return [this.account(from), this.account((from + 1 + below(this.registers - 1)) % this.registers)];
  }
}

function below(count: number): number {
  return Math.floor(Math.random() * count);
}
