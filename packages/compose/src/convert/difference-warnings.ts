import { fileDanger } from '../document/problems.ts';
import { resolvePath } from '../syntax/file-path.ts';
import { type ConvertedService, type Difference, differences, type ServiceContainer } from './difference-table.ts';
import { type ComposeService, objectName, present } from './object-parts.ts';
import type { StackStorage } from './stack-storage.ts';
import { templateOf } from './workload-template.ts';
import type { Workload } from './workloads.ts';

/** Warns at each place of the file that depends on a difference from Compose. */
export function warnOfDifferences(
  services: readonly ComposeService[],
  workloads: readonly Workload[],
  storage: StackStorage,
): void {
  const { cluster, problems, repeatsWarnings } = storage.conversion;
  const live = repeatsWarnings ? [] : [...(cluster?.workloads.values() ?? [])].map(({ workload }) => workload);
  const [deployed, wanted] = [containersOf(live), containersOf(workloads)];
  const converted = services.flatMap(
    (service) => convertedService(service, wanted.get(objectName(service.name)), storage) ?? [],
  );
  for (const [id, difference] of Object.entries(differences))
    for (const service of converted) {
      if (isKnown(difference, service, deployed.get(objectName(service.name)))) continue;
      const { berth, compose, isDanger, places, topic } = difference;
      for (const at of places(service))
        problems.warn(
          at,
          `${compose} ${berth} [${id}]`,
          present({ danger: isDanger?.(service) ? fileDanger(`${id}:${service.name}`) : undefined, topic }),
        );
    }
}

function isKnown({ shows }: Difference, wanted: ServiceContainer, deployed: ServiceContainer | undefined): boolean {
  return shows !== undefined && deployed !== undefined && (shows(deployed) || !shows(wanted));
}

/** By name. Of two with the same name, the first counts. */
function containersOf(workloads: readonly Workload[]): ReadonlyMap<string, ServiceContainer> {
  const all = workloads.flatMap((workload) =>
    (templateOf(workload).spec?.containers ?? []).map((container) => ({ container, workload })),
  );
  return new Map(all.toReversed().map((each) => [each.container.name, each]));
}

function convertedService(
  service: ComposeService,
  found: ServiceContainer | undefined,
  storage: StackStorage,
): ConvertedService | undefined {
  if (found === undefined) return undefined;
  const { volumes = [] } = templateOf(found.workload).spec ?? {};
  const mounts = storage.mountsOf(service.name).map((mount) => {
    const own = found.container.volumeMounts?.find(({ mountPath }) => resolvePath('/', mountPath) === mount.target);
    return { ...mount, volume: volumes.find(({ name }) => name === own?.name) };
  });
  const main = storage.mainOf(service.name) ?? service;
  return { ...service, ...found, main, mounts, storage, conversion: storage.conversion };
}
