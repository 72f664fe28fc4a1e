/**
 * Keeps nodes from running on Windows. Windows cannot fsync a directory, so a new file of the log might be gone after a
 * power cut, together with acknowledged writes.
 */
import { DataFolderError } from "./errors.js";

/** @throws DataFolderError on Windows, where clients work and nodes do not */
export function refuseWindows(): void {
  if (process.platform !== "win32") return;
  throw new DataFolderError("a node and its data directory need Linux or macOS; on Windows, use WSL");
}
