/** Collects the violations that a check finds, each with the path of the invalid or missing part. */
import type { Violation } from "@kvorum/core/client";
import type { Spend } from "./automaton.js";

const STEPS_PER_VIOLATION = 16;

/**
 * The violations of one subschema by one value. Findings contain each other, so that those of a shared subschema are
 * computed once and never copied.
 */
export class Findings {
  /** The number of violations, without those of the alternatives. */
  count = 0;
  readonly #entries: (Violation | Findings)[] = [];
  readonly #alternatives: Findings[] = [];

  constructor(private readonly spend: Spend) {}

  /**
   * Adds a violation, and returns false, as the check must. No `message` quotes the invalid value. `kind` and `excess`
   * identify the violation in another version of the value, so they must not depend on parts that have no share in it.
   */
  add(path: string, message: string, kind: string, excess = 0): false {
    this.count++;
    return this.#push({ path, message, kind, excess });
  }

  include(findings: Findings): void {
    this.count += findings.count;
    this.#entries.push(findings);
  }

  /**
   * Adds the violations of a union, given those of each alternative that the value may be meant for. The closest one is
   * reported. The others are noted, because an edit may bring the value closer to one of them. A summary keeps an edit
   * from using those notes to move the value further from all, or to add another such value.
   */
  addUnion(path: string, kind: string, alternatives: readonly Findings[]): false {
    const closest = alternatives.reduce((best, each) => (each.count < best.count ? each : best));
    this.include(closest);
    if (alternatives.length === 1) return false;
    this.#alternatives.push(...alternatives);
    const message = "must match one of the schema's alternatives";
    return this.#push({ path, message, kind, excess: closest.count, role: "summary" });
  }

  #push(violation: Violation): false {
    this.#entries.push(violation);
    this.spend(STEPS_PER_VIOLATION);
    return false;
  }

  list(): Violation[] {
    const violations: Violation[] = [];
    const seen = new Set<Findings>();
    const visit = (findings: Findings, isAlternative: boolean): void => {
      if (seen.has(findings)) return;
      seen.add(findings);
      for (const entry of findings.#entries) {
        if (entry instanceof Findings) visit(entry, isAlternative);
        else violations.push(isAlternative ? { ...entry, role: "alternative" } : entry);
      }
    };
    visit(this, false);
    // The loop also reaches the findings that it adds to the set.
    for (const findings of seen) for (const each of findings.#alternatives) visit(each, true);
    return violations;
  }
}

/** The JSON Pointer of a member or element. A check that lists no violations needs none, and saves the work. */
export function below(path: string, name: string | number, found: Findings | undefined): string {
  if (found === undefined) return path;
  return `${path}/${typeof name === "number" ? name : name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
}
