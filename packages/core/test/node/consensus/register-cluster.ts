/** A test cluster with the consistent bucket `c`, and requests on its keys. */
import type { Outcome } from "../../../src/base/failure.js";
import { idOf } from "../../../src/base/key-id.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import { KVORUM_PATCH_TYPE } from "../../../src/merging/values/patch.js";
import type { OperationTag, PutCommand, PutDone } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

export const INCREMENT = '{"increment":{"/n":1}}';
export const AS_PATCH: Partial<PutCommand> = { contentType: KVORUM_PATCH_TYPE, patch: { r: undefined } };

export class RegisterCluster {
  readonly cluster: TestCluster;

  constructor(members = 3, settings: Partial<NodeSettings> = {}) {
    this.cluster = TestCluster.of(members, 1, settings);
    valueOf(
      this.cluster.wait<Outcome<unknown>>((done) =>
        this.cluster.node("n1").setBucketConfig("c", { consistency: "consistent" }, done),
      ),
    );
    this.cluster.timeline.run(1_000);
  }

  id(key: string): Uint8Array {
    return idOf(testPrimitives, "c", key, "consistent");
  }

  owners(key: string): [string, string, string] {
    return [...this.cluster.node("n1").place(this.id(key)).preferenceList] as [string, string, string];
  }

  put(name: string, key: string, value: string | undefined, more: Partial<PutCommand> = {}): Outcome<PutDone> {
    return this.cluster.put(name, key, value, { id: this.id(key), ...more });
  }

  begin(
    name: string,
    key: string,
    value: string,
    more: Partial<PutCommand>,
    done: (outcome: Outcome<PutDone>) => void,
  ): void {
    this.cluster.begin(name, key, value, done, { id: this.id(key), ...more });
  }

  /** The value and its version; undefined if the key has none. */
  read(name: string, key: string): { readonly value: string; readonly version: string | undefined } | undefined {
    const got = this.cluster.get(name, key, { id: this.id(key) });
    const [sibling] = this.cluster.stateOf(got).siblings;
    return sibling && { value: this.cluster.text(sibling.value), version: valueOf(got).version };
  }

  /** The sum of a counter over the members that run. */
  count(counter: keyof ReturnType<ReturnType<TestCluster["node"]>["stats"]>["consensus"]): number {
    const running = [...this.cluster.members.values()].filter(({ alive }) => alive);
    return running.reduce((sum, { name }) => sum + this.cluster.node(name).stats().consensus[counter], 0);
  }
}

/** The tag of write number `n`. With `ageMs` it is a retry. */
export function tag(n: number, ageMs?: number | "unknown"): OperationTag {
  const id = new Uint8Array(16);
  new DataView(id.buffer).setUint32(12, n);
  return { id, check: BigInt(n), maybeRetry: ageMs !== undefined, ageMs: ageMs === "unknown" ? undefined : ageMs };
}

export function valueOf<T>(outcome: Outcome<T>): T {
  if (!outcome.ok) throw new Error(`${outcome.failure.code}: ${outcome.failure.detail}`);
  return outcome.value;
}

export function versionOf(outcome: Outcome<PutDone>): string {
  return valueOf(outcome).version as string;
}

export function codeOf(outcome: Outcome<unknown>): string {
  return outcome.ok ? "ok" : outcome.failure.code;
}
