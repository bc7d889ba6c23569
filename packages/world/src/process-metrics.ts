/** The library's default of 10 ms would cause most wake-ups of an idle process. */
const samplingIntervalMs = 500;
const libraryIntervalMs = 10;
const delayGauges = ['min', 'max', 'mean', 'p50', 'p90', 'p99'].map((name) => `nodejs_eventloop_lag_${name}_seconds`);

interface Gauge {
  set(labels: object, value: number): void;
}

/** Calls prom-client's `collectDefaultMetrics`, and has it sample the event loop's delay less often. */
export function collectProcessMetrics<Registry extends { getSingleMetric(name: string): object | undefined }>(
  collectDefaultMetrics: (config: { register: Registry; eventLoopMonitoringPrecision: number }) => void,
  register: Registry,
): void {
  collectDefaultMetrics({ register, eventLoopMonitoringPrecision: samplingIntervalMs });
  // Each sample includes the interval. Dashboards and alerts expect values that include the default interval.
  const extraSeconds = (samplingIntervalMs - libraryIntervalMs) / 1000;
  for (const gauge of delayGauges.map((name) => register.getSingleMetric(name) as Gauge)) {
    const set = gauge.set.bind(gauge);
    gauge.set = (labels, seconds) => set(labels, Math.max(0, seconds - extraSeconds));
  }
}
