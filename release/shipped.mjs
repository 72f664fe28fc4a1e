/** Copies the part of a built package that users get. Each file takes a block of the disk and some of npm's time, and most of a build's files are never read. */
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** Also finds a module's name in `new URL` or in a constant. */
const RELATIVE_MODULE = /(?<=")\.\.?\/[^"\n]+(?=\.js")/g;
const MAP_COMMENT = /^\/\/# sourceMappingURL=.*/m;
const COMMENT_LINES = /^ +(\/\/.*|\/\*\*([^*]|\*(?!\/))*\*\/)\n/gm;

/** For bundles. Names stay, for stack traces. */
export const COMPACT = { minifyWhitespace: true, minifySyntax: true, lineLimit: 200 };

export async function build(options) {
  // In a fresh clone, prepare.mjs installs esbuild after it has loaded this module.
  const esbuild = await import("esbuild");
  return esbuild.build({ platform: "node", target: "node26", logLevel: "warning", ...options });
}

/** For our own code. esbuild keeps the comments of class members, unless it also drops the `@__PURE__` marks that users' bundlers need. */
export async function buildWithoutComments(options) {
  const { transform } = await import("esbuild");
  const codeOf = async (text) => (await transform(text, { minifyWhitespace: true })).code;
  const { outputFiles } = await build({ ...options, write: false });
  const write = async ({ path, text }) => {
    const bare = text.replaceAll(COMMENT_LINES, "");
    // A template literal may have lines that look like comments.
    const isSame = bare === text || (await codeOf(bare)) === (await codeOf(text));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, isSame ? bare : text);
  };
  await Promise.all(outputFiles.map(write));
}

/** Leaves out sources, their maps, and the modules that no entry point leads to. Only declarations keep their comments, which editors show. */
export async function copyShipped(workspace, to) {
  const { folder } = workspace;
  for (const file of reached(workspace, ".d.ts")) {
    mkdirSync(join(to, dirname(file)), { recursive: true });
    writeFileSync(join(to, file), readFileSync(join(folder, file), "utf8").replace(MAP_COMMENT, ""));
  }
  const places = { absWorkingDir: folder, outbase: ".", outdir: to };
  if (workspace.manifest.private) await writeNodeAsOneFile(workspace, places);
  else await buildWithoutComments({ ...places, minifySyntax: true, entryPoints: reached(workspace, ".js") });
  if (!existsSync(join(folder, "bin"))) return;
  // The command runs from its bundle.
  for (const part of ["bin", "dist/bundle", "dist/console"])
    cpSync(join(folder, part), join(to, part), { recursive: true });
  await build({ ...places, ...COMPACT, entryPoints: ["dist/bundle/*.js"] });
}

/**
 * For the core and the store. The modules that the client needs stay apart, so that a page's bundler can leave out unused ones.
 * The main entry point is the node, which needs all of its modules, so those become one file.
 */
async function writeNodeAsOneFile({ folder, manifest }, places) {
  const { ".": main, ...others } = manifest.exports;
  const apart = reached({ folder, manifest: { exports: others } }, ".js");
  await buildWithoutComments({ ...places, minifySyntax: true, entryPoints: apart });
  const keepApart = ({ path, resolveDir }) => {
    const file = relative(folder, join(resolveDir, path));
    return apart.includes(file) ? { path: `./${relative(dirname(main.default), file)}`, external: true } : undefined;
  };
  const plugins = [{ name: "keep-apart", setup: ({ onResolve }) => onResolve({ filter: /^\./ }, keepApart) }];
  const bundling = { bundle: true, format: "esm", packages: "external", plugins };
  await build({ ...places, ...COMPACT, ...bundling, entryPoints: [main.default] });
}

/** The files with this extension that the package's entry points lead to. */
function reached({ folder, manifest }, extension) {
  const files = new Set();
  const addNamed = (text, from) => {
    const paths = (text.match(RELATIVE_MODULE) ?? []).map((name) => join(from, name + extension));
    for (const path of paths) if (existsSync(join(folder, path))) files.add(path);
  };
  addNamed(JSON.stringify([manifest.exports, manifest.imports]), ".");
  for (const file of files) addNamed(readFileSync(join(folder, file), "utf8"), dirname(file));
  return [...files];
}
