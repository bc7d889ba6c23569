import { isIpAddress, parseImage } from '@berth/api';
import type { EntranceSpec } from '@berth/api/ingress';
import { fieldAt, kindRole, listAt, textsAt } from './input-kinds.ts';
import type { ControllerDifference, PlacedObject } from './migration-report.ts';

/** A workload that runs an ingress controller. */
export interface ControllerWorkload extends PlacedObject {
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

/** Where the setup expects a default certificate if the previous controller names none. */
export const defaultCertificate = { namespace: 'kube-system', name: 'default-certificate' };
export const privateRanges: readonly string[] = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'];

export function controllerWorkloads(
  objects: readonly PlacedObject[],
  repository: RegExp,
): readonly ControllerWorkload[] {
  return objects
    .filter(({ object }) => kindRole(object)?.role === 'workload')
    .flatMap((placed) =>
      listAt(placed.object, 'spec.template.spec.containers')
        .filter((container) => repository.test(parseImage(`${fieldAt(container, 'image')}`).repository))
        .map((container) => ({
          ...placed,
          args: [...listAt(container, 'command'), ...listAt(container, 'args')].map((arg) =>
            `${arg}`.replaceAll('$(POD_NAMESPACE)', placed.object.metadata.namespace ?? ''),
          ),
          environment: Object.fromEntries(
            listAt(container, 'env').map((each) => [`${fieldAt(each, 'name')}`, `${fieldAt(each, 'value') ?? ''}`]),
          ),
        })),
    );
}

/** `--name=value`, `--name value`, and `--name`, which is true. The names are in lower case. */
export function flagsOf(args: readonly string[]): Map<string, string> {
  const flags = new Map<string, string>();
  for (const [at, arg] of args.entries()) {
    const [, name, value] = /^--?([^=]+)(?:=(.*))?$/s.exec(arg.trim()) ?? [];
    const next = args[at + 1];
    if (name !== undefined) flags.set(name.toLowerCase(), value ?? (next?.startsWith('-') === false ? next : 'true'));
  }
  return flags;
}

export function listIn(text = ''): readonly string[] {
  return text.split(',').flatMap((item) => item.trim() || []);
}

export function rangesIn(text = ''): readonly string[] {
  return listIn(text).map((item) => (isIpAddress(item) ? `${item}/${item.includes(':') ? 128 : 32}` : item));
}

export function selects(selector: Readonly<Record<string, string>>, labels: Readonly<Record<string, string>>): boolean {
  const terms = Object.entries(selector);
  return terms.length > 0 && terms.every(([key, value]) => labels[key] === value);
}

/** The restrictions of the load balancer in front of a controller, if all its load balancers have one. */
export function balancerDifferences(
  { object: workload }: PlacedObject,
  objects: readonly PlacedObject[],
): readonly ControllerDifference[] {
  const labels = textsAt(workload, 'spec.template.metadata.labels');
  const restrictions = objects
    .filter(({ object }) => object.kind === 'Service' && object.metadata.namespace === workload.metadata.namespace)
    .filter(({ object }) => fieldAt(object, 'spec.type') === 'LoadBalancer')
    .filter(({ object }) => selects(textsAt(object, 'spec.selector'), labels))
    .map(({ object }) => {
      const ranges = listAt(object, 'spec.loadBalancerSourceRanges').map(String);
      const isInternal = Object.entries(textsAt(object, 'metadata.annotations')).some(
        ([key, value]) => /^internal$/i.test(value) || (/internal$/.test(key) && value !== 'false'),
      );
      return ranges.length > 0 || !isInternal ? ranges : privateRanges;
    });
  if (restrictions.length === 0 || restrictions.some(({ length }) => length === 0)) return [];
  const entrance: EntranceSpec = { sourceRanges: [...new Set(restrictions.flat())] };
  return [{ message: 'its load balancer is internal, or admits only some clients', entrance, protects: true }];
}
