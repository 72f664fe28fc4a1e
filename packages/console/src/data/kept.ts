/**
 * Answers that were loaded moments ago: a page that is opened again shows them at once. What the user is about to open
 * is asked for in advance, while the pointer is on its link.
 */

export interface Kept<T> {
  readonly value: T;
  /** When it was loaded, in milliseconds since the epoch. */
  readonly atMs: number;
}

const KEPT_MAX = 50;
/** Open pages load their data again about as often, so that a kept answer is no older than what stands on a page. */
const KEPT_MS = 10_000;

/** By name; the last one is the newest. */
const answers = new Map<string, Kept<unknown>>();
const expected = new Map<string, Promise<unknown>>();

export function keep(name: string, value: unknown): void {
  answers.delete(name);
  answers.set(name, { value, atMs: Date.now() });
  const [oldest = name] = answers.keys();
  if (answers.size > KEPT_MAX) answers.delete(oldest);
}

export function kept<T>(name: string): Kept<T> | undefined {
  const answer = answers.get(name);
  return answer !== undefined && Date.now() - answer.atMs < KEPT_MS ? (answer as Kept<T>) : undefined;
}

/** Drops the answers whose names begin so, because a change has outdated them. */
export function forget(prefix: string): void {
  for (const name of answers.keys()) if (name.startsWith(prefix)) answers.delete(name);
}

/** The answer that was asked for in advance and has not arrived yet. */
export function onItsWay<T>(name: string): Promise<T> | undefined {
  return expected.get(name) as Promise<T> | undefined;
}

/** Asks in advance, unless the answer is there or on its way. A failure is not shown: opening the page asks again. */
export function askAhead(name: string, load: () => Promise<unknown>): void {
  if (kept(name) !== undefined || expected.has(name)) return;
  const answer = load();
  expected.set(name, answer);
  const end = (): boolean => expected.delete(name);
  answer.then((value) => {
    keep(name, value);
    end();
  }, end);
}
