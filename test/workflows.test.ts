// tier: more
/** The workflows for GitHub are valid, which otherwise shows only after a push. And CI tests the Node.js that is shipped. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { checker } from "./support/checker.js";

const folder = join(import.meta.dirname, "../.github/workflows");

it.for(readdirSync(folder))("actionlint accepts %s", (file, context) => {
  const { status, stdout, stderr } = checker("actionlint", context)([join(folder, file)]);
  expect(status, stdout + stderr).toBe(0);
});

it("the Docker image and the tests have the Node.js that the packages require", () => {
  const textOf = (path: string) => readFileSync(join(import.meta.dirname, path), "utf8");
  const [, shipped] = /^ARG NODE=\S*node:(\d+)/m.exec(textOf("../deploy/Dockerfile"))!;
  expect(JSON.parse(textOf("../package.json")).engines).toEqual({ node: `>=${shipped}` });
  expect(textOf("../.github/workflows/test.yml")).toContain(`image: node:${shipped}-`);
});

it("the jobs of a push run the first tier, and every shard of the second", () => {
  const { jobs } = parse(readFileSync(join(folder, "test.yml"), "utf8"));
  const [first, ...shards] = jobs.test.strategy.matrix.command as string[];
  expect(first).toBe("npm test");
  expect(shards.length).toBeGreaterThan(0);
  expect(shards).toEqual(shards.map((_, at) => `npm run test:more -- --shard=${at + 1}/${shards.length}`));
});
