/**
 * The file that a worker process runs. bundle.js puts a file of this name beside its chunks; in the single-file build,
 * it makes this the URL of that one file.
 */
export const workerProgram = new URL("./worker-main.js", import.meta.url);
