/** The file that a worker process runs. bundle.js puts one beside its chunks, or makes this the one file. */
export const workerProgram = new URL("./worker-main.js", import.meta.url);
