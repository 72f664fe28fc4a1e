/** The documents of the benchmarks of indexes: issues of 1 KB, of which each owner has about a hundred. */

export interface Issue {
  readonly owner: string;
  readonly state: string;
  readonly updated: number;
  readonly views: number;
  readonly text: string;
}

export const ISSUES_OF_OWNER = 100;
export const PAGE = 20;
export const byOwner = { paths: ["/owner", "/updated"] };
export const byState = { paths: ["/state", "/updated"] };
const TEXT = "x".repeat(930);

export const issueKey = (number: number): string => `issue-${number}`;
export const ownerName = (number: number): string => `user-${number}`;

export function issueOf(number: number): Issue {
  const owner = ownerName(Math.floor(number / ISSUES_OF_OWNER));
  return { owner, state: number % 3 === 0 ? "open" : "closed", updated: number, views: 0, text: TEXT };
}
