/** Builds the playground into dist/: static files that work in any folder of any site. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { sources } from "./src/chapters/sources.ts";

const inPackages = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));

/** The page may load its own script, style and icon, and can connect to nothing. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'";

/** Only in the build, because `npm run dev` reloads over a WebSocket. */
const policy = {
  name: "policy",
  apply: "build",
  transformIndexHtml: () => [{ tag: "meta", attrs: { "http-equiv": "Content-Security-Policy", content: POLICY } }],
};

/** Copies the files that the chapters name, so that a reader gets exactly the code that ran. */
const namedSources = {
  name: "named-sources",
  generateBundle() {
    for (const path of new Set(Object.values(sources).flatMap(Object.keys))) {
      // The byte order mark names the encoding, which many servers do not.
      const source = `\uFEFF${readFileSync(inPackages(`core/src/${path}`), "utf8")}`;
      this.emitFile({ type: "asset", fileName: `source/${path}.txt`, source });
    }
  },
};

// oxlint-disable-next-line import/no-default-export
export default {
  base: "./",
  resolve: {
    // From the sources, so that nothing has to be built first.
    alias: {
      "#platform": inPackages("client/src/base/platform/web.ts"),
      // The rest of this entry is for Node.js.
      "@kvorum/client/internal": inPackages("client/src/base/primitives.ts"),
      "@kvorum/core/client": inPackages("core/src/client.ts"),
      "@kvorum/core": inPackages("core/src/index.ts"),
      "@kvorum/store": inPackages("store/src/index.ts"),
      "@kvorum/simulator/browser": inPackages("simulator/src/browser.ts"),
      "./log-disk.js": inPackages("playground/src/cluster/no-log-engine.ts"),
      "./log-disk-storage.js": inPackages("playground/src/cluster/no-log-engine.ts"),
    },
  },
  build: { target: "es2022", assetsInlineLimit: 0, modulePreload: false, chunkSizeWarningLimit: 1_600 },
  preview: { host: "127.0.0.1" },
  plugins: [policy, namedSources],
};
