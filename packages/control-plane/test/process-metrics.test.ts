import { realWorld } from '@berth/world';
import type { Gauge } from 'prom-client';
import { expect, test } from 'vitest';
import { createMetrics } from '../src/metrics/process-metrics.ts';

test('the event loop delay does not include the longer sampling interval', async () => {
  const gauge = createMetrics(realWorld).getSingleMetric('nodejs_eventloop_lag_p99_seconds') as Gauge;
  gauge.set({}, 0.75);
  expect((await gauge.get()).values[0]?.value).toBeCloseTo(0.26);
});
