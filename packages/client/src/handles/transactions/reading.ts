/**
 * Sends the reads of a transaction. If a bucket has been deleted since this client first used it, reads in it find no
 * value, and do not create the bucket again (I552).
 */
import type { Operation, Transacted } from "@kvorum/core/client";
import { isOtherKind } from "../../transports/kinds.js";
import type { ConsistentKinds } from "../../kinds/registers/kinds.js";
import type { Deadline } from "../../base/waits/deadline.js";
import type { Send } from "./run.js";

export async function sendReads(
  operations: readonly Operation[],
  send: Send,
  kinds: ConsistentKinds,
  deadline: Deadline,
): Promise<Transacted> {
  try {
    return await send(operations);
  } catch (error) {
    if (!isOtherKind(error)) throw error;
  }
  const deletedAmong = async (buckets: Iterable<string>): Promise<string[]> => {
    const asked = [...buckets].map(async (name) => {
      const keys = operations.filter(({ bucket }) => bucket === name).map(({ key }) => key);
      return (await kinds.isDeleted(name, keys, deadline)) ? [name] : [];
    });
    return (await Promise.all(asked)).flat();
  };
  const deleted = await deletedAmong(new Set(operations.map(({ bucket }) => bucket)));
  const others = operations.filter(({ bucket }) => !deleted.includes(bucket));
  const answer = others.length === 0 ? undefined : await send(others);
  // Keys in the `deleted` buckets are reported as having no value, and the `others` were read afterwards. But all reads
  // of a transaction must show the same moment. So check that those buckets are still deleted now, and start over if
  // one has been created again.
  if (answer !== undefined && (await deletedAmong(deleted)).length < deleted.length)
    return sendReads(operations, send, kinds, deadline);
  const hasFailed = (each: Operation): boolean =>
    deleted.includes(each.bucket)
      ? each.ifVersion !== undefined
      : answer?.failed.includes(others.indexOf(each)) === true;
  const failed = operations.flatMap((each, at) => (hasFailed(each) ? [at] : []));
  const results = failed.length > 0 ? [] : operations.map((each) => answer?.results[others.indexOf(each)] ?? {});
  return { kind: "transacted", failed, results };
}
