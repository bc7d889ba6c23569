// The routes of `x-berth-host` must not serve what another part of the file is meant to protect.
import { Problems } from '../document/problems.ts';
import type { ComposeService, Conversion } from './object-parts.ts';
import { traefikLabels } from './traefik-labels.ts';
import { stackMiddlewares } from './traefik-middlewares.ts';
import { type Router, routerOf } from './traefik-routers.ts';
import { declaredRoutes, hostKey } from './web-hosts.ts';

const accessControl = /middleware|auth|passw|login|protect|(?:white|allow)[-_]?list/i;

/** `isApplied`: the proxy gets the routers of the services without `x-berth-host`, with their middlewares. */
export function checkBypassedProtections(
  services: readonly ComposeService[],
  conversion: Conversion,
  { isApplied }: { readonly isApplied: boolean },
): void {
  const hosted = services.filter(({ fields }) => declaredRoutes(fields).length > 0);
  if (hosted.length === 0) return;
  const { problems } = conversion;
  const quiet = { ...conversion, problems: new Problems() };
  const labels = traefikLabels(services, quiet);
  const middlewares = stackMiddlewares(labels.definitions, quiet);
  const routers = labels.definitions
    .filter(({ section }) => section === 'http.routers')
    .map((each) => routerOf(each, labels, middlewares, quiet));
  for (const service of hosted) {
    const { name } = service;
    const remedy = `remove ${hostKey}, so that the labels apply, or remove these labels`;
    for (const { definition } of routers.filter((each) => each.restricts && isBypassed(each, service, isApplied)))
      problems.error(
        definition.at,
        `the router ${definition.name} restricts access, but ${hostKey} would serve ${name} without it; ${remedy}`,
      );
    for (const { at } of labels.ignored.filter((each) => each.service === name && accessControl.test(each.key)))
      problems.error(
        at,
        `this label is unknown and may be meant to restrict access, but ${hostKey} would serve ${name} without it; remove it, and use \`basic_auth\` in ${hostKey} for a password`,
      );
  }
}

function isBypassed(
  { alternatives, backend, definition }: Router,
  service: ComposeService,
  isApplied: boolean,
): boolean {
  if (definition.owner.name === service.name) return true;
  if (backend?.service.name !== service.name) return false;
  // An applied router wins only against a shorter path.
  const losesTo = (route: { readonly host: string; readonly path: string }): boolean =>
    alternatives.some(
      ({ host = route.host, path }) => host === route.host && route.path.startsWith(path?.value ?? '/'),
    );
  return !isApplied || declaredRoutes(service.fields).some(losesTo);
}
