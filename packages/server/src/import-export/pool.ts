/**
 * Processes many items at the same time, but items with the same key in their order. So if an import has a key twice,
 * the later entry is written last.
 */

/**
 * Runs `work` for each item, for at most `width` items at the same time, and for items with the same `keyOf` in their
 * order. If `work` throws, no further item is started; when the running ones have ended, the first error is thrown.
 */
export async function eachAtOnce<T>(
  items: AsyncIterable<T> | Iterable<T>,
  width: number,
  work: (item: T) => Promise<void>,
  keyOf?: (item: T) => string,
): Promise<void> {
  const errors: unknown[] = [];
  const tasks = new LastTasks();
  let running = 0;
  let wake = (): void => {};
  const oneLess = (): Promise<void> => new Promise((resolve) => (wake = resolve));

  const run = async (item: T, task: Task, earlier: Task | undefined): Promise<void> => {
    try {
      if (earlier?.isOver === false) await earlier.end;
      if (errors.length === 0) await work(item);
    } catch (error) {
      errors.push(error);
    }
    task.isOver = true;
    running--;
    wake();
  };

  try {
    for await (const item of items) {
      running++;
      const key = keyOf?.(item);
      const task: Task = { isOver: false, end: undefined };
      const earlier = key === undefined ? undefined : tasks.of(key);
      if (key !== undefined) tasks.add(key, task);
      task.end = run(item, task, earlier);
      if (running >= width) await oneLess();
      if (errors.length > 0) break;
    }
  } catch (error) {
    errors.push(error);
  }
  while (running > 0) await oneLess();
  if (errors.length > 0) throw errors[0];
}

interface Task {
  isOver: boolean;
  end: Promise<void> | undefined;
}

/**
 * `LastTasks` remembers the latest call of `work` (a `Task`) for each key in two maps, a young and an old one. When the
 * young map has this many keys, it replaces the old one, whose finished tasks are forgotten. That bounds the memory.
 */
const TASKS_KEPT = 4_096;

/**
 * Remembers the latest task of each key, so that the key's next task can wait for it. Finished tasks are forgotten by
 * dropping a whole `Map` at a time, because V8 keeps a map's values in memory for long if entries are added and deleted
 * one by one.
 */
class LastTasks {
  #young = new Map<string, Task>();
  #old = new Map<string, Task>();

  of(key: string): Task | undefined {
    return this.#young.get(key) ?? this.#old.get(key);
  }

  add(key: string, task: Task): void {
    if (this.#young.size >= TASKS_KEPT) this.#turn();
    this.#young.set(key, task);
  }

  #turn(): void {
    const running = [...this.#old].filter(([key, { isOver }]) => !isOver && !this.#young.has(key));
    for (const [key, task] of running) this.#young.set(key, task);
    this.#old = this.#young;
    this.#young = new Map();
  }
}
