/** A setup file: the worker, and each process that it starts, gets only the CPU time that others leave. Its own start had a deadline, and is over. */
import { constants, setPriority } from "node:os";

setPriority(constants.priority.PRIORITY_LOW);
