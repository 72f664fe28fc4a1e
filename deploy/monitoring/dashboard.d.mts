/** A metric as Prometheus' text format names it. */
export interface Metric {
  readonly name: string;
  readonly type: string;
  readonly help: string | undefined;
}
export interface Dashboard {
  readonly panels: readonly object[];
}
export function metricsOf(text: string): readonly Metric[];
export function dashboardOf(text: string): Dashboard;

export const MISNAMED: RegExp;
