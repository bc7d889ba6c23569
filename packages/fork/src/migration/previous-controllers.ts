import type { ApiObject } from '@berth/api';
import { ingressClassAnnotation } from '@berth/api/ingress';
import { balancerDifferences, controllerWorkloads, flagsOf } from './controller-workloads.ts';
import { fieldAt, groupOf, keyOf, textsAt } from './input-kinds.ts';
import type { PlacedObject, PreviousController } from './migration-report.ts';
import { nginxConfigMaps, nginxController, nginxWorkloads } from './nginx-settings.ts';
import { traefikController, traefikSettings } from './traefik-settings.ts';

export const defaultClassAnnotation = 'ingressclass.kubernetes.io/is-default-class';

export function objectsOfKind(objects: readonly PlacedObject[], kind: string): readonly ApiObject[] {
  return objects.flatMap(({ object }) => (object.kind === kind ? object : []));
}

/** The class of the Ingresses that name none. Empty for the class that Berth creates itself. */
export function defaultClass(objects: readonly PlacedObject[]): string {
  const isDefault = (each: ApiObject): boolean =>
    textsAt(each, 'metadata.annotations')[defaultClassAnnotation] === 'true';
  return (
    objectsOfKind(objects, 'IngressClass')
      .findLast(isDefault)
      ?.metadata.name?.replace(/^berth$/, '') ?? ''
  );
}

/** The controller that serves each class of these Ingresses today. It is undefined for a class of Berth. */
export function previousControllers(
  ingresses: readonly ApiObject[],
  objects: readonly PlacedObject[],
): ReadonlyMap<string, PreviousController | undefined> {
  const fallback = defaultClass(objects);
  const byClass = Map.groupBy(ingresses, (ingress) => {
    const named =
      fieldAt(ingress, 'spec.ingressClassName') ?? textsAt(ingress, 'metadata.annotations')[ingressClassAnnotation];
    return `${named ?? fallback}`;
  });
  const found = new Map([...byClass].map(([name, own]) => [name, controllerOf(name, own, objects)]));
  // A controller is often told to serve the Ingresses without a class too.
  const [only, ...others] = [...found].filter(([name, controller]) => name !== '' && controller !== undefined);
  if (found.has('') && found.get('') === undefined && others.length === 0) found.set('', only?.[1]);
  if (found.has('berth')) found.set('', found.get(''));
  found.delete('berth');
  return found;
}

function controllerOf(
  name: string,
  ingresses: readonly ApiObject[],
  objects: readonly PlacedObject[],
): PreviousController | undefined {
  if (name === 'berth') return undefined;
  const object = objectsOfKind(objects, 'IngressClass').find(({ metadata }) => metadata.name === name);
  const declared = `${fieldAt(object, 'spec.controller') ?? ''}`.replace(/^berth\.dev\/.*/, '');
  const keys = ingresses.flatMap((ingress) => Object.keys(textsAt(ingress, 'metadata.annotations')));
  const candidates = nginxWorkloads(objects);
  const workload = candidates.find(({ args }) => {
    const flags = flagsOf(args);
    return declared === ''
      ? (flags.get('ingress-class') ?? 'nginx') === (name || 'nginx')
      : (flags.get('controller-class') ?? 'k8s.io/ingress-nginx') === declared;
  });
  const hint = declared || (/nginx|traefik/.test(name) ? name : keys.join(' '));
  if (workload !== undefined || /nginx(?!\.(?:org|com))/.test(hint)) {
    const named = flagsOf(workload?.args ?? []).get('configmap');
    const similar = candidates.length === 0 ? nginxConfigMaps(objects) : [];
    const configMap = objects.find(({ object }) => object.kind === 'ConfigMap' && keyOf(object) === named);
    return nginxController(workload, configMap ?? (similar.length === 1 ? similar[0] : undefined), objects);
  }
  if (/traefik/.test(hint)) return clusterTraefik(objects);
  if (name === '' || (declared === '' && object !== undefined)) return undefined;
  const assumption = `The controller of the IngressClass ${name} has no settings that affect all its Ingresses.`;
  return { name: declared || name, place: undefined, differences: [], assumptions: [assumption] };
}

function clusterTraefik(objects: readonly PlacedObject[]): PreviousController {
  const [workload] = controllerWorkloads(objects, /(?:^|[/-])traefik$/);
  const settings = traefikSettings(workload ?? {});
  const isKnown = settings.keys().some((key) => key.startsWith('entrypoints.'));
  const tlsOptions = objectsOfKind(objects, 'TLSOption')
    .filter((object) => groupOf(object).startsWith('traefik.'))
    .map((object) => ({ name: object.metadata.name ?? '', options: Object.keys(Object(fieldAt(object, 'spec'))) }));
  const controller = traefikController(
    { place: isKnown ? workload?.place : undefined, settings, ports: [], tlsOptions },
    { middlewares: objectsOfKind(objects, 'Middleware') },
  );
  const ofBalancer = workload === undefined ? [] : balancerDifferences(workload, objects);
  return { ...controller, differences: [...controller.differences, ...ofBalancer] };
}
