/** Runs the requests of a bulk call with limited concurrency, so that they do not overload the nodes. */

/**
 * Calls `work` for each item, at most `width` at a time, and returns the results in the order of `items`. `work` must
 * not reject.
 */
export async function inLanes<T, R>(items: readonly T[], width: number, work: (item: T) => Promise<R>): Promise<R[]> {
  const results = new Array<R>(items.length);
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < items.length) {
      const place = next++;
      results[place] = await work(items[place] as T);
    }
  };
  await Promise.all(Array.from({ length: Math.min(width, items.length) }, lane));
  return results;
}
