/** The document `b/k` in a test cluster, with questions. */
import { expect } from "vitest";
import type { PastVersion } from "../../../src/node/api/api.js";
import type { Outcome } from "../../../src/base/failure.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import type { DocumentAction } from "../../../src/base/document-action.js";
import type { TestCluster } from "../cluster.js";

/** Each of `edits` is saved from one read of `start`, by the writer of that name. The last one is shown. */
export function disputed(
  cluster: TestCluster,
  start: object,
  edits: Record<string, object>,
  more: Partial<PutCommand> = {},
) {
  const write = (action: DocumentAction, value: object, each: Partial<PutCommand> = {}): void => {
    const contentType = action === "patch" ? "application/merge-patch+json" : "application/json";
    const done = cluster.put("n1", "k", JSON.stringify(value), {
      contentType,
      document: { action },
      w: "all",
      ...each,
    });
    expect(done).toMatchObject({ ok: true });
    cluster.timeline.run(10);
  };
  const read = () => ({ context: cluster.contextOf("n1", "k") });
  write("put", start, more);
  const first = read();
  for (const [writer, value] of Object.entries(edits)) write("put", value, { ...first, ...more, writer });
  const history = (through = "n2"): readonly PastVersion[] => {
    const found = cluster.wait<Outcome<readonly PastVersion[]>>((done) =>
      cluster.node(through).valueHistory.read(cluster.id("b", "k"), 1_000, done),
    );
    if (!found.ok) throw new Error(found.failure.detail);
    return found.value;
  };
  const lines = (through?: string): string[] =>
    history(through).map(({ discard, value }) => `${discard?.path} ${cluster.text(value)}`);
  return { cluster, write, read, first, history, lines };
}
