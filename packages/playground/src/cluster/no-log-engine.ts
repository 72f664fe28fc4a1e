/**
 * Takes the place of the simulator's log engine in the build (vite.config.js). The playground's worlds use the faster
 * model of a disk, so the engine would be 30 kB that every reader loads and none runs.
 */
class LeftOut {
  constructor() {
    throw new Error("the playground is built without the log engine");
  }
}

export { LeftOut as LogDisk, LeftOut as LogDiskStorage };
