import { resources } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import type { Controller, View, Write } from '../../controller.ts';
import { defaultIngressClassAnnotation } from '../entrances/entrances.ts';
import { controllerName, ingressMode, systemNamespace } from '../inputs/route-inputs.ts';
import { defaultIngressClass } from './ingress-compiler.ts';

const { apiServices, configMaps, ingressClasses } = resources;
const { gatewayClasses } = gatewayResources;
const className = 'berth';
const classes = [ingressClasses.resource, gatewayClasses];

/** Keeps the IngressClass and the GatewayClass `berth`, unless the built-in ingress is off. */
export const ingressClassController: Controller = {
  name: 'ingress-classes',
  watches: [
    ...classes.map((resource) => ({ resource, keys: () => [resource] })),
    { resource: configMaps.resource, keys: ({ metadata }) => (metadata.namespace === systemNamespace ? classes : []) },
    // These change after the served kinds have changed.
    ...[apiServices, resources.customResourceDefinitions].map(({ resource }) => ({
      resource,
      keys: () => [gatewayClasses],
    })),
  ],
  initialKeys: classes,
  reconcile(view, resource) {
    if (ingressMode(view) === 'off') return { writes: [] };
    return { writes: resource === gatewayClasses ? gatewayClassWrites(view) : ingressClassWrites(view) };
  },
};

/** The class becomes the default only in the mode `on`, if there is no other default, and if no user has decided. */
function ingressClassWrites(view: View): readonly Write[] {
  const { apiVersion, kind, resource } = ingressClasses;
  const stored = view.of(ingressClasses).get(className);
  const isDecided = stored?.metadata.annotations?.[defaultIngressClassAnnotation] !== undefined;
  const becomesDefault = !isDecided && ingressMode(view) === 'on' && defaultIngressClass(view) === undefined;
  const annotations = {
    ...stored?.metadata.annotations,
    ...(becomesDefault && { [defaultIngressClassAnnotation]: 'true' }),
  };
  if (stored === undefined) {
    const object = {
      apiVersion,
      kind,
      metadata: { name: className, annotations },
      spec: { controller: controllerName },
    };
    return [{ kind: 'create', resource, object }];
  }
  if (!becomesDefault || stored.spec?.controller !== controllerName) return [];
  return [{ kind: 'update', resource, object: { ...stored, metadata: { ...stored.metadata, annotations } } }];
}

function gatewayClassWrites(view: View): readonly Write[] {
  const served = view.kinds().find(({ resource }) => resource === gatewayClasses);
  if (served === undefined || view.of(gatewayClasses).get(className) !== undefined) return [];
  const { apiVersion, kind } = served.conversion?.stored ?? served;
  const object = { apiVersion, kind, metadata: { name: className }, spec: { controllerName } };
  return [{ kind: 'create', resource: gatewayClasses, object }];
}
