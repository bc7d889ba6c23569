import type { HostPattern, Ingress, ProxyRoute, RouteAction, Stored } from '@berth/api';
import { ingressClassAnnotation } from '@berth/api/ingress';
import { previewRouteLabel, stackLabel } from '@berth/api/stack';
import type { IngressEntrance } from '../entrances/entrances.ts';
import { everyHost } from '../inputs/host-patterns.ts';
import type { RouteMeter } from '../inputs/route-meter.ts';
import type { TraefikOptions } from '../traefik/traefik-options.ts';
import type { IngressOptions } from './ingress-annotations.ts';

/** An Ingress while it is being compiled. */
export interface IngressDraft {
  readonly ingress: Stored<Ingress>;
  readonly options: IngressOptions;
  readonly entrance: IngressEntrance;
  readonly traefik: TraefikOptions;
  readonly meter: RouteMeter;
  /** Any error keeps the whole Ingress from being served. */
  readonly errors: Set<string>;
  readonly warnings: Set<string>;
  /** Warnings about objects that the Ingress refers to, which may be created after it. */
  readonly unresolved: Set<string>;
}

export type RouteSteps = Omit<ProxyRoute, 'kind' | 'source'>;

export const unavailable: RouteAction = { type: 'respond', status: 503 };

/** The hosts of the rules. The default backend of an Ingress without rules serves every host. */
export function ruleHosts({ spec }: Ingress): readonly HostPattern[] {
  const hosts = (spec?.rules ?? []).map(({ host }) => host || everyHost);
  return hosts.length === 0 ? [everyHost] : [...new Set(hosts)];
}

/** Empty if the Ingress names no class. */
export function className({ metadata, spec }: Ingress): string {
  return spec?.ingressClassName ?? metadata.annotations?.[ingressClassAnnotation] ?? '';
}

/** The route of a stack or a preview asks for no password without TLS. Other Ingresses do, as with other controllers. */
export function needsTls({ ingress: { metadata }, options, traefik }: IngressDraft): boolean {
  const hasPassword = options.basicAuth !== undefined || traefik.filters.some(({ type }) => type === 'basicAuth');
  return hasPassword && [stackLabel, previewRouteLabel].some((label) => metadata.labels?.[label] !== undefined);
}
