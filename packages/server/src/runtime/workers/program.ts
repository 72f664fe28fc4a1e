/**
 * The file that a worker process runs. In the npm package, the build script bundle.js puts a file of this name beside
 * the bundled code. In the single-file build, it replaces this constant by the URL of that one file.
 */
export const workerProgram = new URL("./worker-main.js", import.meta.url);
