/** Turns the answers of a node, which come by callback, into promises. */
import type { Failure, Outcome, Reply } from "@kvorum/core";

/** The node refused the request or failed. */
export class NodeFailure extends Error {
  override readonly name = "NodeFailure";

  constructor(readonly problem: Failure) {
    super(problem.detail);
  }
}

/** The node's answer as a promise. @throws NodeFailure */
export function asked<T>(question: (reply: Reply<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    question((outcome: Outcome<T>) => {
      if (outcome.ok) resolve(outcome.value);
      else reject(new NodeFailure(outcome.failure));
    });
  });
}
