/** Turns the node's callback-style results into promises. */
import type { Failure, Outcome, Reply } from "@kvorum/core";

/** A node's `Failure` as an exception: the node refused the request, or the request failed. */
export class NodeFailure extends Error {
  override readonly name = "NodeFailure";

  constructor(readonly problem: Failure) {
    super(problem.detail);
  }
}

/** Calls a function of the node that takes a callback, and returns its result as a promise. @throws NodeFailure */
export function asked<T>(question: (reply: Reply<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    question((outcome: Outcome<T>) => {
      if (outcome.ok) resolve(outcome.value);
      else reject(new NodeFailure(outcome.failure));
    });
  });
}
