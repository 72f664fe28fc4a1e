/**
 * How many keys a bulk operation works on concurrently: enough to keep the disks busy, and few enough to leave capacity
 * for clients.
 */
const AT_ONCE = 16;

/**
 * Runs `work` for each item, at most `atOnce` at a time, and returns the results in the order of `items`. After a
 * failure no further work begins, and the first error is thrown only when the running work has ended. Otherwise writes
 * would go on after their request's response, and could race with its retry.
 */
export async function eachOf<T, R>(items: readonly T[], work: (item: T) => Promise<R>, atOnce = AT_ONCE): Promise<R[]> {
  const results: R[] = [];
  const errors: unknown[] = [];
  const queue = items.entries();
  const worker = async (): Promise<void> => {
    try {
      for (const [at, item] of queue) if (errors.length === 0) results[at] = await work(item);
    } catch (error) {
      errors.push(error);
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, worker));
  if (errors.length > 0) throw errors[0];
  return results;
}
