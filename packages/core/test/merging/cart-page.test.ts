/** Runs the example of packages/core/merge-walkthrough.md, and checks that the page shows exactly what happens. */
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { decodeRecord } from "../../src/merging/record/codec.js";
import { isForgotten } from "../../src/merging/record/earlier-values.js";
import type { Marks } from "../../src/merging/record/marks.js";
import type { Run } from "../../src/merging/record/provenance.js";
import type { ChangeNode, Earlier, PathEntry } from "../../src/merging/record/record.js";
import { formatDot, type Dot } from "../../src/versions/actor.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { meet, sites, type Site } from "./sites.js";
import { hashing, textOf } from "./support.js";

const PAGE = readFileSync(new URL("../../merge-walkthrough.md", import.meta.url), "utf8");
const SOURCES = new URL("../../src/merging/", import.meta.url);

/** Prints versions as the page does, with a short name for each dot. */
class Printer {
  readonly #dots = new Map<string, Dot>();

  /** Names the site's versions, the oldest first, and prints them with the entries at these paths, or with all. */
  versions(site: Site, names: readonly string[], paths?: readonly string[]): string {
    const versions = site.state.siblings.toSorted((a, b) => a.stamp - b.stamp);
    expect(versions).toHaveLength(names.length);
    for (const [at, { dot }] of versions.entries()) this.#dots.set(names[at]!, dot);
    return versions.map((version) => this.#version(version, paths)).join("\n\n");
  }

  #version(version: Sibling, paths: readonly string[] | undefined): string {
    const seen = [...this.#dots.values()].filter((dot) => version.clock.covers(dot));
    const root = decodeRecord(version, hashing.text) as ChangeNode;
    const nodes = [
      ['""', root] as const,
      ...[...(root.children ?? [])].map(([name, node]) => [`/${name}`, node] as const),
    ];
    const entries = nodes
      .filter(([path]) => paths?.includes(path) ?? true)
      .flatMap(([path, { entry }]) => this.#entry(entry!).map((line, at) => (at === 0 ? path : "").padEnd(11) + line));
    return [
      `version ${this.#marks([version.dot])}, clock ${this.#marks(seen)}`,
      textOf(version.value),
      ...entries,
    ].join("\n");
  }

  #entry({ marks, earlier, tally, provenance }: PathEntry): string[] {
    const totals = (tally?.totals ?? []).map(({ dot, sum }) => `${this.#marks([dot])}: ${JSON.stringify(sum)}`);
    // The last run stands for the end of the list.
    const items = (provenance?.runs ?? []).slice(0, -1).flatMap((run) => this.#items(run));
    return [
      `marks       ${this.#marks(marks)}`,
      ...earlier.map((each) => `earlier     ${this.#earlier(each)}`),
      ...(totals.length > 0 ? [`tally       ${totals.join(", ")}`] : []),
      ...(items.length > 0 ? [`provenance  ${items.join(", ")}`] : []),
    ];
  }

  #earlier({ since, kept }: Earlier): string {
    const value = isForgotten(kept) ? "a value" : kept.kind === "plain" ? kept.json : kept.kind;
    return since.length === 0 ? value : `${value} since ${this.#marks(since)}`;
  }

  #items({ born, index, count, changed }: Run): string[] {
    const change = changed.length === 0 ? "" : ` changed by ${this.#marks(changed)}`;
    return Array.from({ length: count }, (_, at) => `${this.#marks(born)}#${index + at}${change}`);
  }

  #marks(marks: Marks): string {
    const names = [...this.#dots].filter(([, dot]) => marks.some((each) => formatDot(each) === formatDot(dot)));
    expect(names).toHaveLength(marks.length);
    return names.map(([name]) => name).join(" ");
  }
}

function printedRead(site: Site): string {
  const { value, questions } = site.show();
  const conflicts = questions.map(({ path, kind, ancestor, candidates }) => {
    const values = candidates.map((each) => JSON.stringify(each.value)).join(" or ");
    return `${kind} at ${path}: ${values}, ancestor ${JSON.stringify(ancestor?.value)}`;
  });
  return [JSON.stringify(value), ...conflicts].join("\n");
}

function blocksOfRun(): string[] {
  const [ada, bob, shop] = sites(undefined, { "/points": "sum" });
  const printer = new Printer();
  const items = ["pen", "ink"].map((name) => ({ name, qty: 1 }));
  meet(shop.replace({ items, points: 10, gift: false, delivery: "post" }), ada, bob);
  const blocks = [printer.versions(shop, ["S1"])];

  ada.update((cart) => {
    cart.items.push({ name: "lamp", qty: 1 });
    cart.points += 5;
    cart.delivery = "express";
  });
  bob.update((cart) => {
    cart.items[1].qty = 2;
    cart.points += 1;
    cart.gift = true;
    cart.delivery = "pickup";
  });
  blocks.push(printer.versions(ada, ["A1"]), printer.versions(bob, ["B1"]), printedRead(meet(ada, bob)));

  ada.update((cart) => cart.items.shift());
  blocks.push(printer.versions(ada, ["A2", "A3"], ["/items", "/delivery"]), printedRead(ada));

  ada.decide({ "/delivery": "express" });
  return [...blocks, printer.versions(ada, ["A4"], ["/delivery"])];
}

it("shows the versions, records and reads of a real run", () => {
  const blocks = Array.from(PAGE.matchAll(/^```text\n([^]*?)\n```$/gm), ([, block]) => block);
  expect(blocks).toEqual(blocksOfRun());
});

it("names only files and functions that exist", () => {
  const files = readdirSync(SOURCES, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  const source = files.map((name) => readFileSync(new URL(name, SOURCES), "utf8")).join("\n");
  for (const [, file] of PAGE.matchAll(/`([\w/-]+\.ts)`/g)) expect(files).toContain(file);
  const names = Array.from(PAGE.matchAll(/`(?:[A-Z]\w+\.)?(#?\w+)\(\)`/g), ([, name]) => name);
  expect(names.length).toBeGreaterThan(0);
  expect(names.filter((name) => !new RegExp(`(function|^ ) ${name}[(<]`, "m").test(source))).toEqual([]);
});
