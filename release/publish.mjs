/**
 * Uploads the packages in packs/ to npm. It leaves out those that npm has in this version, so that a release which failed
 * halfway can be run again.
 */
import { spawnSync } from "node:child_process";
import { published, tarballOf } from "./pack.mjs";

const registry = (process.env["npm_config_registry"] ?? "https://registry.npmjs.org").replace(/\/$/, "");

for (const { manifest } of published) {
  const { name, version } = manifest;
  const { ok: isPublished } = await fetch(`${registry}/${encodeURIComponent(name)}/${version}`);
  if (isPublished) {
    console.log(`${name}@${version} is published already`);
    continue;
  }
  const tarball = `./packs/${tarballOf(manifest)}`;
  const { status } = spawnSync("npm", ["publish", tarball, "--access", "public"], { stdio: "inherit" });
  if (status !== 0) process.exit(1);
}
