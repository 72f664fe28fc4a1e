/** Metrics of connections: how many are open, how much memory they use, and how many were closed to free memory. */
import { Counter, Gauge, type Registry } from "prom-client";

export interface DoorLoad {
  readonly count: number;
  readonly bytes: number;
  readonly cut: number;
}

/** `door` is the second word of the metrics' names, as in `kvorum_http_connections`. */
export function addDoorMetrics(registry: Registry, door: string, load: DoorLoad, bytesMax: number): void {
  const registers = [registry];
  new Gauge({
    name: `kvorum_${door}_connections`,
    help: "Open connections",
    registers,
    collect() {
      this.set(load.count);
    },
  });
  new Gauge({
    name: `kvorum_${door}_held_bytes`,
    help: "Memory of half-read requests and of answers that wait to be read",
    registers,
    collect() {
      this.set(load.bytes);
    },
  });
  new Gauge({
    name: `kvorum_${door}_held_limit_bytes`,
    help: "The most that they may use together; beyond it, connections are cut and requests refused",
    registers,
    collect() {
      this.set(bytesMax);
    },
  });
  new Counter({
    name: `kvorum_${door}_connections_cut_total`,
    help: "Connections that kept this node waiting and were cut, because others needed the room",
    registers,
    collect() {
      this.reset();
      this.inc(load.cut);
    },
  });
}
