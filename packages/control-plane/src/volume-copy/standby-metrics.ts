import type { ApiObject, Kind } from '@berth/api';
import { inspectStandbys } from '@berth/api/health';
import type { ObjectCache } from '@berth/registry';
import type { Clock } from '@berth/world';
import { Gauge, type Registry } from 'prom-client';

/** Exports the age of each standby copy beside the interval that its claim asks for. */
export function standbyMetrics(registry: Registry, cache: Pick<ObjectCache, 'of'>, clock: Pick<Clock, 'wallMs'>): void {
  const list = <T extends ApiObject>(kind: Kind<T>) => cache.of(kind).list();
  const fill = (gauge: Gauge, field: 'ageSeconds' | 'intervalSeconds'): void => {
    gauge.reset();
    for (const { name, namespace, [field]: seconds } of inspectStandbys(list, clock.wallMs()).standbys)
      gauge.set({ namespace, persistentvolumeclaim: name }, seconds ?? Number.POSITIVE_INFINITY);
  };
  new Gauge({
    name: 'berth_volume_standby_age_seconds',
    help: "Age of the data in a claim's standby copy; infinite while it has none.",
    labelNames: ['namespace', 'persistentvolumeclaim'],
    registers: [registry],
    collect() {
      fill(this, 'ageSeconds');
    },
  });
  new Gauge({
    name: 'berth_volume_standby_interval_seconds',
    help: 'The interval at which a claim asks for its standby copy to be refreshed.',
    labelNames: ['namespace', 'persistentvolumeclaim'],
    registers: [registry],
    collect() {
      fill(this, 'intervalSeconds');
    },
  });
}
