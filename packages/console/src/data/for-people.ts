/** The text of a node's error for the reader of a page. */

/** The errors end with advice for programs that use HTTP (`advice` in the server's problem.ts). */
const HTTP_ADVICE = /; (If-None-Match|GET it,|it is the header|with the same Idempotency-Key).*$/;

/** For the error `context-used`, whose own text tells a program which context to send. */
export const SAVED_BEFORE =
  "nothing was saved, because an earlier save from this page has arrived; check the result first";

/** For a text beside a button that says so. */
export function withoutTryAgain(detail: string): string {
  return detail.replace(/; try again$/, "");
}

export function forPeople(detail: string): string {
  return detail.replace(HTTP_ADVICE, "");
}
