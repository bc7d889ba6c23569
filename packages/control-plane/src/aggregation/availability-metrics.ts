import { Counter, Gauge, type Registry } from 'prom-client';
import type { ExtensionApis } from './extension-apis.ts';

/** The results of this server's probes of APIServices, under the names that Kubernetes gives them. */
export function availabilityMetrics(
  registry: Registry,
  extensions: Pick<ExtensionApis, 'all' | 'onChange'>,
): Disposable {
  const registers = [registry];
  new Gauge({
    name: 'aggregator_unavailable_apiservice',
    help: '1 while this server finds an APIService unavailable.',
    labelNames: ['name'],
    registers,
    collect() {
      this.reset();
      for (const { apiService, availability } of extensions.all)
        if (availability !== undefined)
          this.set({ name: apiService.metadata.name }, Number(availability.status === 'False'));
    },
  });
  const outages = new Counter({
    name: 'aggregator_unavailable_apiservice_total',
    help: 'Times that an APIService became unavailable.',
    labelNames: ['name', 'reason'],
    registers,
  });
  let unavailable = new Set<string>();
  return extensions.onChange(() => {
    const before = unavailable;
    unavailable = new Set();
    for (const { apiService, availability } of extensions.all) {
      if (availability?.status !== 'False') continue;
      const { name } = apiService.metadata;
      unavailable.add(name);
      if (!before.has(name)) outages.inc({ name, reason: availability.reason });
    }
  });
}
