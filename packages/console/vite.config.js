/** Builds the console into the server package, whose nodes serve it; see packages/server/src/api/rest/console/files.ts. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { packagesOf, recordPackages } from "../server/licences.js";

const outDir = fileURLToPath(new URL("../server/dist/console", import.meta.url));

/** Writes a compressed copy beside each file, so that nodes need not compress anything. Browsers take other encodings only over TLS. */
const compress = {
  name: "compress",
  closeBundle() {
    for (const entry of readdirSync(outDir, { recursive: true, withFileTypes: true })) {
      if (!entry.isFile()) continue;
      const path = `${entry.parentPath}/${entry.name}`;
      writeFileSync(`${path}.gz`, gzipSync(readFileSync(path), { level: 9 }));
    }
  },
};

/** For the notices in the published package. */
const licences = {
  name: "licences",
  generateBundle(_, files) {
    recordPackages("console", packagesOf(Object.values(files).flatMap(({ moduleIds = [] }) => moduleIds)));
  },
};

/** `npm run dev -w @kvorum/console` serves the sources, and passes requests on to this node. */
const node = process.env.KVORUM_URL ?? "http://127.0.0.1:7400";

// oxlint-disable-next-line import/no-default-export
export default {
  // Relative addresses, so that a proxy may serve the console below any path.
  base: "./",
  build: {
    outDir,
    emptyOutDir: true,
    target: "es2022",
    // Everything comes from files of its own: the page's policy forbids what is inside the page.
    assetsInlineLimit: 0,
    modulePreload: false,
    reportCompressedSize: false,
  },
  plugins: [compress, licences],
  server: { proxy: { "/v1": node, "/health": node } },
};
