/** Reads the key once more, and shows the way of that request through the cluster. */
import type { Trace } from "@kvorum/core";
import { useState } from "preact/hooks";
import { keyPath, send } from "../../data/api.js";
import type { KeyName } from "../../data/names.js";
import { Trouble } from "../../parts/states.js";
import { Timeline } from "../traffic/timeline.js";
import { storyOf } from "../traffic/trace-story.js";

export function TracedRead({ name }: { readonly name: KeyName }) {
  const [trace, setTrace] = useState<Trace>();
  const [error, setError] = useState<Error>();
  const read = async (): Promise<void> => {
    try {
      const answer = await send("GET", keyPath("kv", name), { query: { explain: "true" }, statuses: [404] });
      setTrace(((await answer.json()) as { readonly trace: Trace }).trace);
      setError(undefined);
    } catch (failure) {
      setError(failure as Error);
    }
  };
  return (
    <section aria-labelledby="trace">
      <h2 id="trace">Why does a read take as long as it does?</h2>
      {trace !== undefined && (
        <>
          <p class="summary">{storyOf(trace)}</p>
          <Timeline of={trace} />
        </>
      )}
      {error !== undefined && <Trouble error={error} />}
      <button type="button" class="btn" onClick={() => void read()}>
        Read it with a trace
      </button>
    </section>
  );
}
